using System.IO.Pipelines;
using System.Runtime.CompilerServices;

namespace AkkaPaxos.Gateway;

/// <summary>
/// A transport that reports the end of the input only to a reader that has already seen the remaining bytes. Kestrel takes a request body
/// that arrives together with the end for a truncated one, even if it is complete.
/// </summary>
internal sealed class DataBeforeEnd(PipeReader input, PipeWriter output) : PipeReader, IDuplexPipe
{
    private long _remaining; // bytes, at the last read after the client had closed its side

    public PipeReader Input => this;

    public PipeWriter Output => output;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
        DeferEnd(await input.ReadAsync(cancellationToken));

    public override bool TryRead(out ReadResult result)
    {
        if (!input.TryRead(out result)) return false;
        result = DeferEnd(result);
        return true;
    }

    public override void AdvanceTo(SequencePosition consumed) => input.AdvanceTo(consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => input.AdvanceTo(consumed, examined);

    public override void CancelPendingRead() => input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => input.Complete(exception);

    private ReadResult DeferEnd(ReadResult read)
    {
        if (!read.IsCompleted || read.Buffer.IsEmpty || read.Buffer.Length == _remaining) return read;
        _remaining = read.Buffer.Length;
        return new ReadResult(read.Buffer, read.IsCanceled, isCompleted: false);
    }
}
