using System.Diagnostics;

namespace CasPaxos.Testing;

/// <summary>
/// A clock for Orleans' reminders that stands until a test starts it. Orleans skips a first tick whose time has passed
/// while the reminder was written. A test needs this clock if that tick must come from Orleans, or with another table.
/// </summary>
/// <remarks>
/// Read a reminder back before the start. Orleans plans its tick after it has answered the registration, and before
/// it takes the next call.
/// </remarks>
public sealed class ReminderClock : TimeProvider
{
    private readonly DateTimeOffset _start = DateTimeOffset.UtcNow;
    private volatile Stopwatch? _running;

    /// <summary>Lets the time pass from now on.</summary>
    public void Start() => _running ??= Stopwatch.StartNew();

    /// <inheritdoc/>
    public override DateTimeOffset GetUtcNow() => _start + (_running?.Elapsed ?? TimeSpan.Zero);
}
