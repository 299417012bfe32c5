using System.Diagnostics;
using CasPaxos.Testing.Clocks;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>
/// Follows the machine's clock, because a running silo needs its short timers. A test can hurry it past long ones.
/// </summary>
internal sealed class RunningClock : ManualClock, IAsyncDisposable
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(10);

    /// <summary>Far below any timeout, so that the silo gets its turns while the time flies.</summary>
    private static readonly TimeSpan Leap = TimeSpan.FromMilliseconds(200);

    private readonly Task _running;
    private volatile bool _isHurried;
    private volatile bool _isDisposed;

    public RunningClock()
        : base(DateTimeOffset.UtcNow) => _running = Task.Run(RunAsync);

    /// <summary>Lets the time fly until a wait has ended.</summary>
    public async Task HurryAsync(Task wait)
    {
        _isHurried = true;
        await wait.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _isHurried = false;
        await wait;
    }

    /// <summary>Lets so much time fly by.</summary>
    public Task SkipAsync(TimeSpan span) => HurryAsync(Task.Delay(span, this));

    public ValueTask DisposeAsync()
    {
        _isDisposed = true;
        return new(_running);
    }

    private async Task RunAsync()
    {
        while (!_isDisposed)
        {
            var began = Stopwatch.GetTimestamp();
            await Task.Delay(Tick);
            Advance(_isHurried ? Leap : Stopwatch.GetElapsedTime(began));
        }
    }
}
