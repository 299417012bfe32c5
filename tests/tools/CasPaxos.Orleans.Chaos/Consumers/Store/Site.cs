using System.Collections.Concurrent;

namespace Store;

/// <summary>What the grains of one silo share.</summary>
public sealed class Site(int silo)
{
    public const string Tenant = "tenant";

    private readonly ConcurrentQueue<int> _rung = [];

    public int Silo => silo;

    /// <summary>While this is set, each event takes its consumer five seconds.</summary>
    public bool IsCarrierSlow { get; set; }

    /// <summary>Does what many requests do that wait synchronously for a service which is away.</summary>
    public static void BlockThreads(TimeSpan time)
    {
        var end = DateTime.UtcNow + time;
        new Thread(() =>
        {
            Thread.Sleep(200); // The answer to this request needs a thread too.
            for (var waiter = 0; waiter < 500; waiter++)
            {
                ThreadPool.QueueUserWorkItem(
                    _ => Thread.Sleep(TimeSpan.FromTicks(Math.Max(0, (end - DateTime.UtcNow).Ticks))));
            }
        }).Start();
    }

    public void Ring(int alarm) => _rung.Enqueue(alarm);

    /// <summary>Returns the alarms that have rung on this silo since the last call.</summary>
    public List<int> TakeRung()
    {
        List<int> alarms = [];
        while (_rung.TryDequeue(out var alarm))
        {
            alarms.Add(alarm);
        }

        return alarms;
    }
}
