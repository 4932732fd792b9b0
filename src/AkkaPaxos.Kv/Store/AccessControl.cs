using System.IO.Hashing;
using Google.Protobuf;
using static AkkaPaxos.Kv.Operation;
using PermissionType = AkkaPaxos.Kv.Permission.Types.Type;

namespace AkkaPaxos.Kv;

/// <summary>
/// Users, roles and permissions, as etcd has them. The store checks an operation here before it executes it, once access control is
/// enabled. The user <c>root</c> then has the role <c>root</c>, which may do everything.
/// </summary>
internal sealed class AccessControl
{
    /// <summary>The user who may do everything, and his role. Nodes send their own commands under this name.</summary>
    public const string Root = "root";

    private readonly SortedDictionary<string, User> _users = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, Role> _roles = new(StringComparer.Ordinal);
    // The key with which the nodes sign tokens: a new one each time that access control is enabled.
    private ByteString _tokenKey = ByteString.Empty;
    // What a user may read or write, in the order of the ranges' starts. A check fills this in, and each change empties it.
    private readonly Dictionary<(string User, PermissionType Type), List<KeyRange>> _ranges = [];

    /// <summary>Whether access control is on.</summary>
    public bool IsEnabled { get; private set; }

    /// <summary>The number of changes to users and roles, etcd's auth revision.</summary>
    public ulong Revision { get; private set; } = 1;

    /// <summary>A hash of users and roles; 0 while nothing was ever changed.</summary>
    public ulong Digest { get; private set; }

    private User? FindUser(string name) => _users.GetValueOrDefault(name);

    private Role? FindRole(string name) => _roles.GetValueOrDefault(name);

    // Operations ---------------------------------------------------------------------------------------------------------

    /// <summary>Executes an operation of etcd's Auth service, or reads what the gateway needs to identify a user.</summary>
    /// <param name="op">The operation, which <see cref="Denied(Operation, RequestOp, LeaseTable)"/> has let pass.</param>
    /// <param name="header">The header of the response.</param>
    public Result Execute(Operation op, ResponseHeader header) => op.RequestCase switch
    {
        RequestOneofCase.AuthStatus => new() { AuthStatus = new() { Header = header, Enabled = IsEnabled, AuthRevision = Revision } },
        RequestOneofCase.UserGet => FindUser(op.UserGet.Name) is { } user
            ? new() { UserGet = new() { Header = header, Roles = { user.Roles } } } : Refused(KvErrors.UserNotFound()),
        RequestOneofCase.UserList => new() { UserList = new() { Header = header, Users = { _users.Keys } } },
        RequestOneofCase.RoleGet => FindRole(op.RoleGet.Role) is { } role
            ? new() { RoleGet = new() { Header = header, Perm = { role.KeyPermission } } } : Refused(KvErrors.RoleNotFound()),
        RequestOneofCase.RoleList => new() { RoleList = new() { Header = header, Roles = { _roles.Keys } } },
        RequestOneofCase.Authorization => new() { Authorization = new() { Header = header, Authority = Digest } },
        RequestOneofCase.Credentials => Credentials(op.Credentials.Name, header),
        _ => Change(op) is { } refused ? Refused(refused) : Response(op, header),
    };

    private static Result Refused(Error error) => new() { Error = error };

    private Result Credentials(string name, ResponseHeader header)
    {
        if (!IsEnabled) return Refused(KvErrors.AccessControlIsOff());
        if (FindUser(name) is not { } user) return Refused(KvErrors.WrongPassword());
        if (user.Options.NoPassword) return Refused(KvErrors.HasNoPassword());
        return new()
        {
            Credentials = new()
            {
                Header = header,
                HashedPassword = user.Password.ToStringUtf8(),
                AuthRevision = Revision,
                TokenKey = _tokenKey
            },
        };
    }

    private Error? Change(Operation op) => op.RequestCase switch
    {
        RequestOneofCase.AuthEnable => Enable(op.TokenKey),
        RequestOneofCase.AuthDisable => Disable(),
        RequestOneofCase.UserAdd => AddUser(op.UserAdd),
        RequestOneofCase.UserDelete => DeleteUser(op.UserDelete.Name),
        RequestOneofCase.UserChangePassword => ChangePassword(op.UserChangePassword.Name, op.UserChangePassword.HashedPassword),
        RequestOneofCase.UserGrantRole => GrantRole(op.UserGrantRole.User, op.UserGrantRole.Role),
        RequestOneofCase.UserRevokeRole => RevokeRole(op.UserRevokeRole.Name, op.UserRevokeRole.Role),
        RequestOneofCase.RoleAdd => AddRole(op.RoleAdd.Name),
        RequestOneofCase.RoleDelete => DeleteRole(op.RoleDelete.Role),
        RequestOneofCase.RoleGrantPermission => GrantPermission(op.RoleGrantPermission.Name, op.RoleGrantPermission.Perm),
        RequestOneofCase.RoleRevokePermission => RevokePermission(op.RoleRevokePermission),
        _ => null,
    };

