using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed;
using Google.Protobuf;
using Calls = AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Tests.Typed;

/// <summary>Entity types whose groups are <see cref="LocalOutbox"/>es, and which can be regrouped.</summary>
internal sealed class LocalService
{
    private readonly Dictionary<string, Func<ReplicatedEntity>> _classes = [];
    private int _created;

    public List<LocalOutbox> Groups { get; } = [];

    public List<LocalOutbox> this[string type] => Groups.FindAll(group => group.Set == type);

    public void Add(string type, Func<ReplicatedEntity> create, int groups)
    {
        _classes[type] = create;
        Groups.AddRange(NewGroups(type, groups));
    }

    public Calls.Reply Submit(string type, string entity, ICommand command, CommandOptions? options = null)
    {
        var driver = GroupOf(type, entity).Driver;
        return driver.Parse(driver.Apply(Address(type, entity, new CallCodec(driver.Machine.Contract).Command(command, options))));
    }

    public TResult Query<TResult>(string type, string entity, IQuery<TResult> query)
    {
        var driver = GroupOf(type, entity).Driver;
        var codec = new CallCodec(driver.Machine.Contract);
        return codec.Result<TResult>(driver.Parse(driver.Raw.Query(Address(type, entity, codec.Query(query)), driver.At)));
    }

    public void Wait(TimeSpan time) => Groups.ForEach(group => group.Driver.Wait(time));

    public async Task DeliverAsync()
    {
        foreach (var group in Groups) await group.DeliverAsync(polls: 10);
    }

    public void Regroup(string type, int count)
    {
        var (old, groups) = (this[type], NewGroups(type, count));
        var regrouping = new OfflineRegrouping((ulong)_created, old.Count, count);
        foreach (var group in groups)
        {
            group.Driver.At = old[0].Driver.At;
            Step(group, new() { Id = regrouping.Id, Fill = new() { Groups = count, Sources = old.Count } });
        }
        foreach (var (source, group) in old.Index())
        {
            Step(group, new() { Id = regrouping.Id, Seal = true });
            foreach (var (index, import) in ((IRegroupable)group.Driver.Machine).Export(regrouping, source, group.Driver.At.Version))
                groups[index].Driver.Apply(import);
        }
        groups.ForEach(group => Step(group, new() { Id = regrouping.Id, Activate = true }));
        Groups.RemoveAll(old.Contains);
        Groups.AddRange(groups);
    }

    /// <param name="group">The group to sweep.</param>
    /// <param name="options">The erasure's options.</param>
    /// <param name="isDropKnown">Whether a type without groups counts as dropped.</param>
    /// <returns>Its problems and notes.</returns>
    public async Task<List<string>> SweepAsync(LocalOutbox group, ErasureOptions options, bool isDropKnown = true)
    {
        var findings = new Findings();
        var sweeper = new StateSweeper(group, () => this[group.Set!].IndexOf(group),
            sender => this[GroupRange.SetOf(sender)!] is var hosts && (hosts.Count > 0 || isDropKnown) ? hosts : null);
        await sweeper.SweepAsync(options, new(findings, group.Group), default);
        return findings.All.ConvertAll(finding => finding.Text);
    }

    private static void Step(LocalOutbox group, Calls.RegroupStep step) =>
        Assert.Equal(Calls.Receipt.Done, group.Driver.Parse(group.Driver.Apply(new Calls.Call { Regroup = step }.ToByteArray())).Receipt);

    private List<LocalOutbox> NewGroups(string type, int count) =>
        [.. Enumerable.Range(0, count).Select(_ => new LocalOutbox($"{type}-{++_created}", _classes[type](), Groups) { Set = type })];

    private LocalOutbox GroupOf(string type, string entity) => this[type][PaxosEntities.GroupIndexOf(entity, this[type].Count)];

    private byte[] Address(string type, string entity, Calls.Call call) =>
        new Calls.Call(call) { Entity = entity, Groups = this[type].Count }.ToByteArray();
}
