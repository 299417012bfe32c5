using System.Collections.Concurrent;
using System.Net.Sockets;

namespace CasPaxos.Orleans.Failover;

/// <summary>
/// Sends the pulses from a thread of its own while the thread pool is blocked (rule F7). Otherwise such a silo would
/// look frozen, and be evicted long before Orleans would do so. Safe for concurrent use.
/// </summary>
internal sealed class SparePulses
{
    private readonly ConcurrentDictionary<Socket, TimeSpan> _pulsedAt = [];

    public void Start(CancellationToken end) =>
        new Thread(() => Run(end)) { IsBackground = true, Name = "CasPaxos spare pulses" }.UnsafeStart();

    /// <summary>The thread pool has sent a pulse on a lifeline.</summary>
    public void OnPulse(Socket lifeline, TimeSpan now) => _pulsedAt[lifeline] = now;

    public void Forget(Socket lifeline) => _pulsedAt.TryRemove(lifeline, out _);

    /// <summary>Sends a pulse on each lifeline that needs one.</summary>
    public void RunRound(TimeSpan now)
    {
        foreach (var (lifeline, _) in _pulsedAt.Where(one => PulseRules.NeedsSpare(now - one.Value)))
        {
            try
            {
                // A blocking send would wait for room, and behind any send that the blocked pool has begun. The pool's
                // asynchronous sends ignore this setting.
                lifeline.Blocking = false;
                lifeline.Send([0]);
            }
            catch (Exception failure) when (failure is SocketException or ObjectDisposedException)
            {
                // The lifeline is full or broken. If that lasts, the thread pool opens a new one.
            }
        }
    }

    private void Run(CancellationToken end)
    {
        for (; !end.IsCancellationRequested; Thread.Sleep(Suspicion.Round))
        {
            RunRound(Witnesses.Now);
        }
    }
}
