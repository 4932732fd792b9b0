using System.Reflection;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Dispatch;
using Akka.Event;
using Xunit.Sdk;

namespace AkkaPaxos.Testing;

/// <summary>
/// Collects the complete logs of the nodes that tests start, in one directory per test. xUnit does not tell a test whether it has failed,
/// so the logs are always written, and <c>scripts/test</c> deletes them if the project passes.
/// </summary>
/// <remarks>
/// The directory is <c>CLASS.METHOD/N</c>, where N counts the rows of a theory. A node that a constructor or a fixture starts belongs to no
/// test yet, and logs to a directory that is named after the source file.
/// </remarks>
public static class TestLogs
{
    private const int MaxNameLength = 120;

    private static readonly string Root = Environment.GetEnvironmentVariable("AKKAPAXOS_TEST_LOGS") is { Length: > 0 } named
        ? named : Repository.PathOf(".run", "tests", "logs", $"process-{Environment.ProcessId}");
    private static readonly AsyncLocal<string?> CurrentTest = new();
    private static readonly Dictionary<string, int> Runs = [];
    private static readonly Lock Writing = new();

    /// <summary>The log file of a node of the current test.</summary>
    public static string FileOf(string node, [CallerFilePath] string caller = "") => Path.Combine(DirectoryOf(caller), $"{node}.log");

    /// <summary>Appends a line to a file from <see cref="FileOf"/>. Any thread may call it.</summary>
    public static void Append(string file, string line)
    {
        lock (Writing)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(file)!);
            File.AppendAllText(file, $"{line}\n");
        }
    }

    /// <summary>The settings that send an actor system's log to the file of a node.</summary>
    public static string Hocon(string node, [CallerFilePath] string caller = "") => $"""
        akka.loglevel = INFO
        akka.stdout-loglevel = OFF
        akka.loggers = ["{typeof(FileLogger).FullName}, AkkaPaxos.Testing"]
        {FileLogger.Key} = "{FileOf(node, caller).Replace('\\', '/')}"
        """;

    /// <summary>Deletes a test's temporary directory, and keeps the logs that processes have written in it.</summary>
    public static void KeepAndDelete(string directory, [CallerFilePath] string caller = "")
    {
        foreach (var log in Directory.GetFiles(directory, "*.log", SearchOption.AllDirectories).Where(file => !IsJournalSegment(file)))
        {
            var copy = Path.Combine(DirectoryOf(caller), Path.GetRelativePath(directory, log));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(log, copy, overwrite: true);
        }
        Directory.Delete(directory, recursive: true);
    }

    internal static void Begin(MethodInfo test)
    {
        var name = $"{test.ReflectedType!.Name}.{test.Name}";
        name = name[..Math.Min(name.Length, MaxNameLength)];
        lock (Runs) CurrentTest.Value = Path.Combine(name, $"{Runs[name] = Runs.GetValueOrDefault(name) + 1}");
    }

    private static bool IsJournalSegment(string file) =>
        Path.GetFileNameWithoutExtension(file) is { Length: 16 } name && name.All(char.IsAsciiHexDigit);

    private static string DirectoryOf(string caller) => Path.Combine(Root, CurrentTest.Value ?? Path.GetFileNameWithoutExtension(caller));

    private sealed class FileLogger : ReceiveActor, IRequiresMessageQueue<ILoggerMessageQueueSemantics>
    {
        public const string Key = "test-log";

        public FileLogger()
        {
            var file = Context.System.Settings.Config.GetString(Key);
            Receive<InitializeLogger>(_ => Sender.Tell(new LoggerInitialized()));
            Receive<LogEvent>(entry => Append(file, $"{entry}"));
        }
    }
}

/// <summary>Tells <see cref="TestLogs"/> and <see cref="Programs"/> which test is running. Every test project has it.</summary>
[AttributeUsage(AttributeTargets.Assembly)]
public sealed class NameTestLogsAttribute : BeforeAfterTestAttribute
{
    /// <inheritdoc/>
    public override void Before(MethodInfo methodUnderTest)
    {
        TestLogs.Begin(methodUnderTest);
        ProcessTrait.Begin(methodUnderTest);
    }
}
