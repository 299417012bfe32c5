using System.Diagnostics;

namespace CasPaxos.Coordination.Tests;

/// <summary>A process of its own, because a blocked thread pool would stop all other tests.</summary>
internal sealed class BlockedPool : MemoryCluster
{
    public const string Command = "blocked-pool";

    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(12);

    public static Task<int> RunAsync(string[] _)
    {
        using var cluster = new BlockedPool();
        Console.WriteLine(cluster.Run());
        return Task.FromResult(0);
    }

    private static int ReadMinimum()
    {
        ThreadPool.GetMinThreads(out var least, out _);
        return least;
    }

    private string Run()
    {
        using var locks = new Coordinator(Registers, new() { SessionDuration = Duration });
        var (handle, minimum) = (locks.AcquireAsync("lock").GetAwaiter().GetResult(), ReadMinimum());
        var clock = Stopwatch.StartNew();
        for (var i = 0; i < 400; i++)
        {
            _ = Task.Run(() => Thread.Sleep(Math.Max(0, (int)((1.5 * Duration) - clock.Elapsed).TotalMilliseconds)));
        }

        Thread.Sleep(1.5 * Duration);
        var state = handle.IsHeld ? "held" : "lost";
        var isRestored = SpinWait.SpinUntil(() => ReadMinimum() == minimum, Patience);
        return $"{state}, minimum {(isRestored ? "restored" : "kept")}";
    }
}
