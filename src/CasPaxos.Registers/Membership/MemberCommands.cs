using CasPaxos.Healing;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Slots;
using CasPaxos.Weighing;

namespace CasPaxos.Registers.Membership;

/// <summary>What an operator asks for, the checks before it, and its entry in the history.</summary>
internal sealed class MemberCommands(MembershipChanges changes, RegisterClient registers, MembershipOptions options)
{
    /// <summary>The text of the event that records an abort.</summary>
    public const string TakenBack = "taken back";

    private const int NoteMax = 200;

    /// <summary>Otherwise self-healing would begin again at once what an operator has just taken back.</summary>
    private static readonly TimeSpan PauseAfterAbort = TimeSpan.FromHours(1);

    /// <summary>Checks a change, and begins it, unless it is under way or is the replacement just made.</summary>
    /// <param name="change">The change.</param>
    /// <param name="joining">The store of the new member; null for none.</param>
    /// <param name="onlyCheck">True to write nothing.</param>
    /// <param name="cancellationToken">Stops waiting. The change may still begin.</param>
    /// <returns>The value of the configuration register when the change has begun.</returns>
    /// <exception cref="MemberRefusedException">
    /// The new store cannot join, or slots that are to stay do not answer.
    /// </exception>
    /// <inheritdoc cref="MembershipChanges.WriteAsync" path="/exception"/>
    public async Task<ConfigurationRecord> BeginAsync(
        MemberChange change, NewMember? joining, bool onlyCheck, CancellationToken cancellationToken)
    {
        if (change.RegistersPerSecond < 1)
        {
            throw new ArgumentException($"The rate is {change.RegistersPerSecond}, but must be 1 or more.");
        }

        try
        {
            var now = await changes.ReadAsync(cancellationToken);
            if (IsUnderWay(now, change, joining?.Address) || IsReplaced(now, change, joining?.Address))
            {
                return await SetRateAsync(now, onlyCheck ? null : change.RegistersPerSecond, cancellationToken);
            }

            CheckEpoch(now, change.IfEpoch ?? now.Configuration.Epoch);
            Member? member = joining is null
                ? null
                : await joining.CheckAsync(now.Configuration, change.Removed, cancellationToken);
            var progress = new ChangeProgress(Surroundings.NewGuid(), Shorten(change.By))
            {
                RegistersPerSecond = change.RegistersPerSecond,
            };
            var planned = change.Weights is null && change.Team == 0
                ? now.Begin(progress, member, change.Removed, change.PrepareQuorum, change.AcceptQuorum)
                : new(WeightChange.Plan(now.Configuration, change), progress);
            CheckTeam(planned.Configuration, member, change);
            if (joining is not null)
            {
                await joining.CheckServerAsync(planned.Configuration, member!.Value, cancellationToken);
                await new RoomCheck(registers, options).AdmitAsync(joining, planned.Configuration, cancellationToken);
            }

            CheckStaysChangeable(planned.Configuration.Changing);
            await CheckMembersAsync(planned.Configuration.Changing, change.AllowDegraded, cancellationToken);
            await new WeightChange(registers, options)
                .CheckAsync(now.Configuration, planned.Configuration, change, cancellationToken);
            var silos = new SiloCheck(registers, options);
            await silos.AskDirectlyAsync(joining, cancellationToken);
            var lister = await CheckListingAsync(planned.Configuration.Changing.Halves[0], cancellationToken);
            planned = planned with { Change = progress with { Total = await CountAsync(lister, cancellationToken) } };
            await silos.AdmitAsync(planned.Configuration, joining, member, onlyCheck, cancellationToken);
            return onlyCheck ? planned : await WriteBegunAsync(planned, change, joining?.Address, cancellationToken);
        }
        catch (ClusterException refused)
        {
            throw new MemberRefusedException(refused.Message, refused.MayPass, refused);
        }
        catch (AcceptorUnavailableException failure)
        {
            throw new MemberRefusedException(failure.Message, mayPass: true, failure);
        }
    }

