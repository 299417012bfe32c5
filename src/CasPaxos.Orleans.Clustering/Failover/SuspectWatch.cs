using CasPaxos.Orleans.Health;

namespace CasPaxos.Orleans.Failover;

/// <summary>
/// Looks for signs of life of the silos that the guard keeps, for as long as their eviction is asked for (rule F7).
/// </summary>
internal sealed class SuspectWatch(
    CasPaxosMembershipTable table,
    EvictionReports reports,
    ProbeSettings settings,
    IClusterMembershipService membership,
    HealthSources? health = null,
    INodeSurvey? nodes = null) : IHealthSource, IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ForgetAfter = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<SiloAddress, Suspect> _suspects = [];
    private readonly CancellationTokenSource _stop = new();

    public string Name => RegisterHealth.EvictionsName;

    public WatchTime WatchTimeOf(SiloAddress silo)
    {
        lock (_gate)
        {
            // After a stall or an outage, the suspect may be back, and must be looked at again.
            return _suspects.GetValueOrDefault(silo)?.Observed is { } observed
                && Witnesses.Now - observed.LookedAt <= WatchTime.GapMax ? observed : default;
        }
    }

    /// <summary>Notes a refused eviction. Orleans asks again after each probe, so only a new reason is told.</summary>
    public void Keep(Eviction eviction, EvictionCase facts, EvictionObstacle obstacle)
    {
        lock (_gate)
        {
            if (!_suspects.TryGetValue(eviction.Silo, out var suspect))
            {
                _suspects[eviction.Silo] = suspect = new Suspect();
                health?.Add(this);
                using var detached = ExecutionContext.SuppressFlow();
                Task.Run(() => WatchAsync(eviction.Silo, suspect)).Ignore();
            }

            suspect.AskedAt = Witnesses.Now;
            if (obstacle == EvictionObstacle.Answers)
            {
                suspect.Observed = default;
            }

            if (suspect.Obstacles.Add(obstacle))
            {
                suspect.Warning = reports.Refused(eviction, facts, obstacle);
            }
        }
    }

    public Task<RegisterHealth> AskAsync(CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            var warnings = string.Join(' ', _suspects.Values.Select(static suspect => suspect.Warning));
            return Task.FromResult(
                new RegisterHealth(HasQuorum: true, []) { Evictions = warnings is "" ? null : warnings });
        }
    }

    public void Dispose() => _stop.Cancel();

    private async Task WatchAsync(SiloAddress silo, Suspect suspect)
    {
        do
        {
            var look = ShowsLifeAsync(silo, suspect);
            await ((Task)look).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            bool? showsLife = look.IsCompletedSuccessfully ? await look : null;
            lock (_gate)
            {
                suspect.Observed = showsLife is { } lives
                    ? suspect.Observed.After(Witnesses.Now, lives)
                    : suspect.Observed.AfterFailure();
            }

            await Task.Delay(Interval, _stop.Token);
        }
        while (!TryForget(silo, suspect));
    }

    private bool TryForget(SiloAddress silo, Suspect suspect)
    {
        lock (_gate)
        {
            if (membership.CurrentSnapshot.GetSiloStatus(silo) != SiloStatus.Dead
                && Witnesses.Now - suspect.AskedAt < ForgetAfter + (2 * settings.Orleans.MaxProbeTimeout))
            {
                return false;
            }

            _suspects.Remove(silo);
            if (_suspects.Count == 0)
            {
                health?.Remove(this);
            }

            return true;
        }
    }

    private async Task<bool> ShowsLifeAsync(SiloAddress silo, Suspect suspect)
    {
        await table.CallRollAsync(_stop.Token);
        var survey = nodes is null ? SlotSurvey.Empty : await nodes.TakeAsync(silo, _stop.Token);
        var before = suspect.Heartbeat;
        suspect.Heartbeat = (await table.ReadRowAsync(silo, _stop.Token)).TryGet(silo)?.Item1.IAmAliveTime;
        return suspect.Heartbeat != before || survey.HasAnswerOf(silo.ToParsableString());
    }

    private sealed class Suspect
    {
        public HashSet<EvictionObstacle> Obstacles { get; } = [];

        public TimeSpan AskedAt { get; set; }

        public WatchTime Observed { get; set; }

        public DateTime? Heartbeat { get; set; }

        public string? Warning { get; set; }
    }
}
