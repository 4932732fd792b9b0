using System.Globalization;
using AkkaPaxos.Client;
using AkkaPaxos.Kv;
using Google.Protobuf;

namespace AkkaPaxos.Coordination;

/// <summary>The keys of a lease in the store, as one owner sees them.</summary>
/// <remarks>
/// Akka gives singletons and shards of different roles the same lease name. The first of them takes <c>akka-lease/NAME</c>, and so excludes
/// owners of its own role and those without one. An owner of another role then takes a key that includes its role.
/// <para>
/// A token is the revision that took the key. An empty store may replace one that has issued tokens, so its first owner records the Unix
/// time in microseconds, and tokens count from there. A restore raises the revision itself beyond that.
/// </para>
/// </remarks>
/// <param name="name">The lease's name.</param>
/// <param name="owner">The owner's name.</param>
/// <param name="role">The owner's <see cref="LeaseUser.Role"/>.</param>
/// <param name="isOwnStore">Whether the store exists only for leases.</param>
internal sealed class LeaseKeys(string name, string owner, string role, bool isOwnStore)
{
    private const string RoleMark = " role=";

    private static readonly ByteString FirstToken = ByteString.CopyFromUtf8("akka-lease/");

    private readonly string _suffix = role.Length == 0 ? "" : RoleMark + role;

    /// <summary>A key that the owner may take.</summary>
    /// <param name="Key">The key.</param>
    /// <param name="EarlierLease">The store's lease of an earlier holder with the owner's name; null if there is none.</param>
    /// <param name="Unchanged">The conditions under which it is still free.</param>
    /// <param name="IsStoreEmpty">Whether the store has never had a key.</param>
    public sealed record Vacancy(ByteString Key, long? EarlierLease, IReadOnlyList<Compare> Unchanged, bool IsStoreEmpty);

    /// <returns>Null if another owner holds the lease.</returns>
    public async Task<Vacancy?> FindVacancy(PaxosClient client, CancellationToken cancel)
    {
        var (first, revision) = await Read(client, $"akka-lease/{name}", cancel).ConfigureAwait(false);
        var ofRole = role.Length == 0 ? first : (await Read(client, $"akka-lease/{name}{_suffix}", cancel).ConfigureAwait(false)).Seen;
        var isOfOtherRole = first.Value.ToStringUtf8().Split(RoleMark, 2) is [_, var other] && other != role;
        var chosen = ofRole.ModRevision > 0 || isOfOtherRole ? ofRole : first;
        if (chosen.ModRevision > 0 && chosen.Value.ToStringUtf8() is var holder && holder != owner && holder != owner + _suffix)
            return null;
        return new(chosen.Key, chosen.ModRevision > 0 ? chosen.Lease : null, [IsUnchanged(first), IsUnchanged(ofRole)], revision <= 1);
    }

    /// <returns>The fencing token; null if another owner has changed the keys meanwhile.</returns>
    public async Task<long?> TryTake(PaxosClient client, Vacancy vacancy, long lease, CancellationToken cancel)
    {
        var take = new TxnRequest { Compare = { vacancy.Unchanged } };
        if (vacancy.IsStoreEmpty && isOwnStore)
        {
            var now = (long)(DateTime.UtcNow - DateTime.UnixEpoch).TotalMicroseconds;
            var record = Put(FirstToken, now.ToString(CultureInfo.InvariantCulture), lease: 0);
            var once = new TxnRequest { Compare = { IsUnchanged(new() { Key = FirstToken }) }, Success = { record } };
            take.Success.Add(new RequestOp { RequestTxn = once });
        }
        take.Success.Add([Put(vacancy.Key, owner + _suffix, lease), new() { RequestRange = new() { Key = FirstToken } }]);
        var taken = await client.TxnAsync(take, cancel).ConfigureAwait(false);
        if (!taken.Succeeded) return null;
        _ = long.TryParse(taken.Responses[^1].ResponseRange.Kvs.SingleOrDefault()?.Value.ToStringUtf8(), out var first);
        return taken.Header.Revision < first ? first + taken.Header.Revision : taken.Header.Revision;
    }

    private static RequestOp Put(ByteString key, string value, long lease) =>
        new() { RequestPut = new() { Key = key, Value = ByteString.CopyFromUtf8(value), Lease = lease } };

    private static async Task<(KeyValue Seen, long Revision)> Read(PaxosClient client, string text, CancellationToken cancel)
    {
        var key = ByteString.CopyFromUtf8(text);
        var answer = await client.RangeAsync(new() { Key = key }, cancel).ConfigureAwait(false);
        return (answer.Kvs.SingleOrDefault() ?? new() { Key = key }, answer.Header.Revision);
    }

    private static Compare IsUnchanged(KeyValue seen) =>
        new() { Key = seen.Key, Target = Compare.Types.CompareTarget.Mod, ModRevision = seen.ModRevision };
}