    /// <summary>
    /// Records the rate of a change under way, so that all who work on it keep to it, silos too. So do the further
    /// hand-overs of the same growing or draining.
    /// </summary>
    /// <param name="seen">Has the change. If that has ended since, no rate is set, and this is returned.</param>
    /// <param name="rate">The most registers in a second; null to leave it as it is.</param>
    /// <param name="cancellationToken">Stops waiting. The rate may still be recorded.</param>
    /// <inheritdoc cref="MembershipChanges.WriteAsync" path="/exception"/>
    public async Task<ConfigurationRecord> SetRateAsync(
        ConfigurationRecord seen, int? rate, CancellationToken cancellationToken)
    {
        if (rate is null || seen.Change is not { } change)
        {
            return seen;
        }

        if (seen.Configuration.IsHandingOver)
        {
            // This comes first, because at a higher rate the change may end at once, and a silo then begins the next.
            var wanted = seen with { Change = change with { RegistersPerSecond = rate } };
            await HealingRecord.ChangeAsync(registers, healing => healing.WithRateOf(wanted), cancellationToken);
        }

        if (change.RegistersPerSecond == rate)
        {
            return seen;
        }

        var written = await changes.WriteAsync(
            record => record.Change?.Id == change.Id
                ? record with { Change = record.Change with { RegistersPerSecond = rate } }
                : record,
            cancellationToken);
        return written.Change?.Id == change.Id ? written : seen;
    }

    /// <summary>Records the new address of a slot, after checking that its store is there.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="address">See <see cref="Member.Address"/>.</param>
    /// <param name="moved">The store at this address.</param>
    /// <param name="by">Who does it; null for this machine.</param>
    /// <param name="cancellationToken">Stops waiting. The address may still be recorded.</param>
    /// <exception cref="MemberRefusedException">The store cannot be reached, or is not that of the slot.</exception>
    /// <inheritdoc cref="MembershipChanges.WriteAsync" path="/exception"/>
    public async Task<ConfigurationRecord> ReaddressAsync(
        int slot, string address, NewMember moved, string? by, CancellationToken cancellationToken)
    {
        var now = await changes.ReadAsync(cancellationToken);
        _ = now.Configuration.Readdress(slot, address);
        await moved.CheckMovedAsync(slot, now.Configuration.Members[slot], cancellationToken);
        return await RecordAsync(
            record => new(record.Configuration.Readdress(slot, address)),
            by,
            $"replica {slot} moved to {address}",
            cancellationToken);
    }

    /// <summary>Takes the change under way back.</summary>
    /// <inheritdoc cref="MembershipChanges.WriteAsync" path="/exception"/>
    public async Task<ConfigurationRecord> AbortAsync(string? by, string? reason, CancellationToken cancellationToken)
    {
        if (await changes.ReadAsync(cancellationToken)
            is { Change.By: HealingPlanner.Name } or { Configuration.IsHandingOver: true })
        {
            await new HealingCommands(registers).PauseAtLeastAsync(PauseAfterAbort, by, cancellationToken);
        }

        return await changes.WriteAsync(
            record => Note(record, record.Abort(), by, TakenBack, reason), cancellationToken);
    }

    /// <summary>Takes a change back for the planner, if it is still under way. It pauses nothing.</summary>
    /// <inheritdoc cref="MembershipChanges.WriteAsync" path="/exception"/>
    public Task<ConfigurationRecord> GiveUpAsync(
        Guid change, string reason, CancellationToken cancellationToken, string by = HealingPlanner.Name) =>
        changes.WriteAsync(
            record => record.Change?.Id == change
                ? Note(record, record.Abort(), by, TakenBack, reason)
                : throw new InvalidOperationException("That change is no longer under way."),
            cancellationToken);

    /// <summary>Changes the configuration register, and adds an event to its history.</summary>
    /// <inheritdoc cref="MembershipChanges.WriteAsync" path="/exception"/>
    public Task<ConfigurationRecord> RecordAsync(
        Func<ConfigurationRecord, ConfigurationRecord> next,
        string? by,
        string what,
        CancellationToken cancellation,
        string? reason = null) =>
        changes.WriteAsync(record => Note(record, next(record), by, what, reason), cancellation);

    /// <summary>Says what the change under way does.</summary>
    public static string Describe(ConfigurationRecord record) =>
        Describe(record, static (slot, address) => $"replica {slot} ({address})");

    /// <summary>Returns the sentence with which the history records the beginning of the change under way.</summary>
    public static string Begun(ConfigurationRecord record) =>
        RestoreState.Begun(Describe(record, RestoreState.NameSlot));

