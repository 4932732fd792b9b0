using System.Security.Cryptography;
using AkkaPaxos.Kv;

namespace AkkaPaxos.Cli;

/// <summary>
/// Gives the store etcd's roles and users, with the same permissions and roles. etcd tells nobody a password, so each user gets one that
/// nobody knows.
/// </summary>
internal static class ImportedUsers
{
    private const string Root = "root"; // the user and the role that may do everything
    private const int MaxAttempts = 5;

    // etcd has no snapshot reads of users and roles, so one may be deleted or added after they were listed.
    private static readonly string[] Deleted = [KvErrors.UserNotFound().Message, KvErrors.RoleNotFound().Message];

    /// <summary>Copies something, and returns the number of roles, and the users whose passwords have to be set again.</summary>
    public delegate Task<(int Roles, IReadOnlyList<string> Users)> Step(EtcdSource from, Endpoints to, CancellationToken cancel);

    /// <summary>Runs a step until no user or role is deleted in the middle of it.</summary>
    public static async Task<(int Roles, IReadOnlyList<string> Users)> Copy(Step step, EtcdSource from, Endpoints to,
        CancellationToken cancel)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await step(from, to, cancel);
            }
            catch (CliException e) when (attempt < MaxAttempts && Deleted.Any(why => e.Message.Contains(why, StringComparison.Ordinal)))
            {
                // The next attempt lists users and roles again.
            }
        }
    }

    /// <summary>The last step. Users get their roles only now, so one that etcd has deleted during the import gets none.</summary>
    public static async Task<(int Roles, IReadOnlyList<string> Users)> CreateAndGrant(EtcdSource from, Endpoints to,
        CancellationToken cancel)
    {
        var created = await Create(from, to, cancel);
        foreach (var user in created.Users) await CopyRoles(from, to, user, cancel);
        return created;
    }

    /// <summary>The first step: creates roles and users, so that passwords can be set before the switch.</summary>
    public static async Task<(int Roles, IReadOnlyList<string> Users)> Create(EtcdSource from, Endpoints to, CancellationToken cancel)
    {
        var roles = (await from.Roles(cancel)).Roles;
        foreach (var role in roles.Except(await Roles(to, cancel)))
            await to.Write<AuthRoleAddResponse>("/v3/auth/role/add", new AuthRoleAddRequest { Name = role }, cancel);
        foreach (var role in roles.Where(role => role != Root)) await CopyPermissions(from, to, role, cancel);

        // The store's own root has a password already where access control is on: this command may have come with it.
        var isOn = (await to.Read<AuthStatusResponse>("/v3/auth/status", new AuthStatusRequest(), cancel)).Enabled;
        var users = (await from.Users(cancel)).Users.Where(user => !(isOn && user == Root)).ToList();
        foreach (var user in users.Except(await Users(to, cancel)))
            await to.Write<AuthUserAddResponse>("/v3/auth/user/add", new AuthUserAddRequest
            {
                Name = user,
                Password = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32))
            }, cancel);
        return (roles.Count, users);
    }

    private static async Task<IReadOnlyList<string>> Roles(Endpoints of, CancellationToken cancel) =>
        (await of.Read<AuthRoleListResponse>("/v3/auth/role/list", new AuthRoleListRequest(), cancel)).Roles;

    private static async Task<IReadOnlyList<string>> Users(Endpoints of, CancellationToken cancel) =>
        (await of.Read<AuthUserListResponse>("/v3/auth/user/list", new AuthUserListRequest(), cancel)).Users;

    private static async Task CopyPermissions(EtcdSource from, Endpoints to, string role, CancellationToken cancel)
    {
        var (theirs, own) = ((await from.Role(role, cancel)).Perm,
            (await to.Read<AuthRoleGetResponse>("/v3/auth/role/get", new AuthRoleGetRequest { Role = role }, cancel)).Perm);
        foreach (var permission in own.Except(theirs))
            await to.Write<AuthRoleRevokePermissionResponse>("/v3/auth/role/revoke", new AuthRoleRevokePermissionRequest
            {
                Role = role,
                Key = permission.Key,
                RangeEnd = permission.RangeEnd
            }, cancel);
        foreach (var permission in theirs.Except(own))
            await to.Write<AuthRoleGrantPermissionResponse>("/v3/auth/role/grant", new AuthRoleGrantPermissionRequest
            {
                Name = role,
                Perm = permission
            }, cancel);
    }

    private static async Task CopyRoles(EtcdSource from, Endpoints to, string user, CancellationToken cancel)
    {
        var (theirs, own) = ((await from.User(user, cancel)).Roles,
            (await to.Read<AuthUserGetResponse>("/v3/auth/user/get", new AuthUserGetRequest { Name = user }, cancel)).Roles);
        foreach (var role in own.Except(theirs))
            await to.Write<AuthUserRevokeRoleResponse>("/v3/auth/user/revoke", new AuthUserRevokeRoleRequest
            {
                Name = user,
                Role = role
            }, cancel);
        foreach (var role in theirs.Except(own))
            await to.Write<AuthUserGrantRoleResponse>("/v3/auth/user/grant", new AuthUserGrantRoleRequest
            {
                User = user,
                Role = role
            }, cancel);
    }
}
