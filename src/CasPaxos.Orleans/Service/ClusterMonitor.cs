using System.Diagnostics;
using CasPaxos.Orleans.Acceptors;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Backups;
using CasPaxos.Orleans.Clocks;
using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Overviews;
using CasPaxos.Partitions;
using CasPaxos.Registers;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Orleans.Service;

/// <summary>What one silo sees. Silos send it to each other as JSON.</summary>
internal sealed record SiloReport(
    SlotCheck[] Slots,
    OperationCounts Counts,
    SiloSetup? Setup = null,
    EvictionNote[]? Evictions = null,
    QueryView[]? Queries = null);

/// <summary>How a silo has found a slot. The store is null if it did not answer.</summary>
internal sealed record SlotCheck(Way Way, string? Problem, AcceptorDescription? Store);

/// <summary>
/// Asks all silos what they see. It works only while somebody looks, and all who look share its answers. It needs no
/// quorum, because it matters most when there is none.
/// </summary>
internal sealed class ClusterMonitor(
    SiloRegisters registers,
    StoreProbes probes,
    ServiceReporter reporter,
    SiloVersions versions,
    ClientKeys keys,
    BackupWatch backups,
    ContinuousWatch continuous,
    ClockWatch clocks,
    SetupReporter setup,
    OwnHealth ownHealth,
    Direct.JobRunner jobs,
    IClusterMembershipService membership,
    ILocalSiloDetails self,
    EvictionHistory? evictions = null)
{
    // For admins, the lag of a small cluster is measured anew. Otherwise it is that of the background verification.
    private const int SmallRows = 5000;
    private const int SmallBytes = 8 * 1024 * 1024;

    private const int EventsShown = 10;

    private static readonly TimeSpan SlotTimeout = TimeSpan.FromMilliseconds(600);
    private static readonly TimeSpan SiloTimeout = TimeSpan.FromMilliseconds(850);
    private static readonly TimeSpan ShareTime = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan LagInterval = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly LoadHistory _load = new();
    private readonly Dictionary<bool, TimeSpan> _lagDue = [];
    private Task<Overview>? _overview;
    private TimeSpan _overviewDue;
    private volatile VerificationReport? _lag;

    /// <summary>Returns the cluster, as far as a caller may see it.</summary>
    public async Task<Overview> ReadAsync(Caller caller, CancellationToken cancellationToken)
    {
        Task<Overview> shared;
        lock (_gate)
        {
            if (_overview is null || (_overview.IsCompleted && _clock.Elapsed >= _overviewDue))
            {
                (_overview, _overviewDue) = (Detached.Run(TakeAsync), _clock.Elapsed + ShareTime);
            }

            shared = _overview;
        }

        var all = await shared.WaitAsync(cancellationToken);
        var teams = all.Teams?.Count ?? 1; // A measurement reads the registers of all.
        var (rows, bytes) =
            (teams * all.Slots.Max(static slot => slot.Rows), teams * all.Slots.Max(static slot => slot.Bytes));
        var isSmall = rows is null ? bytes <= SmallBytes : rows <= SmallRows;
        var measures = isSmall && all.IsHealthy && caller.May(AccessRights.Admin);
        OperationSender.Forget(Detached.Start(() => UpdateLagAsync(measures)));
        return (caller.May(AccessRights.Admin) ? all : all.WithoutPlaces()) with
        {
            Busiest = [.. all.Busiest.Where(register => keys.MayShow(caller, register.Key))],
        };
    }

    /// <summary>Returns what this silo sees.</summary>
    public async Task<SiloReport> ReportAsync()
    {
        var (configuration, counts) = (registers.Configuration, registers.Client.Counter.Read());
        int[] slots = [.. configuration.All];
        var degradations = ownHealth.ListAsync(SlotTimeout);
        var checks = await Task.WhenAll(slots.Select(slot => CheckAsync(configuration, slot)));
        var queries = jobs.Describe().Where(static job => job.Lag is not null)
            .Select(static job => new QueryView(job.Name, job.Lag!.Value.TotalSeconds, job.FailedKeys, job.IsFailing));
        var described = setup.Describe() with { Degradations = await degradations };
        return new(checks, counts, described, evictions?.Latest, [.. queries]);
    }

    private async Task<SlotCheck> CheckAsync(Configuration configuration, int slot)
    {
        var began = _clock.Elapsed;
        var calls = Enumerable.Range(0, registers.Stripes)
            .Select(stripe => registers.FindAcceptor(configuration, slot, stripe).DescribeAsync(default)).ToList();
        var found = await Task.WhenAll(calls.Select(static call => TryAsync(call, SlotTimeout)));
        var problem = calls.Zip(found, static (call, store) => store is not null ? store.Problem
            : call.Exception?.InnerException?.Message ?? $"It did not answer within {SlotTimeout.TotalSeconds} s.")
            .OfType<string>().FirstOrDefault();
        var isHere = Array.Exists(found, store => store?.Silo == $"{self.SiloAddress}");
        var way = new Way(slot, problem is null ? (_clock.Elapsed - began).TotalMilliseconds : null, isHere)
        {
            TripMilliseconds = registers.Client.Configurations.Stripes
                .Select(stripe => stripe.Find(configuration, slot)?.Health.Trip.TotalMilliseconds)
                .Where(static trip => trip > 0).Min(),
        };
        return new(way, problem, found[0]);
    }

    private async Task<Overview> TakeAsync()
    {
        var (configuration, second) = (registers.Configuration, _clock.Elapsed.TotalSeconds);
        var record = TryAsync(new MembershipChanges(registers.Client, new()).ReadAsync(default), SiloTimeout);
        var healing = TryAsync(HealingRecord.ReadAsync(registers.Client, default), SiloTimeout);
        var silos = await Task.WhenAll(membership.CurrentSnapshot.Members.Values
            .Where(member => member.Status != SiloStatus.Dead && versions.HasService(member.SiloAddress))
            .OrderBy(static member => member.Name, StringComparer.Ordinal)
            .Select(async member => (Member: member, Report: member.SiloAddress.Equals(self.SiloAddress)
                ? await ReportAsync()
                : await TryAsync(probes.ReportAsync(member.SiloAddress), SiloTimeout))));
        _load.Add(second, silos.Where(static silo => silo.Report is not null)
            .ToDictionary(static silo => $"{silo.Member.SiloAddress}", static silo => silo.Report!.Counts));

        var checks = silos.SelectMany(static silo => silo.Report?.Slots ?? []).ToLookup(static check => check.Way.Slot);
        var slots = ClusterMembers.MembersOf(configuration)
            .Select(member => Describe(member, configuration.Incarnations[member.Slot], checks[member.Slot])).ToList();
        var health = slots.ConvertAll(
            static slot => new SlotHealth(slot.Slot, slot.Problem is null, null) { Store = slot.Store });
        var serving = SlotSet.Of(health.Where(static slot => slot.Reachable).Select(static slot => slot.Slot));

        // A slot that one silo cannot use is no reserve for that silo.
        var obstacle = StopRule.FindObstacle(
            health.Select(slot => slot with
            {
                Reachable = slot.Reachable && checks[slot.Slot].All(static check => check.Problem is null),
                Warning = checks[slot.Slot].Select(static one => one.Store?.Warning).OfType<string>().FirstOrDefault(),
            }),
            configuration);
        var spares = await healing;
        return new Overview(
            configuration.Epoch,
            configuration.Views.All(view => view.IsReadQuorum(serving)),
            [.. silos.Select(silo => Describe(silo.Member, silo.Report, spares))],
            slots,
            _load.Samples,
            _load.Busiest,
            await record is { } read ? ClusterMembers.Of(read).Change : null,
            _lag?.Ended)
        {
            MayStop = obstacle is null,
            StopObstacle = obstacle,
            Teams = TeamHealth.Of(TeamStatusInfo.Of(configuration), health, configuration),
            Backup = backups.Health,
            ContinuousBackup = continuous.Health,
            ClockWarning = clocks.Health?.Warning,
            Healing = slots.Any(static slot => HealingSurvey.IsNode(slot.Address))
                ? (await healing)?.Describe(clocks.Time.GetUtcNow())
                : null,
            Heals = (await healing)?.IsActive(clocks.Time.GetUtcNow()),
            Evictions = [.. silos.SelectMany(static silo => silo.Report?.Evictions ?? [])
                .OrderByDescending(static note => note.At).Take(EventsShown)],
            History = (await record)?.History.Reverse().Take(EventsShown).ToList(),
        };
    }

    private SiloView Describe(
        global::Orleans.Runtime.ClusterMember silo, SiloReport? report, HealingRecord? healing) => new(
        silo.Name,
        report is null && silo.Status == SiloStatus.Active ? "no answer" : $"{silo.Status}".ToLowerInvariant(),
        versions.Find(silo.SiloAddress),
        report?.Slots.Select(static check => check.Way).ToList())
    {
        Role = FindRole(report, healing),
        Setup = report?.Setup,
        Queries = report?.Queries is [_, ..] queries ? queries : null,
    };

    /// <summary>Says what the store of a silo is used for; null if that is not known.</summary>
    private string? FindRole(SiloReport? report, HealingRecord? healing) => report?.Setup switch
    {
        null => null,
        { Node: null } => "no store",
        { Node: var node } when registers.Configuration.Members.Any(member => member.Address == node)
            || report.Slots.Any(static check => check is { Way.HasAcceptor: true, Store.Store: not null }) => "member",
        _ when healing is null => null,
        { Node: var node } when healing.Draining.Contains(node) => "drained",
        { Node: var node, CanBeSpare: true } when healing.Spares.Contains(node) => "spare",
        _ => "no member",
    };

    private SlotView Describe(
        Registers.Membership.ClusterMember member, Guid incarnation, IEnumerable<SlotCheck> checks)
    {
        var best = checks.MinBy(static check => (check.Problem is not null, check.Store is null));
        var (store, lag) = (best?.Store, _lag?.Slots.Find(slot => slot.Incarnation == incarnation && slot.Complete));

        // The size in an old verification would look like lost data.
        var verifiedBytes = best is { Problem: null } ? lag?.Bytes : null;
        return new SlotView(
            member.Slot,
            member.State,
            member.Address,
            best is null ? "No silo has checked it yet." : best.Problem,
            store?.Epoch,
            store?.RowsEstimate ?? lag?.Rows,
            lag?.Behind,
            store?.Store is { } files ? files.FileBytes + files.LogBytes : verifiedBytes)
        {
            Store = store?.Store,
        };
    }

    private async Task UpdateLagAsync(bool measures)
    {
        lock (_gate)
        {
            if (_clock.Elapsed < _lagDue.GetValueOrDefault(measures))
            {
                return;
            }

            _lagDue[measures] = _clock.Elapsed + LagInterval;
        }

        var found = measures
            ? (await reporter.SurveyAsync(default)).Verification
            : (await VerificationRecord.ReadAsync(registers.Client, default)).Last;
        _lag = found is null || EndOf(found) < EndOf(_lag) ? _lag : found;

        // A result from a clock that was ahead would otherwise stay the latest.
        DateTimeOffset? EndOf(VerificationReport? report) =>
            ClockHealth.IsInFuture(report?.Ended, clocks.Time.GetUtcNow()) ? DateTimeOffset.MinValue : report?.Ended;
    }

    private static async Task<T?> TryAsync<T>(Task<T> call, TimeSpan timeout)
    {
        await ((Task)call).WaitAsync(timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        OperationSender.Forget(call);
        return call.IsCompletedSuccessfully ? await call : default;
    }
}
