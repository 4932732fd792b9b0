using System.Net;
using System.Security.Cryptography;
using System.Text;

namespace AkkaPaxos.Gateway.Access;

/// <summary>
/// How a web service directs a local program to its admin token. The offer has the file's path, and a proof that the server at the
/// connection's address knows the token. So no other server can obtain the token by naming its file, or by relaying an offer.
/// </summary>
internal static class AdminTokenOffer
{
    public const string FileName = "admin.token";

    /// <summary>The request header with the token. <c>Authorization</c> stays free for the application's own login.</summary>
    public const string TokenHeader = "akkapaxos-admin-token";

    /// <summary>The response header with the offer.</summary>
    public const string OfferHeader = "akkapaxos-admin-token-file";

    private const int MaxFileBytes = 256;

    public static string Format(string file, string token, IPEndPoint server) => $"{Uri.EscapeDataString(file)} {Proof(token, server)}";

    /// <summary>Reads the offered token.</summary>
    /// <param name="offer">The value of <see cref="OfferHeader"/>.</param>
    /// <param name="candidates">The addresses at which the caller may have reached the server.</param>
    /// <returns>The token, and the only address that it may be sent to; null if the file is unreadable or the proof is wrong.</returns>
    public static (string Token, IPEndPoint Server)? Accept(string offer, IEnumerable<IPEndPoint> candidates)
    {
        if (offer.Split(' ') is not [var escaped, var proof] || Read(Uri.UnescapeDataString(escaped)) is not { } token) return null;
        return candidates.FirstOrDefault(server => Proof(token, server) == proof) is { } proven ? (token, proven) : null;
    }

    private static string? Read(string file)
    {
        // Opening a network share would send Windows credentials to it, and opening a pipe, whose length is 0, would block.
        if (!Path.IsPathFullyQualified(file) || file is ['\\' or '/', '\\' or '/' or '?', ..] || Path.GetFileName(file) != FileName)
            return null;
        try
        {
            return new FileInfo(file) is { LinkTarget: null, Length: > 0 and <= MaxFileBytes } ? File.ReadAllText(file) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return null;
        }
    }

    private static string Proof(string token, IPEndPoint server) => Convert.ToHexStringLower(
        HMACSHA256.HashData(Encoding.UTF8.GetBytes(token), Encoding.UTF8.GetBytes($"{server.Address.MapToIPv6()} {server.Port}")));
}