    private static Result Response(Operation op, ResponseHeader header) => op.RequestCase switch
    {
        RequestOneofCase.AuthEnable => new() { AuthEnable = new() { Header = header } },
        RequestOneofCase.AuthDisable => new() { AuthDisable = new() { Header = header } },
        RequestOneofCase.UserAdd => new() { UserAdd = new() { Header = header } },
        RequestOneofCase.UserDelete => new() { UserDelete = new() { Header = header } },
        RequestOneofCase.UserChangePassword => new() { UserChangePassword = new() { Header = header } },
        RequestOneofCase.UserGrantRole => new() { UserGrantRole = new() { Header = header } },
        RequestOneofCase.UserRevokeRole => new() { UserRevokeRole = new() { Header = header } },
        RequestOneofCase.RoleAdd => new() { RoleAdd = new() { Header = header } },
        RequestOneofCase.RoleDelete => new() { RoleDelete = new() { Header = header } },
        RequestOneofCase.RoleGrantPermission => new() { RoleGrantPermission = new() { Header = header } },
        _ => new() { RoleRevokePermission = new() { Header = header } },
    };

    // Changes: each returns why it is refused, or null -------------------------------------------------------------------

    private Error? Enable(ByteString tokenKey)
    {
        if (IsEnabled) return null;
        if (FindUser(Root) is not { } root) return KvErrors.NoRootUser();
        if (!root.Roles.Contains(Root)) return KvErrors.NoRootRole();
        (IsEnabled, _tokenKey) = (true, tokenKey);
        Changed(0);
        return null;
    }

    private Error? Disable()
    {
        if (!IsEnabled) return null;
        IsEnabled = false;
        return Changed();
    }

    private Error? AddUser(AuthUserAddRequest user)
    {
        if (user.Name.Length == 0) return KvErrors.NoUserName();
        if (_users.ContainsKey(user.Name)) return KvErrors.UserExists();
        _users.Add(user.Name, new()
        {
            Name = ByteString.CopyFromUtf8(user.Name),
            Password = ByteString.CopyFromUtf8(user.HashedPassword),
            Options = new() { NoPassword = user.Options?.NoPassword ?? false },
        });
        return Changed();
    }

    private Error? DeleteUser(string name)
    {
        if (IsEnabled && name == Root) return KvErrors.RootIsNeeded();
        return _users.Remove(name) ? Changed() : KvErrors.UserNotFound();
    }

    private Error? ChangePassword(string name, string hash)
    {
        if (FindUser(name) is not { } user) return KvErrors.UserNotFound();
        user.Password = ByteString.CopyFromUtf8(hash);
        return Changed();
    }

    private Error? GrantRole(string name, string role)
    {
        if (FindUser(name) is not { } user) return KvErrors.UserNotFound();
        if (role != Root && !_roles.ContainsKey(role)) return KvErrors.RoleNotFound();
        if (user.Roles.Contains(role)) return null;
        var roles = user.Roles.Append(role).Order(StringComparer.Ordinal).ToList();
        user.Roles.Clear();
        user.Roles.Add(roles);
        return Changed();
    }

    private Error? RevokeRole(string name, string role)
    {
        if (IsEnabled && name == Root && role == Root) return KvErrors.RootIsNeeded();
        if (FindUser(name) is not { } user) return KvErrors.UserNotFound();
        return user.Roles.Remove(role) ? Changed() : KvErrors.RoleNotGranted();
    }

    private Error? AddRole(string name)
    {
        if (name.Length == 0) return KvErrors.NoRoleName();
        return _roles.TryAdd(name, new() { Name = ByteString.CopyFromUtf8(name) }) ? Changed() : KvErrors.RoleExists();
    }

    private Error? DeleteRole(string name)
    {
        if (IsEnabled && name == Root) return KvErrors.RootIsNeeded();
        if (!_roles.Remove(name)) return KvErrors.RoleNotFound();
        foreach (var user in _users.Values) user.Roles.Remove(name);
        return Changed();
    }

    private Error? GrantPermission(string name, Permission? permission)
    {
        if (FindRole(name) is not { } role) return KvErrors.RoleNotFound();
        if (permission is null) return KvErrors.NoPermissionGiven();
        if (Find(role, permission.Key, permission.RangeEnd) is { } known) known.PermType = permission.PermType;
        else
        {
            var all = role.KeyPermission.Append(permission.Clone()).OrderBy(p => p.Key, ByteComparer.Instance).ToList();
            role.KeyPermission.Clear();
            role.KeyPermission.Add(all);
        }
        return Changed();
    }

