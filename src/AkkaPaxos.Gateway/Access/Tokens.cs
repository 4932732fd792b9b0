using System.Security.Cryptography;
using System.Text;
using AkkaPaxos.Kv;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace AkkaPaxos.Gateway.Access;

/// <summary>
/// Makes and checks the tokens by which users are known: JSON Web Tokens, so that every node can check a token that another one made. A
/// token ends when its user's password changes.
/// </summary>
/// <param name="key">Signs the tokens; null: the key that the cluster makes when access control is turned on.</param>
/// <param name="goodFor">How long a token is valid.</param>
internal sealed class Tokens(SigningCredentials? key, TimeSpan goodFor)
{
    private const string UserClaim = "username"; // as in etcd's
    private const string PasswordClaim = "password";

    private readonly JsonWebTokenHandler _handler = new() { SetDefaultTimesOnTokenCreation = false };

    /// <summary>Makes a token.</summary>
    /// <param name="user">The user whom the token names.</param>
    /// <param name="credentials">The user's password, and the cluster's key.</param>
    /// <param name="node">The node that makes the token; the token ends by that node's clock.</param>
    public string Issue(string user, CredentialsResponse credentials, int node) => _handler.CreateToken(new SecurityTokenDescriptor
    {
        Claims = new Dictionary<string, object> { [UserClaim] = user, [PasswordClaim] = MarkOf(credentials) },
        Issuer = $"{node}",
        Expires = DateTime.UtcNow + goodFor,
        SigningCredentials = Signing(credentials),
    });

    /// <summary>
    /// The user whom a token names, the token's end, and the node that made it, 0 where the token names none. Null for a text that is no
    /// token. The signature is not checked here.
    /// </summary>
    public (string User, DateTime End, int Node)? Read(string token)
    {
        try
        {
            return _handler.CanReadToken(token)
                && _handler.ReadJsonWebToken(token) is var read && read.TryGetPayloadValue<string>(UserClaim, out var user)
                ? (user, read.ValidTo, int.TryParse(read.Issuer, out var node) ? node : 0)
                : null;
        }
        catch (ArgumentException)
        {
            return null; // the text has the form of a token, and nothing in it that could be read
        }
    }

    /// <summary>Whether a token is valid.</summary>
    /// <param name="token">The token.</param>
    /// <param name="credentials">The user's credentials as they are now.</param>
    /// <param name="mayBeOld">Whether a token is accepted after its end.</param>
    public async Task<bool> IsGood(string token, CredentialsResponse credentials, bool mayBeOld)
    {
        var signing = Signing(credentials);
        var result = await _handler.ValidateTokenAsync(token, new TokenValidationParameters
        {
            ValidateIssuer = false,
            ValidateAudience = false,
            ValidateLifetime = !mayBeOld,
            ClockSkew = TimeSpan.Zero,
            IssuerSigningKey = signing.Key,
            ValidAlgorithms = [signing.Algorithm],
        });
        return result.IsValid && result.Claims.TryGetValue(PasswordClaim, out var mark) && MarkOf(credentials).Equals(mark);
    }

    private SigningCredentials Signing(CredentialsResponse credentials) => key ?? Secret(credentials.TokenKey.ToByteArray());

    // The mark changes with the password, and gives nothing of it away.
    private static string MarkOf(CredentialsResponse credentials) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(credentials.HashedPassword)).AsSpan(0, 8));

    private static SigningCredentials Secret(byte[] bytes) => new(new SymmetricSecurityKey(bytes), SecurityAlgorithms.HmacSha256);

    /// <summary>Reads a key: a private one for RSA or an elliptic curve in a PEM file, or a secret of 32 bytes or more.</summary>
    /// <exception cref="FormatException">The file is neither; the message says why.</exception>
    public static SigningCredentials ReadKey(byte[] file)
    {
        var text = Encoding.Latin1.GetString(file);
        if (!text.Contains("-----BEGIN ", StringComparison.Ordinal))
            return file.Length >= 32 ? Secret(file)
                : throw new FormatException($"a secret must have at least 32 bytes, found {file.Length}");
        try
        {
            if (text.Contains("RSA PRIVATE KEY", StringComparison.Ordinal)) return Rsa(text);
            var curve = ECDsa.Create();
            curve.ImportFromPem(text);
            var algorithm = curve.KeySize switch
            {
                256 => SecurityAlgorithms.EcdsaSha256,
                384 => SecurityAlgorithms.EcdsaSha384,
                _ => SecurityAlgorithms.EcdsaSha512
            };
            return new(new ECDsaSecurityKey(curve), algorithm);
        }
        catch (CryptographicException) when (!text.Contains("EC PRIVATE KEY", StringComparison.Ordinal))
        {
            return Rsa(text); // a PKCS #8 heading does not name the kind of key
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new FormatException(e.Message, e);
        }
    }

    private static SigningCredentials Rsa(string text)
    {
        try
        {
            var rsa = RSA.Create();
            rsa.ImportFromPem(text);
            return new(new RsaSecurityKey(rsa), SecurityAlgorithms.RsaSha256);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new FormatException(e.Message, e);
        }
    }
}
