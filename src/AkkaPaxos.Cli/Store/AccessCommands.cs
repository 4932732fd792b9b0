using System.CommandLine;
using System.Text;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using Google.Protobuf;
using Right = AkkaPaxos.Kv.Permission.Types.Type;

namespace AkkaPaxos.Cli;

/// <summary><c>user</c>, <c>role</c> and <c>auth</c>, with etcdctl's arguments and output.</summary>
internal static class AccessCommands
{
    private static Argument<string> Name(string name, string of) => new(name) { Description = $"The {of}'s name." };

    // Each command has an argument of its own, as the parser reads one that two commands share twice.
    private static Command One<T>(Terminal terminal, string name, string description, string path, string of,
        Func<string, IMessage> request, Func<string, T, string> text) where T : class, IMessage, new()
    {
        var argument = Name(of.ToUpperInvariant(), of);
        return KvCommands.Over<T>(new Command(name, description) { argument }, terminal, path, parsed =>
            (request(parsed.GetRequiredValue(argument)),
                response => terminal.Text.WriteLine(text(parsed.GetRequiredValue(argument), response))));
    }

    private static Command UserAndRole<T>(Terminal terminal, string name, string description, string path,
        Func<string, string, IMessage> request, string done) where T : class, IMessage, new()
    {
        var (user, role) = (Name("USER", "user"), Name("ROLE", "role"));
        return KvCommands.Over<T>(new Command(name, description) { user, role }, terminal, path, parsed =>
            (request(parsed.GetRequiredValue(user), parsed.GetRequiredValue(role)),
                _ => terminal.Text.WriteLine($"Role {parsed.GetValue(role)} is {done} user {parsed.GetValue(user)}")));
    }

    private static Command Listing<T>(Terminal terminal, string description, string path, IMessage request,
        Func<T, IEnumerable<string>> names) where T : class, IMessage, new() =>
        KvCommands.Over<T>(new Command("list", description), terminal, path,
            _ => (request, response => names(response).ToList().ForEach(terminal.WriteEscaped)));

    public static Command User(Terminal terminal)
    {
        string Password() =>
            Encoding.UTF8.GetString(terminal.ReadInput("the password", "use USER:PASSWORD or --no-password"))
                .TrimEnd('\r', '\n');

        var (user, noPassword) = (new Argument<string>("USER[:PASSWORD]")
        {
            Description = "The user's name and password. If the password is omitted, it is read from standard input."
        },
            new Option<bool>("--no-password") { Description = "Create a user who can authenticate only with a certificate." });
        var add = KvCommands.Over<AuthUserAddResponse>(new Command("add", "Adds a user.")
        { user, noPassword }, terminal, "/v3/auth/user/add", parsed =>
        {
            var parts = parsed.GetRequiredValue(user).Split(':', 2);
            var request = new AuthUserAddRequest { Name = parts[0] };
            if (parsed.GetValue(noPassword)) request.Options = new() { NoPassword = true };
            else request.Password = parts.Length > 1 ? parts[1] : Password();
            return (request, _ => terminal.Text.WriteLine($"User {parts[0]} created"));
        });
        return new Command("user", """
            Adds, changes, lists and deletes users.

            Nodes require authentication after `akkapaxos auth enable`.
            """)
        {
            add,
            One<AuthUserDeleteResponse>(terminal, "delete", "Deletes a user.", "/v3/auth/user/delete", "user",
                name => new AuthUserDeleteRequest { Name = name }, (name, _) => $"User {name} deleted"),
            Get(terminal),
            Listing<AuthUserListResponse>(terminal, "Lists the users.", "/v3/auth/user/list", new AuthUserListRequest(),
                answer => answer.Users),
            One<AuthUserChangePasswordResponse>(terminal, "passwd", "Changes a user's password, which it reads from standard input.",
                "/v3/auth/user/changepw", "user",
                name => new AuthUserChangePasswordRequest { Name = name, Password = Password() }, (_, _) => "Password updated"),
            UserAndRole<AuthUserGrantRoleResponse>(terminal, "grant-role", "Grants a role to a user.", "/v3/auth/user/grant",
                (name, role) => new AuthUserGrantRoleRequest { User = name, Role = role }, "granted to"),
            UserAndRole<AuthUserRevokeRoleResponse>(terminal, "revoke-role", "Revokes a role from a user.", "/v3/auth/user/revoke",
                (name, role) => new AuthUserRevokeRoleRequest { Name = name, Role = role }, "revoked from"),
        };
    }

    private static Command Get(Terminal terminal)
    {
        var (user, detail) = (Name("USER", "user"), new Option<bool>("--detail")
        {
            Description = "Also show which keys each role may read and write."
        });
        var form = new AnswerForm();
        var command = new Command("get", "Shows a user's roles.") { user, detail };
        form.AddTo(command);
        return new EndpointOptions().Bind(command, async (endpoints, parsed, cancel) =>
        {
            var name = parsed.GetRequiredValue(user);
            var answer = await endpoints.Read<AuthUserGetResponse>("/v3/auth/user/get", new AuthUserGetRequest { Name = name }, cancel);
            if (form.Json(parsed, answer) is { } json) terminal.Text.WriteLine(json);
            else if (!parsed.GetValue(detail))
            {
                terminal.WriteEscaped($"User: {name}");
                terminal.WriteEscaped($"Roles:{string.Concat(answer.Roles.Select(role => $" {role}"))}");
            }
            else
            {
                terminal.WriteEscaped($"User: {name}");
                foreach (var role in answer.Roles)
                {
                    var rights = await endpoints.Read<AuthRoleGetResponse>("/v3/auth/role/get", new AuthRoleGetRequest
                    {
                        Role = role
                    }, cancel);
                    terminal.Text.WriteLine($"\n{Text(role, rights)}");
                }
            }
        });
    }

