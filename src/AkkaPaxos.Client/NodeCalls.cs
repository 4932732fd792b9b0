using Akka.Actor;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using Google.Protobuf;
using Grpc.Core;

namespace AkkaPaxos.Client;

/// <summary>
/// Makes the client's calls that a node answers and not the store. It tries the contact points in turn until one answers.
/// </summary>
internal sealed class NodeCalls(ActorSystem system, IReadOnlyList<string> contactPoints, string group, TimeSpan connectTimeout)
{
    private static readonly TimeSpan PatienceToFind = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PatienceToHear = TimeSpan.FromSeconds(30); // longer than a node gives a request
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    // These calls cannot use direct links, so they may fail where the session works.
    private readonly FirstContact _contact =
        new(connectTimeout, new ContactDiagnosis(system, PaxosSession.ParseContactPoints(contactPoints), group).OfRemoting);

    /// <summary>Makes a call.</summary>
    /// <param name="call">The call.</param>
    /// <param name="mayRepeat">Whether another node may be asked if one does not answer: the call may then be executed twice.</param>
    /// <param name="cancel">Cancels the call.</param>
    /// <returns>The response.</returns>
    public Task<ByteString> Call(ServiceCall call, bool mayRepeat, CancellationToken cancel) =>
        _contact.Limit(limited => CallInTurn(call, mayRepeat, limited), cancel);

    private async Task<ByteString> CallInTurn(ServiceCall call, bool mayRepeat, CancellationToken cancel)
    {
        for (var withoutServices = 0; ; await Task.Delay(Pause, cancel).ConfigureAwait(false))
            foreach (var point in contactPoints)
            {
                if (await Find(point, cancel).ConfigureAwait(false) is not { } found) continue;
                _contact.RecordReply();
                cancel.ThrowIfCancellationRequested();
                if (found.Subject is not { } services)
                {
                    if (++withoutServices < contactPoints.Count) continue;
                    throw new KvException(new Error
                    {
                        Code = KvErrors.Unimplemented,
                        Message = $"akkapaxos: {point} does not serve clients, so it cannot handle {call.Method}"
                    });
                }
                try
                {
                    var answer = await services.Ask<ServiceAnswer>(call, PatienceToHear, cancel).ConfigureAwait(false);
                    if (answer.Code == 0) return answer.Response;
                    if (!mayRepeat && (StatusCode)answer.Code is StatusCode.Unavailable or StatusCode.Internal)
                        throw new OutcomeUnknownException($"{call.Method} may or may not have been applied at {point}: {answer.Message}");
                    if (answer.Code != KvErrors.Unavailable)
                        throw new KvException(new Error { Code = answer.Code, Message = answer.Message });
                }
                catch (AskTimeoutException) when (!mayRepeat)
                {
                    throw new OutcomeUnknownException($"{point} did not respond to {call.Method}: it may or may not have been applied");
                }
                catch (AskTimeoutException)
                {
                    // The node has stopped: the next one is asked.
                }
            }
    }

    // A short question first finds out whether the node is there, as the call itself may take long. Null: it is not.
    private async Task<ActorIdentity?> Find(string point, CancellationToken cancel)
    {
        if (await Identify("/user").ConfigureAwait(false) is not { Subject: not null }) return null;
        return await Identify($"/user/{ServiceCall.ActorName(group)}").ConfigureAwait(false);

        Task<ActorIdentity?> Identify(string path) => ContactDiagnosis.Identify(system, point + path, PatienceToFind, cancel);
    }
}
