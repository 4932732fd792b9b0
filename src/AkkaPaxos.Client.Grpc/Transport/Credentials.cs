using AkkaPaxos.Kv;
using AkkaPaxos.Kv.Services;
using Grpc.Core;

namespace AkkaPaxos.Client.Grpc;

/// <summary>Provides the metadata of requests. It logs in before the first one, and again after a node has rejected the token.</summary>
/// <param name="login">The user and password; null if there are none.</param>
internal sealed class Credentials(AuthenticateRequest? login)
{
    private readonly SemaphoreSlim _loggingIn = new(1);
    private volatile Metadata? _headers = login is null ? RequireLeader() : null;

    public async ValueTask<Metadata> GetHeadersAsync(CallInvoker invoker, CancellationToken cancellationToken)
    {
        if (_headers is { } known) return known;
        await _loggingIn.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            return _headers ??= await LogInAsync(invoker, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            _loggingIn.Release();
        }
    }

    /// <summary>Discards a rejected token; returns false if there is no user to log in.</summary>
    public bool TryDiscard(Metadata rejected)
    {
        if (login is null) return false;
        Interlocked.CompareExchange(ref _headers, null, rejected);
        return true;
    }

    private async Task<Metadata> LogInAsync(CallInvoker invoker, CancellationToken cancellationToken)
    {
        var headers = RequireLeader();
        try
        {
            var response = await new Auth.AuthClient(invoker)
                .AuthenticateAsync(login, RequireLeader(), cancellationToken: cancellationToken).ConfigureAwait(false);
            headers.Add("token", response.Token);
        }
        catch (RpcException e) when (e.Status.Detail == RpcErrors.AccessControlIsOff)
        {
            // If access control is enabled later, a request is rejected, and the client logs in then.
        }
        return headers;
    }

    // A node without a leader then refuses requests and ends streams, instead of holding them.
    private static Metadata RequireLeader() => new() { { "hasleader", "true" } };
}