    private static string Describe(ConfigurationRecord record, Func<int, string?, string> name)
    {
        if (record.Configuration is { IsHandingOver: true, Map: { } map })
        {
            var moving = map.Holders.Where(static holder => holder.IsMoving).ToList();
            return $"{moving.Count} partitions move from shard {ListOf(moving.Select(static one => one.Team))} " +
                $"to shard {ListOf(moving.Select(static one => one.Taker))}";
        }

        var (cluster, team) = (ClusterMembers.Of(record), record.Configuration.Changing);
        return string.Join(", ", cluster.Members.Where(member => member.State != MemberState.Member)
            .Select(member => $"{name(member.Slot, member.Address)} {member.State.ToString().ToLowerInvariant()}")
            .Concat(team.ListWeights() is not null ? [$"weights {WeightText.Of(team.Halves[^1])}"] : [])
            .Append($"prepare needs {team.PrepareQuorum}, accept {team.AcceptQuorum}"));

        static string ListOf(IEnumerable<int> teams) => string.Join(", ", teams.Distinct().Order());
    }

    private static bool IsUnderWay(ConfigurationRecord record, MemberChange change, string? added)
    {
        var cluster = ClusterMembers.Of(record);
        var (team, after) = (record.Configuration.Changing, record.Configuration.Changing.Halves[^1]);
        var meant = change.Weights is { } weights && weights.Count == after.Slots.Count
            ? Half.Of(after.Slots, weights, change.PrepareQuorum, change.AcceptQuorum)
            : team.Halves[0].ChangeTo(after.Slots, change.PrepareQuorum, change.AcceptQuorum);
        return cluster.Change is not null && !record.Configuration.IsHandingOver
            && (change.IfEpoch is null || change.IfEpoch == cluster.Epoch - 1)
            && cluster.Members.FirstOrDefault(member => member.State == MemberState.Leaves)?.Slot == change.Removed
            && cluster.Members.FirstOrDefault(member => member.State == MemberState.Joins)?.Address == added
            && (change.Weights is null || (change.Team, change.Weights.Count) == (team.Holder.Team, after.Slots.Count))
            && after == meant;
    }

    /// <summary>True if the latest change was this replacement. A silo may have made or finished it.</summary>
    private static bool IsReplaced(ConfigurationRecord record, MemberChange change, string? added) =>
        record is { Change: null, Configuration: var now }
        && (change.IfEpoch is null || change.IfEpoch == now.Epoch - 2)
        && (change.PrepareQuorum ?? now.PrepareQuorum, change.AcceptQuorum ?? now.AcceptQuorum)
            == (now.PrepareQuorum, now.AcceptQuorum)
        && now.Members.Any(member => member.Since == now.Epoch - 1 && member.Address == added)
        && added is not null && change.Removed is { } removed && !now.All.Contains(removed)
        && record.History.Any(one => one.Epoch == now.Epoch - 1 && RestoreState.Names(one, removed));

    private static void CheckEpoch(ConfigurationRecord record, long expected)
    {
        if (record.Change is { } other)
        {
            throw new InvalidOperationException(
                $"A change is under way, begun by {other.By}: {Describe(record)}. Finish or abort it first.");
        }

        if (record.Configuration.Epoch != expected)
        {
            throw new InvalidOperationException(
                $"The cluster is in epoch {record.Configuration.Epoch}, not {expected}: somebody has changed its " +
                "members. Look at them, and decide again.");
        }
    }

    private static void CheckTeam(Configuration planned, Member? added, MemberChange change)
    {
        if (planned.Map is not null && added is { Address: var address } && !HealingSurvey.IsNode(address))
        {
            throw new ClusterException(
                $"{address} is not a node. A cluster that has had several shards takes only nodes.");
        }

        if (planned.Changing is { Holder.Team: > 0 and var team } && added is null && change.Weights is null)
        {
            throw new ClusterException(
                $"Shard {team} keeps its {Team.Size} members. Use 'caspaxos cluster replace', or 'caspaxos cluster " +
                "drain' for all its nodes.");
        }
    }

    /// <summary>Checks that a further change is possible after this one.</summary>
    private void CheckStaysChangeable(Configuration planned)
    {
        var after = planned.Halves[^1];
        var listing = ClusterDecisions.FindListing(planned);
        if (!planned.Halves[0].IsScanQuorum(listing))
        {
            // A cluster on its way out of grain storage. No other one may lose its listings.
            listing = listing.Union(SlotSet.Of(planned.Halves[0].Slots.ToList().Where(
                slot => options.StoreOf(registers, planned, slot) is IListsForChanges { ListsForChanges: true })));
        }

        if (!after.IsScanQuorum(listing))
        {
            throw new ClusterException(
                $"The members could never be changed again: {NameListers(after, "")} must list their registers for " +
                $"that, but only {after.VotesOf(listing)} could. Replicas in grain storage cannot. Add a node or a " +
                "database first, or see docs/runbooks/leave-grain-storage.md.");
        }
    }

