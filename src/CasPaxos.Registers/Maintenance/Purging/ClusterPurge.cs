using CasPaxos.Acceptors;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Proposers;
using CasPaxos.Registers.Roots;
using CasPaxos.Registers.Teams;

namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// Removes from all nodes what was deleted or replaced before it began (rule 53). It needs no list of keys, so one run
/// serves any number of deletions, and can be repeated when nothing shows them any more. It waits for every slot.
/// </summary>
/// <param name="registers">The cluster.</param>
/// <param name="pace">Limits the rate of the comparison.</param>
/// <param name="report">Learns what the purge does or waits for. Several threads may call it.</param>
internal sealed class ClusterPurge(RegisterClient registers, Pace pace, Action<string> report)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(250);

    /// <summary>Returns the store of a member, where the client reaches it only through grains.</summary>
    public Func<int, Guid, IAcceptor?>? FindStore { get; init; }

    /// <returns>A sentence for each place that may still have such data; none if the purge is complete.</returns>
    public async Task<List<string>> RunAsync(CancellationToken stop)
    {
        while (true)
        {
            var epoch = registers.Configuration.Epoch;
            try
            {
                return await TryRunAsync(stop);
            }
            catch (Exception failure) when (IsPassing(failure)
                || (failure is ObjectDisposedException && registers.Configuration.Epoch != epoch))
            {
                await PauseAsync(failure, stop);
            }
        }
    }

    private static bool IsPassing(Exception failure) => failure is RegisterException or AcceptorUnavailableException;

    private static AcceptorUnavailableException Wait(string reason) => new(reason, mayHaveTakenEffect: false);

    private static string NameOf(Configuration configuration, int slot) =>
        configuration.Members[slot].Address is { } address ? $"Replica {slot} ({address})" : $"Replica {slot}";

    private async Task<List<string>> TryRunAsync(CancellationToken stop)
    {
        var now = (await new MembershipChanges(registers, new MembershipOptions()).ReadAsync(stop)).Configuration;
        if (now.IsJoint)
        {
            throw Wait("A rebalancing or a change of the members is under way.");
        }

        await registers.Configurations.ExchangeAsync(stop); // A store lists only in its own epoch.
        var unlisted = CopyReader.WithoutListing(now);
        var remains = unlisted.ToList().ConvertAll(slot =>
            $"{NameOf(now, slot)} is in a grain storage, such as an ADO.NET database. It cannot list its rows, so " +
            "it was neither checked nor overwritten. Replace it by an empty store, and destroy the old one.");
        var slots = now.All.Except(unlisted);
        if (!now.Views.All(view => view.IsReadQuorum(slots)))
        {
            return [.. remains, "Too few replicas can list their rows, so nothing was purged."];
        }

        remains.AddRange(await InsistAsync(now, () => CollectAsync(stop), stop));
        pace.YieldTo(registers);
        for (ListQuery? query = new(""); query is not null;)
        {
            var (next, problems) = await InsistAsync(now, () => LevelAsync(now, slots, query, stop), stop);
            remains.AddRange(problems.Except(remains).ToList());
            query = next is null ? null : query with { After = next };
        }

        _ = now.Map is not null && await InsistAsync(now, () => DropLeftoversAsync(now, stop), stop);
        var overwritten = await Task.WhenAll(
            registers.Configurations.QueuesOf(slots).Select(queue => OverwriteAsync(now, queue, stop)));
        return [.. remains, .. overwritten.SelectMany(static problems => problems)];
    }

    /// <summary>A deletion leaves the parts of its value to the collector, which may not have come yet.</summary>
    private async Task<string[]> CollectAsync(CancellationToken stop) =>
        await new PartCollector(registers, registers.Parts).SweepAsync("", PartCollector.UploadAgeDefault, stop) switch
        {
            { Rest: { } why } =>
                [$"Parts of deleted values may be left, because their collector rests: {why}. See 'caspaxos parts'."],
            { Skipped: > 0 and var count } =>
                [$"{count:N0} parts could not be judged or deleted. Run 'caspaxos verify --repair', and purge again."],
            _ => [],
        };

    /// <summary>Replaces the rows of a page that a slot still has because it has missed a change.</summary>
    private async Task<(RegisterKey? Next, List<string> Problems)> LevelAsync(
        Configuration now, SlotSet slots, ListQuery query, CancellationToken stop)
    {
        var page = await registers.Lister.ScanAsync(query with { Limit = pace.PageSize }, slots, isPatient: true, stop);
        if (page.Configuration.Epoch != now.Epoch)
        {
            throw Wait("The members have changed, so the purge begins again.");
        }

        if (slots.Intersect(page.Asked).Except(page.Answered).ToList() is [var silent, ..])
        {
            throw Wait($"{NameOf(now, silent)} does not answer. Start it, or replace it.");
        }

        var (problems, count) = (new List<string>(), 0);
        foreach (var some in page.Rows.Chunk(CopyReader.Parallel))
        {
            problems.AddRange((await Task.WhenAll(some.Select(rows => LevelAsync(now, rows, stop)))).OfType<string>());
            count += some.Length;
        }

        await pace.AddAsync(count, bytes: 0, stop);
        return (page.Next, problems);
    }

    private async Task<string?> LevelAsync(
        Configuration now, IGrouping<RegisterKey, FoundRow> rows, CancellationToken stop)
    {
        var lost = CopyReader.SlotsOf(rows.Where(static one => one.Row.AcceptedBallot == AcceptorRow.Lost.Accepted));
        var newest = registers.Lister.Intact(rows, isWhole: false).DefaultIfEmpty()
            .Max(static found => found.Row.AcceptedBallot);
        var behind = CopyReader.SlotsOf(rows.Where(found => IsOlder(found.Row.AcceptedBallot))).Except(lost);

        // Most differences are writes in flight, whose writer a rewrite would disturb.
        if (await AskAgainAsync() > 0)
        {
            var timeout = new GrowingTimeout(registers.Options.Proposer.PhaseTimeout, registers.Time);
            do
            {
                if (await registers.Slots.RewriteAsync(rows.Key, now, acceptsLoss: false, timeout, stop, behind)
                    is RewriteResult.Damaged or RewriteResult.Unreadable)
                {
                    return "A damaged register keeps an old value. Run 'caspaxos verify --repair', and purge again.";
                }
            }
            while (await AskAgainAsync() > 0 && timeout.Tries < 4);
        }

        return behind.ToList() is [var slot, ..] ? throw Wait($"{NameOf(now, slot)} has not taken a newer value yet.")
            : lost.ToList() is [var damaged, ..]
                ? $"{NameOf(now, damaged)} has a damaged row that cannot be overwritten. Replace the replica."
            : null;

        bool IsOlder(Ballot accepted) => !accepted.IsZero && accepted < newest;

        async Task<int> AskAgainAsync()
        {
            foreach (var one in behind.ToList())
            {
                var reply = await registers.Slots.AskAsync(rows.Key, now, one, new AcceptorRequest.Read(now.Epoch));
                behind = reply is AcceptorReply.Report found && !IsOlder(found.AcceptedBallot)
                    ? behind.Except(default(SlotSet).With(one))
                    : behind;
            }

            return behind.Count;
        }
    }

    /// <summary>The planner spares a team that is leaving, but its nodes may stay for long.</summary>
    private async Task<bool> DropLeftoversAsync(Configuration now, CancellationToken stop)
    {
        var slots = SlotSet.UnionOf(
            now.Map!.Teams.Where(static team => team.HasLeftovers).Select(static team => team.Slots));
        return await new LeftoverCleaner(registers, new Cleaning(now)).RunAsync(slots, stop) is { } problem
            ? throw Wait($"The leftovers of a rebalancing cannot be dropped. {problem}")
            : true;
    }

    private async Task<IEnumerable<string>> OverwriteAsync(
        Configuration now, AcceptorQueue queue, CancellationToken stop)
    {
        var (name, state) = (NameOf(now, queue.Slot), default(PurgeState));
        if (IJournalSource.Of(FindStore?.Invoke(queue.Slot, now.Incarnations[queue.Slot]) ?? queue.Acceptor)
            is not { } node)
        {
            return
            [
                $"{name} is a database. Its rows have no deleted values, but its files, its log and its replicas " +
                "may. Only its administrator can overwrite these.",
            ];
        }

        while (!(state = await InsistAsync(now, () => node.PurgeAsync(state, stop), stop)).IsDone)
        {
            report($"{name} {state.Progress}.");
            await Task.Delay(Poll, registers.Time, stop);
        }

        if (state.Damage is { } damage)
        {
            return [$"{name} may keep deleted bytes: {damage} Then destroy the directory of the old store."];
        }

        // They may be the last copies of what the cluster has lost, so only the node decides when they go.
        return state.SetAside.Select(folder =>
            $"{name} keeps a former store in {folder}. The node deletes it when the cluster has been well for a day.");
    }

    /// <summary>Repeats a step until it succeeds. If the members change, the whole purge begins again.</summary>
    private async Task<T> InsistAsync<T>(Configuration now, Func<Task<T>> step, CancellationToken stop)
    {
        while (true)
        {
            try
            {
                return await step();
            }
            catch (Exception failure) when (IsPassing(failure) && registers.Configuration.Epoch == now.Epoch)
            {
                await PauseAsync(failure, stop);
            }
        }
    }

    private async Task PauseAsync(Exception failure, CancellationToken stop)
    {
        report($"The purge waits. {failure.Message}");
        await Task.Delay(Pause, registers.Time, stop);
        await registers.Configurations.ExchangeAsync(stop);
    }
}
