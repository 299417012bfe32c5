using CasPaxos.Coordination;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Placement;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Coordinating;

/// <summary>
/// Ends the sessions of dead processes, and frees their locks even if nobody waits for them (rule 27). The silo with
/// the first acceptor does it. Two at a time are harmless. The other silos look less often, together about as often as
/// that one, so that their counts go on when it stops. When this silo stops, it frees its own locks.
/// </summary>
internal sealed partial class SessionReaper : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>Withdrawn entries end no session, so the locks are also swept at this interval.</summary>
    private static readonly TimeSpan SweepInterval = TimeSpan.FromMinutes(1);

    private readonly BackgroundJob _checks;
    private readonly Coordinator _coordinator;
    private readonly IServiceProvider _services;
    private readonly ILogger _logger;
    private readonly Func<bool> _isCaretaker;
    private string[] _known = [];
    private Task _sweep = Task.CompletedTask;
    private TimeSpan _sweepDue = SweepInterval;
    private long _turns;

    public SessionReaper(
        Coordinator coordinator,
        RegisterHost stores,
        AcceptorMap map,
        IOptions<CasPaxosOptions> options,
        IServiceProvider services,
        ILogger<SessionReaper> logger)
    {
        (_coordinator, _services, _logger) = (coordinator, services, logger);
        _isCaretaker = stores.Caretaker.IsHere;
        _checks = new("sessions", options.Value.SessionCheckInterval, stop => PaceAsync(() => CheckAsync(stop), stop))
        {
            IsDue = () => stores.View.CanList && (_isCaretaker() || _turns++ % Math.Max(map.Silos().Count, 1) == 0),
            LogFailure = failure => LogFailed(failure, failure.Message),
            LogsOutages = true,
        };
    }

    public void Participate(ISiloLifecycle lifecycle)
    {
        JobRunner.Of(_services).Add(lifecycle, _checks);
        LockShutdown.Subscribe(lifecycle, _services);
    }

    private async Task CheckAsync(CancellationToken stop)
    {
        var (alive, now) = (await _coordinator.Observer.CheckSessionsAsync(stop), _coordinator.Hub.Process.Now);
        (_sweepDue, _known) = (_known.All(alive.ContainsKey) ? _sweepDue : now, [.. alive.Keys]);
        if (now >= _sweepDue && _sweep.IsCompleted && _isCaretaker())
        {
            _sweepDue = now + SweepInterval;
            var previous = _sweep;
            _sweep = Detached.Start(() => PaceAsync(() => _coordinator.Observer.SweepLocksAsync(alive, stop), stop));
            _sweep.Ignore();
            await previous; // It ran beside the checks, so its failure is reported now.
        }
    }

    /// <summary>Rests after a listing, so that very many sessions or locks cannot keep the stores busy.</summary>
    private async Task PaceAsync(Func<Task> work, CancellationToken stop)
    {
        var process = _coordinator.Hub.Process;
        var began = process.Now;
        await work();
        await process.PauseAsync(TimeSpans.Min(5 * (process.Now - began), SweepInterval), stop);
    }

    [LoggerMessage(8001, LogLevel.Debug, "Sessions and locks could not be checked. This is repeated. {Reason}")]
    private partial void LogFailed(Exception failure, string reason);
}
