namespace AkkaPaxos.Node;

/// <summary>
/// Whether a node should get calls, and the next node may be stopped. Every probe and status page reports this result.
/// <see cref="Readiness"/> has the rules for a group with a member list, and <see cref="PlacementReadiness"/> those for placed groups.
/// </summary>
/// <param name="Groups">The groups with a member list.</param>
/// <param name="Placement">The result for all placed groups; null if the node has no placement.</param>
/// <param name="Excuse">Why the node is ready although some of those groups are not: see <see cref="MemberListRollout"/>.</param>
internal sealed record NodeReadiness(IReadOnlyList<NodeReadiness.ListedGroup> Groups, (string? NotReady, string? Warning)? Placement,
    string? Excuse)
{
    /// <summary>A group with a member list, and the node's readiness in it.</summary>
    internal sealed record ListedGroup(GroupRuntime Group, Readiness Readiness)
    {
        public string? Problem { get; } = Group.Failed is { IsCompletedSuccessfully: true } failed ? failed.Result.Message
            : Readiness.NotReady is { } why ? why + Readiness.StartAdvice : null;

        public bool AwaitsPromotion => Readiness.AwaitsPromotion(Group.Settings.Membership.Latest);

        /// <summary>Adds the group's name to a text, unless the node has only this group.</summary>
        public string? Named(string? text) =>
            text is null || Group.Node.AllGroups.Count == 1 ? text : $"group {Group.Settings.Group}: {text}";
    }

    /// <summary>Why the node is not ready; null if it is.</summary>
    public string? NotReady => GroupsNotReady ?? Placement?.NotReady;

    /// <summary>The part of <see cref="NotReady"/> that concerns <see cref="Groups"/>.</summary>
    public string? GroupsNotReady => Excuse is null ? FirstOf(group => group.Problem) : null;

    /// <summary>What needs attention although the node is ready; null if nothing does.</summary>
    public string? Warning => Excuse is not null ? $"{Excuse}; {FirstOf(group => group.Problem)}"
        : FirstOf(group => group.Readiness.Status.Warning) ?? Placement?.Warning;

    /// <summary>Whether the node lacks only a promotion in some of <see cref="Groups"/>, and is ready in the others.</summary>
    public bool AwaitsPromotion =>
        Groups.Any(group => group.AwaitsPromotion) && Groups.All(group => group.AwaitsPromotion || group.Problem is null);

    /// <param name="node">The node.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static Task<NodeReadiness> ExamineAsync(NodeExtension node, CancellationToken cancellationToken) =>
        ExamineAsync(node, except: null, cancellationToken);

    /// <param name="node">The node.</param>
    /// <param name="except">A group that the caller examines itself, as the gateway does with etcd's checks of the store.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static async Task<NodeReadiness> ExamineAsync(NodeExtension node, GroupRuntime? except, CancellationToken cancellationToken)
    {
        var placed = node.Placement?.Readiness.ExamineAsync(cancellationToken);
        var all = node.Node.AllGroups;
        // A node that was removed from some groups still serves the others.
        var listed = all.All(group => group.IsRemoved) ? all : all.Where(group => group is { IsRemoved: false, Settings.Placed: null });
        var groups = await Task.WhenAll(listed.Where(group => group != except).Select(async group =>
            new ListedGroup(group, await Readiness.ExamineAsync(group, cancellationToken).ConfigureAwait(false)))).ConfigureAwait(false);
        var excuses = await Task.WhenAll(groups.Where(group => group.Problem is not null)
            .Select(group => node.Rollout.ExcuseAsync(group.Group, cancellationToken))).ConfigureAwait(false);
        if (excuses.Length == 0 && except is null) node.Rollout.OnReady();
        return new(groups, placed is null ? null : await placed.ConfigureAwait(false),
            excuses.Contains(null) ? null : excuses.FirstOrDefault());
    }

    private string? FirstOf(Func<ListedGroup, string?> text) =>
        Groups.Select(group => group.Named(text(group))).FirstOrDefault(named => named is not null);
}
