namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Marks a custom replica that orders commands without Multi-Paxos' slots, leader and snapshots. Its node refuses snapshots, backups,
/// log readers and leadership transfers, and stops without saving a snapshot.
/// </summary>
public interface ISlotlessReplica;
