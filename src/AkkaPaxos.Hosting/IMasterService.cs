namespace AkkaPaxos.Hosting;

/// <summary>A job that runs on one instance of a service at a time. Add it with <see cref="PaxosBuilder.AddMasterService"/>.</summary>
public interface IMasterService
{
    /// <summary>
    /// Runs the job when this instance becomes the master. If it throws, it is restarted after a delay. If it returns, it runs again the
    /// next time that an instance becomes the master. Runs on one instance never overlap.
    /// </summary>
    /// <param name="epoch">
    /// Later masters have higher epochs. A paused process sees the cancellation late, so use the epoch as a fencing token, for example in
    /// <see cref="CommandOptions.Epoch"/>. Consecutive runs on one instance can have the same epoch.
    /// </param>
    /// <param name="cancellationToken">Cancelled when this instance is no longer the master, or the host stops.</param>
    Task RunAsync(long epoch, CancellationToken cancellationToken);
}
