#!/usr/bin/env bash
# Grpc.Net.Client 2.85.0 on .NET 10: a server ends a duplex call with a status, says GOAWAY, and closes the connection, as Kestrel does when
# it stops. The client has not ended its own side of the call.
#
# Expected: the call ends with the server's status, which has arrived whole (RFC 9113, 8.1).
# Instead: it ends with Internal, "The HTTP/2 server closed the connection", where the end of the connection is read before the caller has
# taken the status. Where the server waits until the client closes, the status always arrives. AkkaPaxos' gateway does so (StoppingTests).
#
# Prints one line and exits 0 while that is so, 1 when it has changed.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
cat > finding.csproj <<'X'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings></PropertyGroup>
  <ItemGroup><PackageReference Include="Grpc.Net.Client" Version="2.85.0" /></ItemGroup>
</Project>
X
cat > Program.cs <<'X'
using System.Net;
using System.Net.Sockets;
using System.Text;
using Grpc.Core;
using Grpc.Net.Client;

const byte Data = 0, Headers = 1, Reset = 3, Settings = 4, GoAway = 7, EndStream = 1, EndHeaders = 4;
const int Calls = 200;
byte[] Frame(byte type, byte flags, byte stream, params byte[] payload) => [0, 0, (byte)payload.Length, type, flags, 0, 0, 0, stream, .. payload];
byte[] Field(string name, string value) =>
    [0, (byte)name.Length, .. Encoding.ASCII.GetBytes(name), (byte)value.Length, .. Encoding.ASCII.GetBytes(value)];

var bytes = Marshallers.Create<byte[]>(b => b, b => b);
var method = new Method<byte[], byte[]>(MethodType.DuplexStreaming, "service", "method", bytes, bytes);
using var listener = new TcpListener(IPAddress.Loopback, 0);
listener.Start();

async Task<StatusCode> Call(bool closesAtOnce)
{
    using var channel = GrpcChannel.ForAddress($"http://{listener.LocalEndpoint}");
    using var call = channel.CreateCallInvoker().AsyncDuplexStreamingCall(method, null, default);
    using var server = await listener.AcceptSocketAsync();
    using var connection = new NetworkStream(server);
    var head = new byte[9];
    await connection.ReadExactlyAsync(new byte[24]); // the preface
    do
    {
        await connection.ReadExactlyAsync(head);
        await connection.ReadExactlyAsync(new byte[(head[1] << 8) | head[2]]);
    }
    while (head[3] != Headers);
    await connection.WriteAsync((byte[])
    [
        .. Frame(Settings, 0, 0), .. Frame(Settings, 1, 0),
        .. Frame(Headers, EndHeaders, 1, [.. Field(":status", "200"), .. Field("content-type", "application/grpc")]),
        .. Frame(Data, 0, 1, 0, 0, 0, 0, 0),
    ]);
    await call.ResponseStream.MoveNext();
    var next = call.ResponseStream.MoveNext();
    await connection.WriteAsync((byte[])
    [
        .. Frame(Headers, EndHeaders | EndStream, 1, Field("grpc-status", "14")), .. Frame(Reset, 0, 1, 0, 0, 0, 0),
        .. Frame(GoAway, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0),
    ]);
    if (closesAtOnce) server.Shutdown(SocketShutdown.Send);
    try
    {
        await next;
        return StatusCode.OK;
    }
    catch (RpcException e)
    {
        return e.StatusCode;
    }
}

List<StatusCode> closed = [], open = [];
for (var i = 0; i < Calls; i++)
{
    closed.Add(await Call(closesAtOnce: true));
    open.Add(await Call(closesAtOnce: false));
}
var (lost, kept) = (closed.Count(code => code == StatusCode.Internal), open.Count(code => code == StatusCode.Unavailable));
Console.WriteLine($"Grpc.Net.Client 2.85.0, .NET {Environment.Version}, {Calls} calls that the server ends with Unavailable: {lost} end with "
    + $"Internal where it closes at once; {kept} with Unavailable where it waits");
return lost > 0 && kept == Calls ? 0 : 1;
X
dotnet build -c Release -v q -nologo >build.log 2>&1 || { cat build.log; exit 2; }
dotnet bin/Release/net11.0/finding.dll