    private static string Text(string role, AuthRoleGetResponse answer) =>
        $"Role {PlainText.Escape(role)}\nKV Read:{Ranges(answer, Right.Write)}\nKV Write:{Ranges(answer, Right.Read)}";

    public static Command Role(Terminal terminal) => new("role", """
        Adds, changes, lists and deletes roles.

        A role defines which keys its users may read and write.
        """)
    {
        One<AuthRoleAddResponse>(terminal, "add", "Adds a role.", "/v3/auth/role/add", "role", name => new AuthRoleAddRequest
        {
            Name = name
        }, (name, _) => $"Role {name} created"),
        One<AuthRoleDeleteResponse>(terminal, "delete", "Deletes a role.", "/v3/auth/role/delete", "role", name => new AuthRoleDeleteRequest
        {
            Role = name
        }, (name, _) => $"Role {name} deleted"),
        One<AuthRoleGetResponse>(terminal, "get", "Shows which keys a role may read and write.", "/v3/auth/role/get",
            "role", name => new AuthRoleGetRequest { Role = name }, Text),
        Listing<AuthRoleListResponse>(terminal, "Lists the roles.", "/v3/auth/role/list", new AuthRoleListRequest(),
            answer => answer.Roles),
        GrantPermission(terminal),
        RevokePermission(terminal),
    };

    private static Command GrantPermission(Terminal terminal)
    {
        var (role, right, keys) = (Name("ROLE", "role"), new Argument<string>("RIGHT")
        {
            Description = "What the role may do with the keys."
        }, new KvCommands.KeysArguments("Grant access to"));
        right.AcceptOnlyFromAmong("read", "write", "readwrite");
        var command = new Command("grant-permission", "Lets a role read or write keys.") { role, right };
        keys.AddTo(command);
        return KvCommands.Over<AuthRoleGrantPermissionResponse>(command, terminal, "/v3/auth/role/grant", parsed =>
        {
            var (key, end) = keys.Read(parsed);
            var permission = new Permission
            {
                PermType = Enum.Parse<Right>(parsed.GetRequiredValue(right), ignoreCase: true),
                Key = key,
                RangeEnd = end
            };
            return (new AuthRoleGrantPermissionRequest { Name = parsed.GetRequiredValue(role), Perm = permission },
                _ => terminal.Text.WriteLine($"Role {parsed.GetValue(role)} updated"));
        });
    }

    private static Command RevokePermission(Terminal terminal)
    {
        var (role, keys) = (Name("ROLE", "role"), new KvCommands.KeysArguments("Revoke access to"));
        var command = new Command("revoke-permission", """
            Revokes a permission from a role.

            Specify the keys exactly as they were granted.
            """) { role };
        keys.AddTo(command);
        return KvCommands.Over<AuthRoleRevokePermissionResponse>(command, terminal, "/v3/auth/role/revoke", parsed =>
        {
            var (key, end) = keys.Read(parsed);
            var what = end.IsEmpty ? $"key {key.ToStringUtf8()}" : $"range {Range(key, end)}";
            return (new AuthRoleRevokePermissionRequest { Role = parsed.GetRequiredValue(role), Key = key, RangeEnd = end },
                _ => terminal.Text.WriteLine($"Permission of {what} is revoked from role {parsed.GetValue(role)}"));
        });
    }

    public static Command Auth(Terminal terminal) => new("auth", "Turns access control on or off.")
    {
        KvCommands.Over<AuthEnableResponse>(new Command("enable", """
            Turns access control on.

            A user named root with the root role must exist.
            """), terminal, "/v3/auth/enable", _ => (
            new AuthEnableRequest(), _ => terminal.Text.WriteLine("Authentication Enabled"))),
        KvCommands.Over<AuthDisableResponse>(new Command("disable", "Turns access control off."), terminal, "/v3/auth/disable", _ => (
            new AuthDisableRequest(), _ => terminal.Text.WriteLine("Authentication Disabled"))),
        KvCommands.Over<AuthStatusResponse>(new Command("status", """
            Shows whether access control is on.

            AuthRevision counts the changes to users and roles.
            """), terminal, "/v3/auth/status", _ => (
            new AuthStatusRequest(),
            status => terminal.Text.WriteLine(
                $"Authentication Status: {(status.Enabled ? "true" : "false")}\nAuthRevision: {status.AuthRevision}"))),
    };

    private static string Ranges(AuthRoleGetResponse role, Right other) =>
        string.Concat(role.Perm.Where(p => p.PermType != other).Select(p => "\n\t" + PlainText.Escape(
        p.RangeEnd.IsEmpty ? p.Key.ToStringUtf8()
        : p.RangeEnd != KvOperations.FromKey && p.RangeEnd == KvOperations.PrefixEnd(p.Key.Span)
        ? $"{Range(p.Key, p.RangeEnd)} (prefix {p.Key.ToStringUtf8()})"
        : Range(p.Key, p.RangeEnd))));

    private static string Range(ByteString key, ByteString end) =>
        end == KvOperations.FromKey ? $"[{key.ToStringUtf8()}, <open ended>" : $"[{key.ToStringUtf8()}, {end.ToStringUtf8()})";
}
