using System.Net.Sockets;
using Microsoft.Extensions.Hosting.Systemd;

namespace AkkaPaxos.Cli;

/// <summary>Reports the node's state to systemd (<c>Type=notify</c>). Does nothing unless <c>NOTIFY_SOCKET</c> is set.</summary>
internal static class ServiceManager
{
    /// <summary>Sets the line that <c>systemctl status</c> shows.</summary>
    public static void ReportStatus(string status) => Notify($"STATUS={Program.OneLine(status)}");

    /// <summary>Lets <c>systemctl start</c> and <c>restart</c> return.</summary>
    public static void ReportReady(string status) => Notify($"READY=1\nSTATUS={status}");

    /// <summary>Reports that an orderly shutdown has begun.</summary>
    public static void ReportStopping() => Notify("STOPPING=1\nSTATUS=stopping");

    private static void Notify(string state)
    {
        if (Environment.GetEnvironmentVariable("NOTIFY_SOCKET") is not { Length: > 0 }) return;
        try
        {
            new SystemdNotifier().Notify(new ServiceState(state));
        }
        catch (SocketException)
        {
            // A container can inherit the variable without the socket. The node serves all the same.
        }
    }
}