    private Error? RevokePermission(AuthRoleRevokePermissionRequest asked)
    {
        if (FindRole(asked.Role) is not { } role) return KvErrors.RoleNotFound();
        return Find(role, asked.Key, asked.RangeEnd) is { } known && role.KeyPermission.Remove(known)
            ? Changed() : KvErrors.PermissionNotGranted();
    }

    private static Permission? Find(Role role, ByteString key, ByteString rangeEnd) =>
        role.KeyPermission.FirstOrDefault(p => p.Key == key && p.RangeEnd == rangeEnd);

    private Error? Changed(ulong revisions = 1)
    {
        Revision += revisions;
        _ranges.Clear();
        Digest = XxHash3.HashToUInt64(ToProto().ToByteArray());
        return null;
    }

    // Rights -------------------------------------------------------------------------------------------------------------

    /// <summary>
    /// Why a user may not have an operation executed; null where he may. Every replica decides this when it executes the operation, so all
    /// decide alike.
    /// </summary>
    /// <remarks>
    /// The rules for commands must never change: logs are replayed after an upgrade, and replicas of different releases execute the same
    /// log. A new rule belongs in <see cref="AuthorizationRequest"/>, a read that the sender makes before it submits the command.
    /// </remarks>
    /// <param name="op">The operation, with the name of its user.</param>
    /// <param name="request">The same as a part of a transaction; null where no transaction can have it.</param>
    /// <param name="leases">The leases: to revoke or renew a lease takes the right to write its keys.</param>
    public Error? Denied(Operation op, RequestOp? request, LeaseTable leases)
    {
        // A token from before access control was turned off is not valid, as with etcd.
        if (!IsEnabled) return op.AuthRevision is 0 or KvRules.ByCertificate ? null : KvErrors.OldAuthority();
        if (request is not null) return DeniedRequest(op, request, leases);
        switch (op.RequestCase)
        {
            case RequestOneofCase.LeaseRevoke:
                return CheckUser(op.User) ?? DeniedKeys(op, leases, op.LeaseRevoke.ID, PermissionType.Write);
            case RequestOneofCase.LeaseTimeToLive:
                return CheckUser(op.User)
                    ?? (op.LeaseTimeToLive.Keys ? DeniedKeys(op, leases, op.LeaseTimeToLive.ID, PermissionType.Read) : null);
            case RequestOneofCase.Authorization when op.Authorization.Renewal is { } renewal:
                return renewal.Remaining != 0
                    ? CheckAdministrator(op.User) : CheckUser(op.User) ?? DeniedKeys(op, leases, renewal.ID, PermissionType.Write);
            case RequestOneofCase.Authorization when op.Authorization.Permission is { } permission:
                return Denied(op, permission.PermType, permission.Key, permission.RangeEnd);
            case RequestOneofCase.LeaseGrant or RequestOneofCase.Leases:
            case RequestOneofCase.Alarm when op.Alarm.Action == AlarmRequest.Types.AlarmAction.Get:
            case RequestOneofCase.Authorization when !op.Authorization.Administer:
                return CheckUser(op.User);
            case RequestOneofCase.UserGet when op.User == op.UserGet.Name && op.User.Length > 0:
            case RequestOneofCase.RoleGet when FindUser(op.User)?.Roles.Contains(op.RoleGet.Role) ?? false:
                return null;
            case RequestOneofCase.UserGet
                or RequestOneofCase.RoleGet or RequestOneofCase.UserList or RequestOneofCase.RoleList or RequestOneofCase.AuthStatus:
            case RequestOneofCase.Authorization or RequestOneofCase.Alarm or RequestOneofCase.Compaction or RequestOneofCase.Hash:
            case >= RequestOneofCase.AuthEnable and <= RequestOneofCase.RoleRevokePermission:
                return CheckAdministrator(op.User);
            default:
                return null; // renewals are authorized before they are submitted, and only nodes send the other operations
        }
    }

