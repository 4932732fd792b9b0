#!/usr/bin/env bash
# dotnet-etcd 10.0.0: the connection to etcd 3.4.23 ends when a write is done there, and before its answer has come.
#
# Expected: the call fails with Unavailable, and the caller looks whether the write was done, as only he knows whether it may be done twice.
# Instead: the client sends the write again by itself, and says nothing of it. A put is done twice. A transaction that creates a key meets
# its own first try and answers that the key was there: whoever takes a lock in this way believes that somebody else has it. With no
# MethodConfigs in the channel's options, as below, the call fails.
#
# Prints versions and what was seen in a line; fails if that changed. Needs curl.
set -euo pipefail
version=3.4.23-4+b4 folder=$(mktemp -d) port=$((20000 + RANDOM % 10000))
pid=
trap 'kill "$pid" 2>/dev/null || true; wait 2>/dev/null || true; rm -rf "$folder"' EXIT
cd "$folder"
apt-get download -qq "etcd-server=$version"
dpkg -x etcd-server_*.deb etcd
cat > finding.csproj <<'X'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings></PropertyGroup>
  <ItemGroup><PackageReference Include="dotnet-etcd" Version="10.0.0" /></ItemGroup>
</Project>
X
cat > Program.cs <<'X'
using System.Net;
using System.Net.Sockets;
using dotnet_etcd;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;

var port = int.Parse(args[0]);
// What stands between the client and etcd. Of its first `lost` connections, nothing more that etcd says arrives.
var (count, lost) = (0, 0);
var open = new List<TcpClient>();
var listener = new TcpListener(IPAddress.Loopback, 0);
listener.Start();
_ = Task.Run(async () =>
{
    while (true)
    {
        var near = await listener.AcceptTcpClientAsync();
        var far = new TcpClient();
        await far.ConnectAsync(IPAddress.Loopback, port);
        lock (open) open.AddRange([near, far]);
        var number = Interlocked.Increment(ref count);
        _ = Pass(near, far, () => true);
        _ = Pass(far, near, () => number > Volatile.Read(ref lost));
    }
});
async Task Pass(TcpClient from, TcpClient to, Func<bool> passes)
{
    var buffer = new byte[65536];
    try
    {
        while (await from.GetStream().ReadAsync(buffer) is > 0 and var length)
            if (passes()) await to.GetStream().WriteAsync(buffer.AsMemory(0, length));
    }
    catch (Exception e) when (e is IOException or ObjectDisposedException or InvalidOperationException)
    {
        // The connection has ended.
    }
}

using var direct = new EtcdClient($"http://127.0.0.1:{port}");
var address = $"http://127.0.0.1:{((IPEndPoint)listener.LocalEndpoint).Port}";

// What the write answers whose connection ends once etcd has done it.
async Task<string> Cut(EtcdClient client, string key, Func<Task<string>> write)
{
    await client.GetAsync("warm");
    Volatile.Write(ref lost, Volatile.Read(ref count));
    var answer = write();
    while ((await direct.GetAsync(key)).Count == 0) await Task.Delay(20);
    lock (open)
    {
        foreach (var end in open) end.Dispose();
        open.Clear();
    }
    try
    {
        return await answer;
    }
    catch (RpcException e)
    {
        return e.StatusCode.ToString();
    }
}
async Task<string> Both(EtcdClient client, string name)
{
    var put = await Cut(client, $"{name}-put", async () => { await client.PutAsync($"{name}-put", "mine"); return "done"; });
    var key = ByteString.CopyFromUtf8($"{name}-created");
    var create = new TxnRequest
    {
        Compare = { new Compare { Key = key, Target = Compare.Types.CompareTarget.Version, Result = Compare.Types.CompareResult.Equal, Version = 0 } },
        Success = { new RequestOp { RequestPut = new PutRequest { Key = key, Value = ByteString.CopyFromUtf8("mine") } } },
    };
    var created = await Cut(client, $"{name}-created", async () => (await client.TransactionAsync(create)).Succeeded ? "created" : "was there");
    return $"a put {put}, written {(await direct.GetAsync($"{name}-put")).Kvs[0].Version}x, a key to create {created}";
}

using var plain = new EtcdClient(address);
using var once = new EtcdClient(address, configureChannelOptions: options => options.ServiceConfig.MethodConfigs.Clear());
var (seen, without) = (await Both(plain, "plain"), await Both(once, "once"));
Console.WriteLine($"dotnet-etcd 10.0.0, etcd 3.4.23, answer lost: {seen}; without its MethodConfigs: {without}");
return (seen, without) == ("a put done, written 2x, a key to create was there", "a put Unavailable, written 1x, a key to create Unavailable") ? 0 : 1;
X
dotnet build -c Release -v q -nologo >build.log 2>&1 || { cat build.log; exit 2; }
url=http://127.0.0.1:$port peer=http://127.0.0.1:$((port + 1))
etcd/usr/bin/etcd --data-dir data --listen-client-urls "$url" --advertise-client-urls "$url" --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" \
  --initial-cluster "default=$peer" > etcd.log 2>&1 &
pid=$!
until curl -sf "$url/health" | grep -q true; do sleep 0.1; done
dotnet bin/Release/net11.0/finding.dll "$port"
