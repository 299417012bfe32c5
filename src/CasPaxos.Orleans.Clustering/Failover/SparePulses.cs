using System.Collections.Concurrent;
using System.Net.Sockets;

namespace CasPaxos.Orleans.Failover;

/// <summary>
/// Sends the pulses from a thread of its own while the thread pool is blocked (rule F7). Otherwise such a silo would
/// look frozen, and be evicted long before Orleans would do so. Safe for concurrent use.
/// </summary>
internal sealed class SparePulses
{
    /// <summary>By then, the receiver has missed the pulses, and has begun to count the time of rule F12.</summary>
    public static readonly TimeSpan After = TimeSpan.FromSeconds(4);

    /// <summary>Orleans' default response timeout. The calls that wait for the silo fail then anyway.</summary>
    public static readonly TimeSpan Until = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<Socket, TimeSpan> _pulsedAt = [];

    public void Start(CancellationToken end) =>
        new Thread(() => Run(end)) { IsBackground = true, Name = "CasPaxos spare pulses" }.UnsafeStart();

    /// <summary>The thread pool has sent a pulse on a lifeline.</summary>
    public void OnPulse(Socket lifeline, TimeSpan now) => _pulsedAt[lifeline] = now;

    public void Forget(Socket lifeline) => _pulsedAt.TryRemove(lifeline, out _);

    /// <summary>Sends a pulse on each lifeline that needs one.</summary>
    public void RunRound(TimeSpan now)
    {
        foreach (var (lifeline, _) in _pulsedAt.Where(one => now - one.Value >= After && now - one.Value <= Until))
        {
            try
            {
                lifeline.Send([0]);
            }
            catch (Exception failure) when (failure is SocketException or ObjectDisposedException)
            {
                // The thread pool finds the lifeline broken too, and opens a new one.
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
