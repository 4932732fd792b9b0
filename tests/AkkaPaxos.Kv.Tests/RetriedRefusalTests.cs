using AkkaPaxos.StateMachine;
using Google.Protobuf;

namespace AkkaPaxos.Kv.Tests;

/// <summary>The one refusal that a client retries by itself.</summary>
public sealed class RetriedRefusalTests
{
    [Fact]
    public void Only_stale_credentials_hold_back_successors_and_no_answer_is_left_out_of_the_digest()
    {
        var store = new KvStateMachine();
        IRejectsOperations rejects = store;
        foreach (var (key, authRevision, isRetried) in ((string, ulong, bool)[])[("k", 1, true), ("k", 0, false), ("", 1, false)])
        {
            var put = new Operation { Put = new() { Key = ByteString.CopyFromUtf8(key) }, AuthRevision = authRevision };
            var answer = store.Apply(KvOperations.Encode(put));
            Assert.Equal((isRetried, false), (rejects.Last.IsRetried, rejects.Last.IsRejected));
            Assert.Equal(answer, rejects.WithoutDetails(answer));
        }
    }
}
