using CasPaxos.Simulation.Coordinating;

namespace CasPaxos.Simulation.Logs;

/// <summary>Adds a time of day, which differs between processes. Timers run on the process's threads.</summary>
internal sealed class WallClock(SimulatedProcess threads, long offset) : TimeProvider
{
    private readonly TimeProvider _clock = threads.Clock;

    public override long TimestampFrequency => _clock.TimestampFrequency;

    public override long GetTimestamp() => _clock.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddTicks(GetTimestamp() + offset);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        _clock.CreateTimer(_ => new Task(() => callback(state)).Start(threads), null, dueTime, period);
}
