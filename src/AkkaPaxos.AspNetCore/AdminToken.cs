using System.Net;
using System.Security.Cryptography;
using System.Text;
using Akka.Actor;
using Akka.Event;
using AkkaPaxos.Gateway.Access;
using AkkaPaxos.Node;
using AkkaPaxos.Storage;
using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Hosting;

/// <summary>
/// The secret that makes a caller an operator if <c>MapPaxos</c> has no policy. Each start generates a new one. Its file is in the data
/// directory, and only the service's user and administrators can read it.
/// </summary>
internal sealed class AdminToken : IExtension
{
    private sealed class Id : ExtensionIdProvider<AdminToken>
    {
        public override AdminToken CreateExtension(ExtendedActorSystem system) => new(system);
    }

    private const int Length = 64;

    private readonly ActorSystem _system;
    private readonly string _secret = RandomNumberGenerator.GetHexString(Length, lowercase: true);
    private readonly Lock _lock = new();
    private string? _file;
    private string? _temporaryDirectory;
    private bool _hasWarned;

    private AdminToken(ActorSystem system)
    {
        _system = system;
        system.RegisterOnTermination(Delete);
    }

    /// <summary>Names the token's node in a refusal, which must neither wait for the node's start nor fail with it.</summary>
    public string Node { get; private set; } = "this node";

    /// <summary>The token of a node, which all calls of <c>MapPaxos</c> share.</summary>
    public static AdminToken Of(ActorSystem system) => system.WithExtension<AdminToken, Id>();

    /// <summary>Whether a request has the token, in its own header or as a bearer token.</summary>
    public bool IsIn(HttpRequest request) =>
        AreEqual(request.Headers[AdminTokenOffer.TokenHeader], _secret) || AreEqual(request.Headers.Authorization, $"Bearer {_secret}");

    /// <summary>Whether a request has something of the form of an admin token.</summary>
    public static bool IsAnyIn(HttpRequest request) => request.Headers.ContainsKey(AdminTokenOffer.TokenHeader)
        || ($"{request.Headers.Authorization}".Split(' ') is ["Bearer", { Length: Length } token] && token.All(char.IsAsciiHexDigitLower));

    private static bool AreEqual(string? presented, string expected) =>
        CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(presented ?? ""), Encoding.UTF8.GetBytes(expected));

    /// <summary>Names the token's file in a response, so that a local program can read it and retry.</summary>
    public void Offer(HttpContext context)
    {
        if (TryStartNode() && Save() is { } file && context.Connection is { LocalIpAddress: { } address, LocalPort: var port })
            context.Response.Headers[AdminTokenOffer.OfferHeader] = AdminTokenOffer.Format(file, _secret, new IPEndPoint(address, port));
    }

    /// <summary>Writes the token's file unless it exists, and returns its path; null if no directory is writable.</summary>
    public string? Save()
    {
        lock (_lock)
        {
            if (File.Exists(_file)) return _file;
            var node = NodeExtension.Of(_system).Node.Settings;
            Node = $"node {node.NodeId.Value}";
            // Backups and member changes matter most when the data disk is full or failing.
            return _file = (node.IsInMemory ? null : TryWrite(() => node.DataDirectory)) ?? TryWrite(NewTemporaryDirectory);
        }
    }

    // A server may accept requests before its host has stopped because of the node's failure, which the host reports.
    private bool TryStartNode()
    {
        try
        {
            NodeExtension.Of(_system);
            return true;
        }
        catch (Exception)
        {
            return false;
        }
    }

    private string NewTemporaryDirectory()
    {
        if (Directory.Exists(_temporaryDirectory)) Directory.Delete(_temporaryDirectory, recursive: true);
        return _temporaryDirectory = Directory.CreateTempSubdirectory("akkapaxos-admin-").FullName;
    }

    private string? TryWrite(Func<string> directory)
    {
        try
        {
            var path = Path.GetFullPath(Path.Combine(directory(), AdminTokenOffer.FileName));
            File.Delete(path);
            using (var file = PrivateFiles.CreateSecret(path)) file.Write(Encoding.ASCII.GetBytes(_secret));
            return path;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (!_hasWarned) _system.Log.Warning("cannot write the admin token; a temporary directory is used if possible: {0}", e.Message);
            _hasWarned = true;
            return null;
        }
    }

    // A token in the data directory stays: the next process may already have replaced it.
    private void Delete()
    {
        lock (_lock)
            if (Directory.Exists(_temporaryDirectory)) Directory.Delete(_temporaryDirectory, recursive: true);
    }
}
