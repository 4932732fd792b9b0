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
    private const string OrderKey = ""; // that of the session's other commands

    private static readonly string OldAuthority = KvErrors.OldAuthority().Message;
    private static readonly string InvalidToken = KvErrors.InvalidToken().Message;
    private static readonly string AccessControlIsOff = KvErrors.AccessControlIsOff().Message;

    private sealed record Caller(AuthenticateRequest Login, string Token, ulong AuthRevision);

    private static readonly Caller Anonymous = new(new(), "", 0);

    private readonly SubmissionOrder _order = new();
    private volatile Caller _caller = Anonymous;

    public async Task<AuthenticateResponse> Authenticate(AuthenticateRequest request, CancellationToken cancel)
    {
        var response = await CallNode<AuthenticateRequest, AuthenticateResponse>("/etcdserverpb.Auth/Authenticate", request, true, cancel)
            .ConfigureAwait(false);
        _caller = await Identify(request.Clone(), response.Token, cancel).ConfigureAwait(false);
        return response;
    }

    // A write also gets its predecessor's refusal, even if its own credentials are current, so the attempts cannot be counted. They end
    // nevertheless: each refusal goes back to a change of users or roles after some write's credentials were read.
    public async Task<T> Ask<T>(Operation op, CancellationToken cancel) where T : class, IMessage
    {
        if ((KvRules.CheckElements(op.Txn) ?? KvEpochs.Check(op)) is { } invalid) throw new KvException(invalid);
        using var place = new SubmissionOrder.Place(_order, OrderKey);
        while (true)
        {
            var caller = _caller;
            (op.User, op.AuthRevision) = (caller.Login.Name, caller.AuthRevision);
            var sent = KvOperations.Encode(op);
            ReadOnlyMemory<byte> answer = default;
            try
            {
                if (op.Range is { WithEpoch: true } range) return await ReadWithEpoch<T>(sent, range, cancel).ConfigureAwait(false);
                answer = await Send(op, sent, place, cancel).ConfigureAwait(false);
                return KvOperations.Decode<T>(answer);
            }
            catch (KvException e) when (e.Message == OldAuthority)
            {
                place.OnRefused(answer.ToArray());
            }
            catch (KvException e) when (KvErrors.AfterExecution(op, e.Message) is { } dropped)
            {
                throw new OutcomeUnknownException(dropped.Message); // a KvException would mean that nothing was written
            }
            op = Operation.Parser.ParseFrom(sent.Span); // the caller may have reused its request meanwhile
            await Refresh(caller, cancel).ConfigureAwait(false);
        }
    }

    private async Task<T> ReadWithEpoch<T>(ReadOnlyMemory<byte> query, RangeRequest range, CancellationToken cancel)
        where T : class, IMessage
    {
        var read = await session.QueryWithEpoch(query, range.Serializable, cancel).ConfigureAwait(false);
        return KvEpochs.Told(KvOperations.Decode<T>(read.Result), read.Epoch);
    }

    private Task<ReadOnlyMemory<byte>> Send(Operation op, ReadOnlyMemory<byte> bytes, SubmissionOrder.Place place, CancellationToken cancel)
    {
        if (op.LeaseKeepAlive is not null) return session.SubmitInBackground(bytes, cancel);
        var epoch = KvEpochs.Of(op);
        if (epoch == 0 && !KvRules.Writes(op)) return session.Query(bytes, op.Range?.Serializable ?? false, cancel);
        return place.ExecuteAsync(session, new ClientCall(bytes, CallKind.Command) { OrderKey = OrderKey, Epoch = epoch }, cancel);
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

    // Another call may have refreshed the credentials, or logged in as another user. That must not be undone.
    private async Task Refresh(Caller refused, CancellationToken cancel)
    {
        if (refused == Anonymous || !ReferenceEquals(refused, _caller)) return;
        Interlocked.CompareExchange(ref _caller, await IdentifyAgain(refused, cancel).ConfigureAwait(false), refused);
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
