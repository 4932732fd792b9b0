using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Node;
using AkkaPaxos.Typed;

namespace AkkaPaxos;

/// <summary>Creates typed references without dependency injection. Each call creates a state machine, so keep the result.</summary>
public static class Replicated
{
    /// <summary>The state machine of a group.</summary>
    /// <param name="group">The group, from <see cref="Paxos.Get(ActorSystem)"/>.</param>
    /// <exception cref="ConfigurationException">The group runs another class, or entities.</exception>
    public static IReplicated<TStateMachine> Get<TStateMachine>(Paxos group) where TStateMachine : ReplicatedStateMachine
    {
        var contract = ContractOf<TStateMachine>(group);
        if (contract.IsEntity) throw group.Settings.Wrong("state-machine", $": {contract.Machine} is an entity; use IReplicatedEntities");
        return new StateMachineReference<TStateMachine>(new CallCodec(contract, group.Settings.Protocol.VerifyValues), group);
    }

    /// <summary>The entities of the groups <c>akkapaxos.groups.NAME</c>, which have a <c>count</c>.</summary>
    /// <param name="system">The node's actor system.</param>
    /// <param name="name">The name of the groups.</param>
    /// <exception cref="ConfigurationException">The groups do not exist, have no <c>count</c>, or run another class.</exception>
    public static IReplicatedEntities<TEntity> GetEntities<TEntity>(ActorSystem system, string name) where TEntity : ReplicatedEntity
    {
        var entities = PaxosEntities.Get(system, name);
        var first = entities.Groups[0];
        return new EntityReferences<TEntity>(new CallCodec(ContractOf<TEntity>(first), first.Settings.Protocol.VerifyValues), entities);
    }

    private static Contract ContractOf<TStateMachine>(Paxos group) where TStateMachine : ReplicatedStateMachine =>
        group.Settings.NewStateMachine() is var machine && machine is TStateMachine typed ? typed.Contract
            : throw group.Settings.Wrong("state-machine", $" is {machine.GetType()}, not {typeof(TStateMachine)}");
}
