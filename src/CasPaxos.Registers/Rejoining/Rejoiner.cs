using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;
using CasPaxos.Rejoining;

namespace CasPaxos.Registers.Rejoining;

/// <summary>
/// Brings a replica back whose database was promoted or restored (rules R1 to R6). Several processes may do so at once,
/// and each may stop at any moment. <see cref="RunAsync"/> and <see cref="RepairAsync"/> may run beside each other.
/// </summary>
/// <param name="registers">The cluster.</param>
/// <param name="open">Returns the members of a configuration, by their slots.</param>
/// <param name="find">Returns the store at an address; null if this process has no credentials for it.</param>
internal sealed class Rejoiner(
    RegisterClient registers,
    Func<Configuration, IReadOnlyList<OpenedSlot?>> open,
    Func<string, NewMember?> find) : IDisposable
{
    /// <summary>How often both methods should be called.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>Names the rejoin in the history.</summary>
    private const string Name = "rejoin";

    private const string Repaired = "rejoined replicas are up to date";

    /// <summary>The silos answer one question at a time, so an operator's command needs a gap between ours.</summary>
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan StepMax = TimeSpan.FromMinutes(2);

    private readonly Dictionary<ISlotStore, IRejoinTables> _tables = [];
    private (ClusterException Reason, long At)? _refusal;
    private long _repairedEpoch;

    /// <summary>The most rows that a store lists at a time.</summary>
    public int PageSize { get; init; } = 2000;

    /// <summary>Gets the slot and the epoch of each fence.</summary>
    public Action<int, long>? OnFenced { get; init; }

    /// <summary>Gets the slot that votes again, and the number of its rows that were changed.</summary>
    public Action<int, long>? OnRejoined { get; init; }

    /// <summary>Names a silo that may be unable to object to a rejoin; null if there is none.</summary>
    public Func<string?> FindOlderSilo { get; init; } = static () => null;

    private MembershipChanges Changes => new(registers, new());

    private TimeProvider Time => registers.Time;

    /// <summary>Examines all databases, and brings back one that needs it.</summary>
    /// <exception cref="ClusterException">A replica cannot rejoin now. The message says why.</exception>
    /// <exception cref="RegisterException">Too few slots answer.</exception>
    public async Task RunAsync(CancellationToken stop)
    {
        var databases = OpenDatabases();
        var found = await Task.WhenAll(databases.Select(database => ExamineAsync(database.Tables, stop)));
        foreach (var ((slot, tables), (candidate, problem)) in databases.Zip(found))
        {
            if ((candidate is null && problem is null) || !await IsAllowedAsync(stop))
            {
                continue;
            }

            try
            {
                await RejoinAsync(slot, tables, candidate ?? throw problem!, stop);
            }
            catch (Exception failure) when (failure is ClusterException or AcceptorUnavailableException)
            {
                throw new ClusterException($"Replica {slot} cannot rejoin yet: {failure.Message}", true, failure);
            }
        }
    }

    /// <summary>Gives rejoined replicas the writes that they have missed during their rejoin (rule R6).</summary>
    /// <exception cref="RegisterException">Too few slots answer.</exception>
    /// <exception cref="AcceptorUnavailableException">Too few slots list their rows.</exception>
    public async Task RepairAsync(CancellationToken stop)
    {
        if (registers.Configuration.Epoch == Math.Max(1, _repairedEpoch))
        {
            return;
        }

        var record = await Changes.ReadAsync(stop);
        var current = record.Configuration;
        if (!NeedsRepair(record))
        {
            _repairedEpoch = current.Epoch;
        }
        else if (!current.IsJoint && (await registers.Configurations.ExchangeAsync(stop)).Answered == current.All)
        {
            await Task.Delay(Interval, Time, stop); // Meanwhile, all silos notice that the replica answers again.
            var report = new VerificationReport();
            await new Verifier(registers, new Pace(Time), repair: true).RunAsync(report, stop).CountAsync(stop);
            await Changes.WriteAsync(
                now => report.Complete && now.Configuration.Epoch == current.Epoch && NeedsRepair(now)
                    ? now.After(now, new(current.Epoch, Time.GetUtcNow(), Name, Repaired))
                    : now,
                stop);
        }
    }

    public void Dispose() => OpenedCluster.Close(_tables.Values);

    /// <summary>True if an epoch, by default the present one, has begun with the fence of a slot.</summary>
    public static bool IsFenceOf(ConfigurationRecord record, int slot, long? epoch = null) =>
        record.History.Any(one => one.Epoch == (epoch ?? record.Configuration.Epoch) && one.What == Begun(slot));

    private static string Begun(int slot) => $"replica {slot} rejoins, because its database was promoted or restored";

    private static bool NeedsRepair(ConfigurationRecord record) =>
        record.History.LastOrDefault(static one => one.By == Name) is { What: not Repaired };

    private static async Task<(RejoinCandidate? Found, ClusterException? Problem)> ExamineAsync(
        IRejoinTables tables, CancellationToken stop)
    {
        try
        {
            return (await tables.ExamineAsync(stop), null);
        }
        catch (AcceptorUnavailableException failure)
        {
            return (null, failure.InnerException as ClusterException); // The health check reports one that is down.
        }
    }

    private List<(int Slot, IRejoinTables Tables)> OpenDatabases()
    {
        var stores = open(registers.Configuration).Select(static slot => slot?.Store).ToList();
        foreach (var left in _tables.Keys.Except(stores).ToList())
        {
            _tables.Remove(left!, out var tables);
            tables!.Dispose();
        }

        List<(int, IRejoinTables)> databases = [];
        foreach (var (slot, store) in stores.Index())
        {
            if (store is IRejoinableStore { CanRejoin: true } database)
            {
                databases.Add((slot, _tables[store] = _tables.GetValueOrDefault(store) ?? database.OpenForRejoin()));
            }
        }

        return databases;
    }

    private async Task<bool> IsAllowedAsync(CancellationToken stop) =>
        (await HealingRecord.ReadAsync(registers, stop)).AllowsRejoin(Time.GetUtcNow());

    private async Task RejoinAsync(int slot, IRejoinTables tables, RejoinCandidate found, CancellationToken stop)
    {
        var record = await Changes.ReadAsync(stop);
        if (RejoinRules.FindObstacle(record, slot, found) is { } obstacle)
        {
            throw new ClusterException(obstacle);
        }

        var current = record.Configuration;
        var claim = RejoinRules.ClaimOf(found, Surroundings.NewGuid());
        if (claim != found.Claim || current.Incarnations[slot] != claim.Incarnation)
        {
            await ProveAsync(current, slot, tables, found, stop);
            await (claim == found.Claim ? Task.CompletedTask : tables.ClaimAsync(found.Incarnation, claim, stop));
            current = await FenceAsync(current, slot, claim, stop);
        }

        var reconciler = await ReconcileAsync(current, slot, tables, claim, stop);
        await tables.FinishAsync(claim, current, reconciler.Floors, stop);
        OnRejoined?.Invoke(slot, reconciler.Changed);
    }

    private async Task ProveAsync(
        Configuration current, int slot, IRejoinTables tables, RejoinCandidate found, CancellationToken stop)
    {
        if (FindOlderSilo() is { } silo)
        {
            throw new ClusterException(
                $"silo {silo} is not known to run release 0.9 or later, so it may still use the replica. Upgrade it, " +
                "or run 'caspaxos cluster refill'.");
        }

        var proof = new RejoinProof(current, open(current), slot);
        await proof.CheckOthersAsync(tables, stop);
        if (_refusal is { } last && Time.GetElapsedTime(last.At) < AskAgainAfter)
        {
            throw new ClusterException(last.Reason.Message);
        }

        try
        {
            await proof.AskSilosAsync(registers, found, find, stop);
        }
        catch (ClusterException reason)
        {
            _refusal = (reason, Time.GetTimestamp());
            throw;
        }

        // The silos have had some seconds to answer.
        var again = await tables.ExamineAsync(stop);
        if ((again?.Incarnation, again?.Start, again?.Revision) != (found.Incarnation, found.Start, found.Revision))
        {
            throw new ClusterException(
                "its database is still changing. Let the load of its dump end, or stop its replication.");
        }

        await proof.CheckOthersAsync(tables, stop);
        await RequireAllowedAsync(stop);
    }

    /// <summary>Gives the slot the claim's incarnation, unless the members have changed (rule R3).</summary>
    private async Task<Configuration> FenceAsync(
        Configuration proved, int slot, RejoinClaim claim, CancellationToken stop)
    {
        var written = await Changes.Commands.RecordAsync(
            record => record.Configuration.Epoch == proved.Epoch
                ? new(record.Configuration.Reincarnate(slot, claim.Incarnation))
                : throw new ClusterException("the members have changed meanwhile."),
            Name,
            Begun(slot),
            stop);
        OnFenced?.Invoke(slot, written.Configuration.Epoch);
        return written.Configuration;
    }

    private async Task<Reconciler> ReconcileAsync(
        Configuration fence, int slot, IRejoinTables tables, RejoinClaim claim, CancellationToken stop)
    {
        var slots = open(fence);
        var sources = RejoinRules.SourcesOf(fence, slot).ToList().ConvertAll(other => slots[other]!.Acceptor);
        await Task.WhenAll(sources.Select(source => source.ConfigureAsync(fence, stop)));
        var reconciler = new Reconciler(tables, claim, fence, sources);
        while (true)
        {
            var began = Time.GetTimestamp();
            using var limit = RunningTime.Limit(StepMax, stop);
            if (!await reconciler.StepAsync(PageSize, limit.Token))
            {
                return reconciler;
            }

            // Every call of a user needs the other replicas now, so they list for at most half of the time.
            await Task.Delay(Time.GetElapsedTime(began), Time, stop);
            await RequireAllowedAsync(stop);
        }
    }

    private async Task RequireAllowedAsync(CancellationToken stop)
    {
        if (!await IsAllowedAsync(stop))
        {
            throw new ClusterException("self-healing was turned off or paused.");
        }
    }
}
