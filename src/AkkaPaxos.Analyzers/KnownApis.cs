using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace AkkaPaxos.Analyzers;

/// <summary>What the analyzer knows about library types and members.</summary>
internal static class KnownApis
{
    // A type stands for all of its members, also in subtypes, and for its extension methods.
    private static readonly (DiagnosticDescriptor Rule, string Prefix, string Names)[] Table =
    [
        (Rules.Clock, "System", "DateTime.Now DateTime.UtcNow DateTime.Today DateTime.ToLocalTime TimeProvider TimeZoneInfo.Local"),
        (Rules.Clock, "System.DateTimeOffset", "Now UtcNow ToLocalTime LocalDateTime"),
        (Rules.Clock, "System", "Environment.TickCount Environment.TickCount64 Diagnostics.Stopwatch"),
        (Rules.Clock, "Microsoft.Extensions.Internal", "ISystemClock"),
        (Rules.Clock, "NodaTime", "IClock.GetCurrentInstant SystemClock.GetCurrentInstant"),
        (Rules.Guid, "System.Guid", "NewGuid CreateVersion7"),
        (Rules.Random, "System", "Random.Shared IO.Path.GetRandomFileName Security.Cryptography.RandomNumberGenerator"),
        (Rules.InputOutput, "System", "Environment AppContext.BaseDirectory Diagnostics.Process"),
        (Rules.InputOutput, "System.Console", "In Read ReadKey ReadLine"),
        (Rules.InputOutput, "System.IO", "File Directory FileSystemInfo FileStream FileSystemWatcher DriveInfo RandomAccess"),
        (Rules.InputOutput, "System.IO", "Path.Exists Path.GetTempPath Path.GetTempFileName Compression.ZipFile Pipes.PipeStream"),
        (Rules.InputOutput, "System.Net", "Dns WebClient WebRequest Mail.SmtpClient WebSockets.WebSocket NetworkInformation.Ping"),
        (Rules.InputOutput, "System.Net.Http", "HttpMessageInvoker IHttpClientFactory"),
        (Rules.InputOutput, "System.Net.Sockets", "Socket TcpClient TcpListener UdpClient NetworkStream"),
        (Rules.InputOutput, "System.Data", "IDbConnection IDbCommand Common.DbDataSource"),
        (Rules.InputOutput, "Microsoft.EntityFrameworkCore", "DbContext DbSet IDbContextFactory"),
        (Rules.InputOutput, "Microsoft.Extensions", "Caching.Distributed.IDistributedCache Hosting.IHostEnvironment"),
        (Rules.InputOutput, "Grpc.Core", "ClientBase"),
        (Rules.InputOutput, "AkkaPaxos", "IReplicated IReplicatedEntities"),
        (Rules.Threads, "System.Threading", "Thread ThreadPool Timer PeriodicTimer"),
        (Rules.Threads, "System.Threading.Tasks", "Task.Run Task.Start Task.Delay Task.Yield Task.ContinueWith TaskFactory Parallel"),
        (Rules.Threads, "System", "Timers.Timer Linq.ParallelEnumerable.AsParallel"),
        (Rules.Configuration, "Microsoft.Extensions", "Options.IOptions Options.IOptionsMonitor Configuration.IConfiguration"),
        (Rules.Configuration, "Akka.Configuration", "Config"),
        (Rules.Hash, "System", "String.GetHashCode StringComparer.GetHashCode ValueTuple.GetHashCode HashCode.Combine HashCode.ToHashCode"),
        (Rules.Hash, "System.Runtime.CompilerServices", "RuntimeHelpers.GetHashCode"),
    ];

    private static readonly Dictionary<string, DiagnosticDescriptor> Nondeterministic = Table
        .SelectMany(row => row.Names.Split(' ').Select(name => (Name: $"{row.Prefix}.{name}", row.Rule)))
        .ToDictionary(entry => entry.Name, entry => entry.Rule);

    private static readonly HashSet<string> Mutators =
    [
        "Add", "AddAfter", "AddBefore", "AddFirst", "AddLast", "AddOrUpdate", "AddRange", "Clear", "Dequeue", "Enqueue", "ExceptWith",
        "GetOrAdd", "Insert", "InsertRange", "IntersectWith", "Pop", "Push", "Remove", "RemoveAll", "RemoveAt", "RemoveFirst", "RemoveLast",
        "RemoveRange", "RemoveWhere", "Reverse", "Sort", "SymmetricExceptWith", "TryAdd", "TryDequeue", "TryPop", "TryRemove", "TryTake",
        "TryUpdate", "UnionWith",
    ];

    /// <summary>The rule that an operation breaks inside a command; null if there is none.</summary>
    public static DiagnosticDescriptor? RuleFor(IOperation operation)
    {
        if (operation.Symbol() is not ({ Kind: SymbolKind.Method or SymbolKind.Property } and { ContainingType: { } type } member))
            return null;
        if (operation is IObjectCreationOperation { Constructor.Parameters: var parameters })
        {
            if (type.Is("System.Random")) return parameters.IsEmpty ? Rules.Random : null;
            if (type.IsIn("System.IO") && parameters.Any(parameter => parameter.Name == "path")) return Rules.InputOutput;
        }
        if (member is { Name: "GetHashCode", IsImplicitlyDeclared: true } && type is { IsRecord: true, IsReferenceType: true })
            return Rules.Hash;
        if (Nondeterministic.TryGetValue(member.FullName(), out var rule)) return rule;
        return RuleFor(member is IMethodSymbol { IsExtensionMethod: true } ? operation.Receiver()?.Type : type);
    }

    public static bool IsConfiguration(ITypeSymbol? type) => Rules.Configuration.Equals(RuleFor(type));

    public static bool IsMutableCollection(ITypeSymbol? type) =>
        type.IsIn("System.Collections") && !type.IsIn("System.Collections.Immutable") && !type.IsIn("System.Collections.Frozen");

    public static bool MutatesCollection(IMethodSymbol method) =>
        Mutators.Contains(method.Name) && IsMutableCollection(method.ContainingType);

    private static DiagnosticDescriptor? RuleFor(ITypeSymbol? type) => type.SelfAndSupertypes()
        .Select(found => Nondeterministic.TryGetValue(found.FullName(), out var rule) ? rule : null)
        .FirstOrDefault(rule => rule is not null);
}
