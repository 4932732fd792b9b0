using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Gateway;

/// <summary>Aborts a call whose client is slow, once other calls need its part of a budget.</summary>
internal sealed class SlowClientGuard : IDisposable
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private const double MinBytesPerSecond = 1 << 20;
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private readonly Timer _timer;
    private HttpContext? _http; // Kestrel reuses it for another request after Dispose

    public SlowClientGuard(HttpContext http, long bytes, Func<bool> isBudgetNeeded)
    {
        _http = http;
        _timer = new Timer(_ => AbortIf(isBudgetNeeded()), null, Grace + TimeSpan.FromSeconds(bytes / MinBytesPerSecond), Interval);
    }

    public void Dispose()
    {
        lock (_lock) _http = null;
        _timer.Dispose();
    }

    private void AbortIf(bool isNeeded)
    {
        lock (_lock)
        {
            if (!isNeeded || _http is null) return;
            LargeResponse.Abort(_http);
            _http = null;
        }
    }
}
