using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using Google.Protobuf;

namespace AkkaPaxos.Client;

/// <summary>Calls the store and the nodes as the logged-in user, and refreshes that user's credentials when they become stale.</summary>
/// <param name="session">The session with the store.</param>
/// <param name="nodes">The contact points; null if the client was created from a session.</param>
internal sealed class AuthenticatedCalls(PaxosSession session, NodeCalls? nodes)
{
    private const int MaxNewTokens = 5; // on a busy node, a short-lived token can expire before its first use

    private static readonly string OldAuthority = KvErrors.OldAuthority().Message;
    private static readonly string InvalidToken = KvErrors.InvalidToken().Message;
    private static readonly string AccessControlIsOff = KvErrors.AccessControlIsOff().Message;

    private sealed record Caller(AuthenticateRequest Login, string Token, ulong AuthRevision);

    private static readonly Caller Anonymous = new(new(), "", 0);

    private volatile Caller _caller = Anonymous;

    public async Task<AuthenticateResponse> Authenticate(AuthenticateRequest request, CancellationToken cancel)
    {
        var response = await CallNode<AuthenticateRequest, AuthenticateResponse>("/etcdserverpb.Auth/Authenticate", request, true, cancel)
            .ConfigureAwait(false);
        _caller = await Identify(request.Clone(), response.Token, cancel).ConfigureAwait(false);
        return response;
    }

    public async Task<T> Ask<T>(Operation op, CancellationToken cancel) where T : class, IMessage
    {
        for (var hasChanged = false; ; hasChanged = true)
        {
            var caller = _caller;
            if (hasChanged) _caller = caller = await IdentifyAgain(caller, cancel).ConfigureAwait(false);
            (op.User, op.AuthRevision) = (caller.Login.Name, caller.AuthRevision);
            try
            {
                return await Send<T>(op, cancel).ConfigureAwait(false);
            }
            catch (KvException e) when (!hasChanged && caller.AuthRevision != 0 && e.Message == OldAuthority)
            {
                // Users or roles have changed since the user was identified, and nothing was done: the call is retried.
            }
            catch (KvException e) when (KvErrors.AfterExecution(op, e.Message) is { } dropped)
            {
                throw new OutcomeUnknownException(dropped.Message); // a KvException would mean that nothing was written
            }
        }
    }

    private async ValueTask<T> Send<T>(Operation op, CancellationToken cancel) where T : class, IMessage
    {
        if ((KvRules.CheckElements(op.Txn) ?? KvEpochs.Check(op)) is { } invalid) throw new KvException(invalid);
        var bytes = KvOperations.Encode(op);
        if (op.Range is { WithEpoch: true } range)
        {
            var read = await session.QueryWithEpoch(bytes, range.Serializable, cancel).ConfigureAwait(false);
            return KvEpochs.Told(KvOperations.Decode<T>(read.Result), read.Epoch);
        }
        var call = KvEpochs.Of(op) is > 0 and var epoch ? session.Submit(bytes, epoch, cancel)
            : op.LeaseKeepAlive is not null ? session.SubmitInBackground(bytes, cancel)
            : KvRules.Writes(op) ? session.Submit(bytes, cancel) : session.Query(bytes, op.Range?.Serializable ?? false, cancel);
        return KvOperations.Decode<T>(await call.ConfigureAwait(false));
    }

    public async Task<TResponse> CallNode<TRequest, TResponse>(string method, TRequest request, bool mayRepeat, CancellationToken cancel)
        where TRequest : IMessage
        where TResponse : IMessage, new()
    {
        if (nodes is null)
            throw new InvalidOperationException(
                $"{method} must be sent to a node: create the client with contact points, not from a session");
        var call = new ServiceCall { Method = method, Request = request.ToByteString() };
        for (var newTokens = 0; ; newTokens++)
        {
            var caller = _caller;
            call.Token = caller.Token;
            try
            {
                var response = new TResponse();
                response.MergeFrom(await nodes.Call(call, mayRepeat, cancel).ConfigureAwait(false));
                return response;
            }
            catch (KvException e) when (newTokens < MaxNewTokens && caller != Anonymous && e.Message == InvalidToken)
            {
                await AuthenticateAgain(caller, cancel).ConfigureAwait(false); // the node has done nothing
            }
        }
    }

    // The node has checked the password. Each operation also names the revision of users and roles, which this reads.
    private async Task<Caller> Identify(AuthenticateRequest login, string token, CancellationToken cancel)
    {
        var question = KvOperations.Encode(new Operation { Credentials = new() { Name = login.Name } });
        return new(login, token, KvOperations.Decode<CredentialsResponse>(await session.Query(question, cancellation: cancel)
            .ConfigureAwait(false)).AuthRevision);
    }

    // Once access control is off, the client has no user any more.
    private async Task<Caller> IdentifyAgain(Caller caller, CancellationToken cancel)
    {
        try
        {
            return await Identify(caller.Login, caller.Token, cancel).ConfigureAwait(false);
        }
        catch (KvException e) when (e.Message == AccessControlIsOff)
        {
            return Anonymous;
        }
    }

    // A token that was not used for some minutes expires. Only calls that a node answers need one.
    private async Task AuthenticateAgain(Caller caller, CancellationToken cancel)
    {
        try
        {
            await Authenticate(caller.Login, cancel).ConfigureAwait(false);
        }
        catch (KvException e) when (e.Message == AccessControlIsOff)
        {
            _caller = Anonymous;
        }
    }
}
