using AkkaPaxos.Cli;

namespace AkkaPaxos.Testing;

/// <summary>Ports for the servers of a test.</summary>
public static class Ports
{
    /// <summary>One that nobody listens on, and that no outgoing connection takes while its server is away.</summary>
    public static int Free() => Free(1)[0];

    /// <summary>Several such, all different.</summary>
    public static int[] Free(int count) => LocalPorts.Free(count);

    /// <summary>Keeps other tests from getting a port whose process has ended.</summary>
    public static void Claim(int port) => LocalPorts.Claim(port);
}
