using System.CommandLine;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos reset-time</c>: sets a log time that is in the future back to the clocks.</summary>
internal static class ResetTimeCommand
{
    public static Command Create(Terminal terminal)
    {
        var command = new Command("reset-time", """
            Sets a log time that is in the future back to the clocks.
            Correct all clocks first. It applies to every running group of each endpoint.
            Timers that were given a delay at the wrong time start again. Times that the
            application has stored remain.
            """);
        return new EndpointOptions().Bind(command, async (endpoints, parsed, cancel) =>
        {
            List<string> failures = [];
            foreach (var endpoint in endpoints.All)
            {
                try
                {
                    var seconds = await endpoints.ForSlowRequest([endpoint]).WriteJson<Dictionary<string, long>>("/reset-time", cancel);
                    var lines = seconds.Where(group => group.Value > 0)
                        .Select(group => $"group {group.Key} was set back by {TimeSpan.FromSeconds(group.Value):d' d 'h' h 'm' min'}");
                    foreach (var line in lines.DefaultIfEmpty("no running group's time is in the future"))
                        terminal.Text.WriteLine($"{endpoint}: {line}");
                }
                catch (CliException e)
                {
                    failures.Add(e.Message); // the other endpoints may hold other groups
                }
            }
            if (failures.Count > 0) throw new CliException(string.Join("; ", failures));
        });
    }
}
