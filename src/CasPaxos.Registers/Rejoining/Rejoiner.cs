using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;
using CasPaxos.Rejoining;

namespace CasPaxos.Registers.Rejoining;

/// <summary>
/// Brings a replica back whose database was promoted or restored (rules R1 to R8). Several processes may do so at once,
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

    /// <summary>Registers in a second. The replica votes meanwhile, so the repair need not hurry.</summary>
    private const int RepairRate = 5000;

    /// <summary>The silos answer one question at a time, so an operator's command needs a gap between ours.</summary>
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan StepMax = TimeSpan.FromMinutes(2);

    private readonly Dictionary<ISlotStore, IRejoinTables> _tables = [];
    private (ClusterException Reason, long At)? _refusal;
    private long _repairedEpoch;

    /// <summary>The most rows that a store lists at a time. Users wait behind a page.</summary>
    public int PageSize { get; init; } = 500;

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
        List<Spent> spent = [.. from one in databases.Zip(found)
                                where one.Second.Found is not null
                                select new Spent(one.First.Slot, one.First.Tables, one.Second.Found!)];
        if (spent is [var a, var b]
            && (await TryRegainQuorumAsync(a, b, stop) || await TryRegainQuorumAsync(b, a, stop)))
        {
            return;
        }

        foreach (var ((slot, tables), (candidate, problem)) in databases.Zip(found))
        {
            if ((candidate is not null || problem is not null) && await IsAllowedAsync(registers, stop))
            {
                await ExplainAsync(slot, () => RejoinAsync(new(slot, tables, candidate ?? throw problem!), stop));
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
            var verifier = new Verifier(registers, new Pace(Time, RepairRate), repair: true);
            await verifier.RunAsync(report, stop).CountAsync(stop);
            await Changes.WriteAsync(
                now => report.Complete && now.Configuration.Epoch == current.Epoch && NeedsRepair(now)
                    ? now.After(now, new(current.Epoch, Time.GetUtcNow(), Name, Repaired))
                    : now,
                stop);
        }
    }

    public void Dispose() => OpenedCluster.Close(_tables.Values);

    private static async Task ExplainAsync(int slot, Func<Task> rejoinAsync)
    {
        try
        {
            await rejoinAsync();
        }
        catch (Exception failure) when (failure is ClusterException or AcceptorUnavailableException)
        {
            throw new ClusterException($"Replica {slot} cannot rejoin yet: {failure.Message}", true, failure);
        }
    }

    private static Task ClaimAsync(Spent database, RejoinClaim claim, CancellationToken stop) =>
        claim == database.Found.Claim
            ? Task.CompletedTask
            : database.Tables.ClaimAsync(database.Found.Incarnation, claim, stop);

    private static bool NeedsRepair(ConfigurationRecord record) =>
        record.History.LastOrDefault(static one => one.By == Name) is { Fenced.Count: > 0 };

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
            if (store is IRejoinableStore database)
            {
                databases.Add((slot, _tables[store] = _tables.GetValueOrDefault(store) ?? database.OpenForRejoin()));
            }
        }

        return databases;
    }

    private async Task<bool> IsAllowedAsync(RegisterClient quorum, CancellationToken stop) =>
        (await HealingRecord.ReadAsync(quorum, stop)).AllowsRejoin(Time.GetUtcNow());

    private async Task RejoinAsync(Spent database, CancellationToken stop)
    {
        var (slot, tables, found) = database;
        var record = await Changes.ReadAsync(stop);
        if (RejoinRules.FindObstacle(record, slot, found) is { } obstacle)
        {
            throw new ClusterException(obstacle);
        }

        var current = record.Configuration;
        var claim = RejoinRules.ClaimOf(found, Surroundings.NewGuid());
        if (claim != found.Claim || current.Incarnations[slot] != claim.Incarnation)
        {
            await ProveAsync(registers, current, database, RejoinRules.SourcesOf(current, slot), stop);
            await ClaimAsync(database, claim, stop);
            current = await FenceAsync(registers, current, [(slot, claim.Incarnation)], stop);
        }

        var reconciler = await ReconcileAsync(current, slot, tables, claim, stop);
        await tables.FinishAsync(claim, current, reconciler.Floors, stop);
        OnRejoined?.Invoke(slot, reconciler.Changed);
    }

    /// <summary>Lets the second database vote, if it was promoted during the rejoin of the first (rule R7).</summary>
    private async Task<bool> TryRegainQuorumAsync(Spent first, Spent second, CancellationToken stop)
    {
        await registers.Configurations.ExchangeAsync(stop); // Without a quorum, the register cannot be read.
        var current = registers.Configuration;
        if (SecondPromotion.MayVote(current, second.Slot, second.Found))
        {
            await ExplainAsync(second.Slot, () => VoteAsync(second, second.Found.Claim!, current, stop));
            return true;
        }

        var promotion = new SecondPromotion(current, first.Slot, first.Found, second.Slot, second.Found);
        if (promotion.IsSafe)
        {
            await ExplainAsync(second.Slot, () => RejoinSecondAsync(promotion, first, second, stop));
        }

        return promotion.IsSafe;
    }

    private async Task RejoinSecondAsync(SecondPromotion promotion, Spent first, Spent second, CancellationToken stop)
    {
        var current = promotion.Current;
        await CheckAsync(current, second, promotion.Intact, stop);

        // The other checks need a quorum. This claim changes no row, and at worst makes the first rejoin begin again.
        var renewed = promotion.ClaimOfFirst(Surroundings.NewGuid());
        await ClaimAsync(first, renewed, stop);

        var quorum = new StandIn(promotion, second.Tables).Join(registers, open);
        registers.Configurations.Use((await new MembershipChanges(quorum, new()).ReadAsync(stop)).Configuration);
        if (registers.Configuration.Epoch != current.Epoch)
        {
            return; // An earlier run has written the fence, or the first rejoin has begun again elsewhere.
        }

        await RequireAllowedAsync(quorum, stop);
        await ProveAsync(quorum, current, second, promotion.Intact, stop);
        var claim = promotion.ClaimOfSecond(Surroundings.NewGuid());
        await ClaimAsync(second, claim, stop);
        var fence = await FenceAsync(
            quorum, current, [(first.Slot, renewed.Incarnation), (second.Slot, claim.Incarnation)], stop);
        await VoteAsync(second, claim, fence, stop);
    }

    private async Task VoteAsync(Spent second, RejoinClaim claim, Configuration fence, CancellationToken stop)
    {
        await second.Tables.FinishAsync(claim, fence, fence.Floors, stop);
        OnRejoined?.Invoke(second.Slot, 0);
    }

    /// <summary>Makes those checks of rule R1 that need no quorum.</summary>
    private async Task<RejoinProof> CheckAsync(
        Configuration current, Spent database, SlotSet others, CancellationToken stop)
    {
        if (FindOlderSilo() is { } silo)
        {
            throw new ClusterException(
                $"silo {silo} is not known to run release 0.9 or later, so it may still use the replica. Upgrade it, " +
                "or run 'caspaxos cluster refill'.");
        }

        var proof = new RejoinProof(current, open(current), database.Slot);
        await proof.CheckOthersAsync(others, database.Tables, stop);
        if (_refusal is { } last && Time.GetElapsedTime(last.At) < AskAgainAfter)
        {
            throw new ClusterException(last.Reason.Message);
        }

        return proof;
    }

    private async Task ProveAsync(
        RegisterClient quorum, Configuration current, Spent database, SlotSet others, CancellationToken stop)
    {
        var (_, tables, found) = database;
        var proof = await CheckAsync(current, database, others, stop);
        try
        {
            await proof.AskSilosAsync(quorum, found, find, stop);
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

        await proof.CheckOthersAsync(others, tables, stop);
        await RequireAllowedAsync(quorum, stop);
    }

    /// <summary>Gives slots the incarnations of their claims, unless the members have changed (rule R3).</summary>
    private async Task<Configuration> FenceAsync(
        RegisterClient quorum, Configuration proved, List<(int Slot, Guid Incarnation)> claims, CancellationToken stop)
    {
        var fence = proved.Reincarnate(claims);
        var what = claims is [var only]
            ? $"replica {only.Slot} rejoins, because its database was promoted or restored"
            : $"replica {claims[1].Slot} rejoins, because it was promoted while replica {claims[0].Slot} was rejoining";
        var begun = new ConfigurationEvent(fence.Epoch, Time.GetUtcNow(), Name, what)
        {
            Fenced = SlotSet.Of(claims.Select(static one => one.Slot)),
        };
        await new MembershipChanges(quorum, new()).WriteAsync(
            record => record.Configuration.Epoch == proved.Epoch
                ? new ConfigurationRecord(fence).After(record, begun)
                : throw new ClusterException("the members have changed meanwhile."),
            stop);
        registers.Configurations.Use(fence);
        OnFenced?.Invoke(claims[^1].Slot, fence.Epoch);
        return fence;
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
            var rest = Task.Delay(Time.GetElapsedTime(began), Time, stop);
            await Task.WhenAll(rest, RequireAllowedAsync(registers, stop));
        }
    }

    private async Task RequireAllowedAsync(RegisterClient quorum, CancellationToken stop)
    {
        if (!await IsAllowedAsync(quorum, stop))
        {
            throw new ClusterException("self-healing was turned off or paused.");
        }
    }

    private sealed record Spent(int Slot, IRejoinTables Tables, RejoinCandidate Found);
}