    private static string NameListers(Half half, string article) =>
        half.IsWeighted ? $"replicas with {half.ScanQuorum} votes" : $"{half.ScanQuorum} {article}replicas";

    private static string Shorten(string note) => note.Length <= NoteMax ? note : note[..NoteMax];

    private ConfigurationRecord Note(
        ConfigurationRecord before, ConfigurationRecord next, string? by, string what, string? reason = null) =>
        next.After(before, new ConfigurationEvent(
            next.Configuration.Epoch,
            registers.Time.GetUtcNow(),
            Shorten(by ?? Environment.MachineName),
            what,
            reason is null ? null : Shorten(reason)));

    private async Task<ConfigurationRecord> WriteBegunAsync(
        ConfigurationRecord planned, MemberChange change, string? added, CancellationToken cancellationToken)
    {
        // A roll call takes seconds, in which self-healing may have begun the same replacement.
        if (options.RollCall is not null && await changes.ReadAsync(cancellationToken) is var now
            && (IsUnderWay(now, change, added) || IsReplaced(now, change, added)))
        {
            return await SetRateAsync(now, change.RegistersPerSecond, cancellationToken);
        }

        return await changes.WriteAsync(
            record =>
            {
                CheckEpoch(record, planned.Configuration.Epoch - 1); // The checks were made for these members.
                return Note(record, planned, change.By, Begun(planned), change.Reason);
            },
            cancellationToken);
    }

    /// <summary>Checks that the members which are to stay answer, so that the change does not cost a quorum.</summary>
    /// <param name="planned">The joint configuration of the change.</param>
    /// <param name="allowMissing">True if a quorum of them is enough.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="ClusterException">Members that stay do not answer. The message names them.</exception>
    private async Task CheckMembersAsync(Configuration planned, bool allowMissing, CancellationToken cancellationToken)
    {
        var (answered, _) = await registers.Configurations.ExchangeAsync(cancellationToken);
        var staying = planned.Halves[0].Slots.Intersect(planned.Halves[^1].Slots);
        var joining = planned.Halves[^1].Slots.Except(staying);
        var missing = new List<int>();
        foreach (var slot in staying.Except(answered))
        {
            missing.Add(slot);
        }

        if (missing.Count > 0 && !(allowMissing && planned.IsReadQuorum(answered.Union(joining))))
        {
            throw new ClusterException(
                $"Replicas that are to stay do not answer: {string.Join(", ", missing)}. Bring them back first, or " +
                "replace them first. " + (allowMissing
                    ? "The others are no quorum before and after the change."
                    : "If a quorum of the replicas is enough, use --allow-degraded."),
                mayPass: true);
        }
    }

    /// <summary>Checks that enough slots can list their registers. Otherwise the change could never end.</summary>
    /// <returns>One of them.</returns>
    private async Task<IAcceptor> CheckListingAsync(Half before, CancellationToken cancellationToken)
    {
        var request = new ScanRequest(registers.Configuration.Epoch, Prefix: "", After: null, Limit: 1)
        {
            IsOfChange = true,
        };
        var (listed, failures) = (default(SlotSet), new List<string>());
        var queues = registers.Configurations.QueuesOf(before.Slots);
        await foreach (var scan in Surroundings.WhenEach(queues.Select(async queue =>
        {
            await queue.Acceptor.ScanAsync(request, cancellationToken);
            return queue;
        })))
        {
            try
            {
                var queue = await scan;
                listed = listed.With(queue.Slot);
                if (before.IsScanQuorum(listed))
                {
                    return queue.Acceptor;
                }
            }
            catch (AcceptorUnavailableException failure)
            {
                failures.Add(failure.Message);
            }
        }

        throw new ClusterException(
            $"For a change, {NameListers(before, "of the ")} must list their registers, but {before.VotesOf(listed)} " +
            $"can. {string.Join(' ', failures)}",
            mayPass: true);
    }

    /// <summary>Counts the registers of a slot, for the estimate of the time left; null if it fails.</summary>
    private Task<long?> CountAsync(IAcceptor acceptor, CancellationToken cancellationToken) =>
        new Pace(registers.Time).TryCountAsync(
            acceptor,
            new(registers.Configuration.Epoch, Prefix: "", After: null, options.PageSize) { IsOfChange = true },
            cancellationToken);
}