    private Error? DeniedRequest(Operation by, RequestOp op, LeaseTable leases) => op.RequestCase switch
    {
        RequestOp.RequestOneofCase.RequestRange => Denied(by, PermissionType.Read, op.RequestRange.Key, op.RequestRange.RangeEnd),
        RequestOp.RequestOneofCase.RequestPut =>
            Denied(by, PermissionType.Write, op.RequestPut.Key, ByteString.Empty)
            // A user who may not write all keys of a lease could not revoke it, so he may not bind a key to it.
            ?? (op.RequestPut.Lease != 0 ? DeniedKeys(by, leases, op.RequestPut.Lease, PermissionType.Write) : null)
            ?? (op.RequestPut.PrevKv ? Denied(by, PermissionType.Read, op.RequestPut.Key, ByteString.Empty) : null),
        RequestOp.RequestOneofCase.RequestDeleteRange =>
            Denied(by, PermissionType.Write, op.RequestDeleteRange.Key, op.RequestDeleteRange.RangeEnd)
            ?? (op.RequestDeleteRange.PrevKv
                ? Denied(by, PermissionType.Read, op.RequestDeleteRange.Key, op.RequestDeleteRange.RangeEnd) : null),
        // Both branches are checked, as the branch that is taken gives away what the compares have read.
        _ => First(op.RequestTxn.Compare, compare => Denied(by, PermissionType.Read, compare.Key, compare.RangeEnd))
            ?? First(op.RequestTxn.Success.Concat(op.RequestTxn.Failure), each => DeniedRequest(by, each, leases)),
    };

    // One key is checked per permitted range, so the cost does not grow with the lease.
    private Error? DeniedKeys(Operation by, LeaseTable leases, long lease, PermissionType type)
    {
        for (var from = ByteString.Empty; leases.FirstKey(lease, from) is { } key;)
        {
            if (Denied(by, type, key, ByteString.Empty) is { } denied) return denied;
            var user = _users[by.User];
            if (user.Roles.Contains(Root) || RangesOf(user, type).Find(range => range.Contains(key)) is not { IsOpen: false } permitted)
                break;
            from = ByteString.CopyFrom(permitted.IsPoint ? [.. key.Span, 0] : permitted.End);
        }
        return null;
    }

    private static Error? First<T>(IEnumerable<T> all, Func<T, Error?> check) =>
        all.Select(check).FirstOrDefault(error => error is not null);

    /// <summary>Why a user may not read or write a range; null where he may.</summary>
    private Error? Denied(Operation by, PermissionType type, ByteString key, ByteString rangeEnd)
    {
        if (by.AuthRevision == 0) return KvErrors.NoUserName(); // nobody has identified the user
        if (by.AuthRevision < Revision) return KvErrors.OldAuthority();
        return FindUser(by.User) is { } known
            && (known.Roles.Contains(Root) || Covers(RangesOf(known, type), new KeyRange(key, rangeEnd)))
            ? null : KvErrors.PermissionDenied();
    }

    private Error? CheckUser(string user) =>
        _users.ContainsKey(user) ? null : user.Length == 0 ? KvErrors.NoUserName() : KvErrors.UserNotFound();

    private Error? CheckAdministrator(string user) =>
        CheckUser(user) ?? (FindUser(user)!.Roles.Contains(Root) ? null : KvErrors.PermissionDenied());

    private List<KeyRange> RangesOf(User user, PermissionType type)
    {
        var key = (user.Name.ToStringUtf8(), type);
        if (_ranges.TryGetValue(key, out var ranges)) return ranges;
        ranges = [.. user.Roles.Select(FindRole).OfType<Role>().SelectMany(role => role.KeyPermission)
            .Where(p => p.PermType == type || p.PermType == PermissionType.Readwrite).OrderBy(p => p.Key, ByteComparer.Instance)
            .Select(p => new KeyRange(p.Key, p.RangeEnd))];
        return _ranges[key] = ranges;
    }

    /// <summary>Whether ranges, in the order of their starts, together cover another one.</summary>
    private static bool Covers(List<KeyRange> ranges, KeyRange asked)
    {
        if (asked.IsPoint) return ranges.Exists(range => range.Contains(asked.Start));
        var next = asked.Start.ToByteArray(); // the lowest key that is not covered yet
        foreach (var range in ranges)
        {
            if (!range.Contains(next)) continue;
            if (range.IsOpen) return true;
            next = range.IsPoint ? [.. range.Start.Span, 0] : range.End.ToArray();
            if (!asked.IsOpen && next.AsSpan().SequenceCompareTo(asked.End) >= 0) return true;
        }
        return false;
    }

    // Snapshots ----------------------------------------------------------------------------------------------------------

    /// <summary>Users and roles for a snapshot; equal bytes for equal states.</summary>
    public Authority ToProto() =>
        new() { Enabled = IsEnabled, Revision = Revision, TokenKey = _tokenKey, Users = { _users.Values }, Roles = { _roles.Values } };

    /// <summary>Takes what <see cref="ToProto"/> returned.</summary>
    public void Restore(Authority saved)
    {
        foreach (var user in saved.Users) _users.Add(user.Name.ToStringUtf8(), user);
        foreach (var role in saved.Roles) _roles.Add(role.Name.ToStringUtf8(), role);
        (IsEnabled, Revision, _tokenKey) = (saved.Enabled, saved.Revision, saved.TokenKey);
        Changed(0);
    }
}
