namespace AkkaPaxos.MultiPaxos;

/// <summary>A leader's phase in the <see cref="Election"/>.</summary>
internal enum LeaderPhase
{
    Watching, // it receives another leader's heartbeats, or waits for them
    Polling,  // it receives none, and asks the others whether they do
    Scouting, // its scout is trying to get its ballot adopted
    Active,   // its ballot is adopted
}
