using System.Collections.Concurrent;
using System.Net.Sockets;

namespace CasPaxos.Orleans.Failover;

/// <summary>
/// Sends the heartbeats from a thread of its own while the thread pool is blocked (rule F7). Otherwise such a silo
/// would look frozen, and be evicted long before Orleans would do so. Safe for concurrent use.
/// </summary>
internal sealed class SpareHeartbeats
{
    private readonly ConcurrentDictionary<Socket, TimeSpan> _sentAt = [];

    public void Start(CancellationToken end) =>
        new Thread(() => Run(end)) { IsBackground = true, Name = "CasPaxos spare heartbeats" }.UnsafeStart();

    /// <summary>The thread pool has sent a heartbeat on a connection.</summary>
    public void OnSent(Socket connection, TimeSpan now) => _sentAt[connection] = now;

    public void Forget(Socket connection) => _sentAt.TryRemove(connection, out _);

    /// <summary>Sends a heartbeat on each connection that needs one.</summary>
    public void RunRound(TimeSpan now)
    {
        foreach (var (connection, _) in _sentAt.Where(one => HeartbeatRules.NeedsSpare(now - one.Value)))
        {
            try
            {
                // A blocking send would wait for room, and behind any send that the blocked pool has begun. The pool's
                // asynchronous sends ignore this setting.
                connection.Blocking = false;
                connection.Send([0]);
            }
            catch (Exception failure) when (failure is SocketException or ObjectDisposedException)
            {
                // The connection is full or broken. If that lasts, the thread pool opens a new one.
            }
        }
    }

    private void Run(CancellationToken end)
    {
        for (; !end.IsCancellationRequested; Thread.Sleep(Suspicion.Round))
        {
            RunRound(Prober.Now);
        }
    }
}
