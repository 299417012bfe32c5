using System.Collections.Concurrent;
using System.Diagnostics;
using CasPaxos.Changes;
using CasPaxos.Partitions;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Roots;

namespace CasPaxos.Registers;

/// <summary>Lists the registers of a client by prefix. Safe for concurrent use.</summary>
internal sealed class Lister(RegisterClient client)
{
    private const int ScanGrowth = 32;
    private const int LingeringMax = 4;

    /// <summary>How long to wait for further slots after a quorum has answered.</summary>
    private static readonly TimeSpan StragglersMax = TimeSpan.FromSeconds(1);

    /// <summary>
    /// By team, so that the listings of a silent team keep no others waiting. -1 is for those of several.
    /// </summary>
    private readonly ConcurrentDictionary<int, ScanQueue> _scans = new();

    /// <summary>How many scans have their pages, and still wait for a slot.</summary>
    private int _lingering;

    /// <inheritdoc cref="RegisterClient.ListAsync"/>
    public async Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(query);
        query.Validate();
        var began = client.RunningTime.GetTimestamp();
        var page = await ReadPageAsync(query, query.Limit, cancellationToken);

        // A small limit must not mean small steps over deleted registers. But the caller waits only for one page.
        for (var rows = query.Limit;
            page is { Registers: [], Unreadable: [], Next: not null } && rows < ListQuery.LimitDefault && !query.IsProbe
                && client.RunningTime.GetElapsedTime(began) < client.Options.Timeout / 4;)
        {
            rows = Math.Min(ScanGrowth * rows, ListQuery.LimitDefault);
            try
            {
                page = await ReadPageAsync(query with { After = page.Next }, rows, cancellationToken);
            }
            catch (AcceptorUnavailableException)
            {
                break; // The caller keeps its progress, and meets a lasting failure with its next page.
            }
        }

        return page;
    }

    /// <summary>Examines so many rows, but ends before the page would exceed the limit of the query.</summary>
    private async Task<RegisterPage> ReadPageAsync(ListQuery query, int rows, CancellationToken cancellationToken)
    {
        var scan = await ScanAsync(query with { Limit = rows }, awaited: default, isPatient: false, cancellationToken);
        var page = new PageBuilder(query, scan.Configuration);
        var (end, last) = (scan.Next, query.After);
        foreach (var group in scan.Rows.Where(
            group => query.OfParts ? PartKeys.Contains(group.Key.Text) : !SystemKeys.Contains(group.Key)))
        {
            // Slots that lack different registers list more of them together than each one does.
            if (page.Count == query.Limit)
            {
                end = last;
                break;
            }

            last = group.Key;
            var intact = Intact(group, query.WithValues);
            page.Add(group.Key, intact, isDamaged: intact.Length < group.Count());
            if (rows > query.Limit && page.Count == query.Limit)
            {
                end = group.Key;
                break;
            }
        }

        var time = query.PageTime(client.Options.Timeout);
        var longest = RegisterClientOptions.TimeoutMax;
        await ReadAgainAsync(page, time < longest ? time : longest, cancellationToken);
        var isAmongParts = !query.OfParts && end is { } next && PartKeys.Contains(next.Text);
        var stored = page.ToPage(isAmongParts ? PartKeys.End : end);
        return query is { WithValues: true, KeepsPacked: false }
            ? PackedState.Unpack(stored, ScanRequest.ValueBytesMax)
            : stored;
    }

    /// <summary>
    /// Reads the registers of a page on which the acceptors disagree, all at once. If a register still has the state
    /// that was found, it is not being changed, but an acceptor lags behind. It is then repaired, because the acceptors
    /// would otherwise disagree forever.
    /// </summary>
    private async Task ReadAgainAsync(PageBuilder page, TimeSpan time, CancellationToken cancellationToken)
    {
        if (page.Disputed.Count == 0)
        {
            return;
        }

        var outcomes = await Task.WhenAll(page.Disputed.Select(found => client.ExecuteAnyAsync(
            found.Key,
            RegisterClient.NewOperation(new Change.Read()) with { KeepsPacked = true },
            time,
            cancellationToken)));
        var lagging = new List<RegisterKey>();
        for (var i = 0; i < outcomes.Length; i++)
        {
            var (key, latest, isDamaged) = page.Disputed[i];
            switch (outcomes[i])
            {
                case Outcome.Applied { Current: var current } read:
                    page.Add(key, read);
                    if (current.ETag == latest)
                    {
                        lagging.Add(key);
                    }

                    break;
                case Outcome.Unavailable unavailable when unavailable.Unreadable || isDamaged:
                    page.Add(new UnreadableRegister(key, unavailable.Reason));
                    break;
                case Outcome.Unavailable unavailable:
                    throw new RegisterUnavailableException(key, unavailable);
                default:
                    throw new UnreachableException($"A read ended as {outcomes[i]}.");
            }
        }

        // The page does not depend on the result.
        await Task.WhenAll(lagging.Select(
            key => client.ExecuteAnyAsync(key, new Change.SealedRead(), time, cancellationToken)));
    }

    /// <summary>
    /// Returns the undamaged rows of a register. A damaged row does not count as an answer (rule 21).
    /// </summary>
    public FoundRow[] Intact(IGrouping<RegisterKey, FoundRow> group, bool isWhole)
    {
        var checksum = new ValueChecksum(group.Key);
        var intact = new List<FoundRow>(Configuration.SlotsMax);
        foreach (var found in group)
        {
            var (slot, row) = found;
            if (isWhole
                ? checksum.IsIntact(row.Value.Span, row.AcceptedBallot)
                : checksum.IsHeadIntact(row.Value.Span, row.AcceptedBallot))
            {
                intact.Add(found);
            }
            else
            {
                client.Hosts.Alarms.Damaged(group.Key, slot);
            }
        }

        return [.. intact];
    }

    /// <summary>
    /// Returns a page of the rows of at least a read quorum of slots. The number of concurrent scans is limited; others
    /// wait.
    /// </summary>
    /// <param name="query">The page to scan.</param>
    /// <param name="awaited">See <see cref="ScanSlotsAsync"/>.</param>
    /// <param name="isPatient">True to give the awaited slots the whole time of the page.</param>
    /// <param name="cancellationToken">Stops the scan.</param>
    public Task<FoundPage> ScanAsync(
        ListQuery query, SlotSet awaited, bool isPatient, CancellationToken cancellationToken)
    {
        var time = query.PageTime(client.Options.Timeout);
        var team = query.Team ?? (client.Configuration.ForPrefix(query.Prefix) is [var only] ? only.Holder.Team : -1);
        return _scans.GetOrAdd(team, _ => new ScanQueue(client.Options.ScansMax, client.RunningTime))
            .RunAsync(ScanInTurnAsync, patience: time, cancellationToken);

        async Task<FoundPage> ScanInTurnAsync()
        {
            var began = client.RunningTime.GetTimestamp();
            while (true)
            {
                var configuration = client.Configuration;
                try
                {
                    return await ScanSlotsAsync(configuration, query, time, awaited, isPatient, cancellationToken);
                }
                catch (AcceptorUnavailableException failure)
                {
                    // Acceptors of another epoch do not answer. They do so after the exchange, unless it changes again.
                    var (answered, differed) = await client.Configurations.ExchangeAsync(cancellationToken);
                    var isSame = differed == default && ReferenceEquals(configuration, client.Configuration);
                    if (!isSame && client.RunningTime.GetElapsedTime(began) < time)
                    {
                        continue;
                    }

                    if (query is not { OnSilentTeam: { } report, Among: null }
                        || configuration.Views.DistinctBy(view => view.IsReadQuorum(answered)).Count() < 2)
                    {
                        throw;
                    }

                    report(failure.Message);
                    query = query with { Among = answered };
                }
            }
        }
    }

    /// <summary>Scans all slots, and returns the first pages of a read quorum.</summary>
    /// <param name="configuration">The slots.</param>
    /// <param name="query">The page to scan.</param>
    /// <param name="time">The time limit.</param>
    /// <param name="awaited">
    /// Slots whose pages are wanted in addition to the quorum. The scan waits for them for up to
    /// <see cref="StragglersMax"/> after the quorum.
    /// </param>
    /// <param name="isPatient">True to wait for them until the time limit.</param>
    /// <param name="cancellationToken">Stops the scan.</param>
    private async Task<FoundPage> ScanSlotsAsync(
        Configuration configuration,
        ListQuery query,
        TimeSpan time,
        SlotSet awaited,
        bool isPatient,
        CancellationToken cancellationToken)
    {
        var scope = new ScanScope(configuration, query);
        var request = scope.Request;
        awaited = awaited.Intersect(scope.Slots);
        var cancellation = new CancellationTokenSource(); // It outlives this call, and holds nothing to dispose of.
        using var link = cancellationToken.UnsafeRegister(Cancel, cancellation);
        using var deadline =
            client.RunningTime.CreateDetachedTimer(Cancel, cancellation, time, Timeout.InfiniteTimeSpan);
        var queues = client.Configurations.QueuesOf(scope.Slots).ToArray();
        var scans = Array.ConvertAll(queues, queue => queue.Acceptor.ScanAsync(request, cancellation.Token));
        var pages = new Dictionary<int, ScanPage>();
        var answered = default(SlotSet);
        var failures = new List<Exception>();
        var isHurried = false;
        await foreach (var scan in Surroundings.WhenEach(scans).WithCancellation(CancellationToken.None))
        {
            var slot = queues[Array.IndexOf(scans, scan)].Slot;
            awaited = awaited.Except(default(SlotSet).With(slot));
            if (scan.IsCompletedSuccessfully)
            {
                pages.Add(slot, await scan);
                answered = answered.With(slot);
            }
            else
            {
                failures.AddRange(scan.Exception?.InnerExceptions ?? []);
            }

            if (scope.AreEnough(answered))
            {
                if (awaited == default)
                {
                    _ = Detached.Start(() => GiveUpAsync(Task.WhenAll(scans), cancellation));
                    return scope.Combine(answered, pages);
                }

                if (!isHurried && !isPatient)
                {
                    isHurried = true;
                    deadline.Change(StragglersMax, Timeout.InfiniteTimeSpan);
                }
            }
        }

        cancellationToken.ThrowIfCancellationRequested();
        return scope.AreEnough(answered)
            ? scope.Combine(answered, pages)
            : throw new AcceptorUnavailableException(
                scope.DescribeLack(answered) +
                string.Join(' ', failures.Select(failure => failure.Message)), // One may be down, another cannot list.
                mayHaveTakenEffect: false,
                failures.FirstOrDefault());
    }

    /// <summary>
    /// Ends the scans whose pages are not needed. One slot always answers last, and to cancel it at once would throw
    /// exceptions at each listing. Only a few scans may linger, so that they do not pile up at a slow slot.
    /// </summary>
    private async Task GiveUpAsync(Task scans, CancellationTokenSource cancellation)
    {
        if (Interlocked.Increment(ref _lingering) <= LingeringMax)
        {
            await scans.WaitAsync(StragglersMax, client.RunningTime).ConfigureAwait(Surroundings.AnyOutcome);
        }

        Interlocked.Decrement(ref _lingering);
        await Surroundings.CancelAsync(cancellation);
        await scans.ConfigureAwait(Surroundings.AnyOutcome);
    }

    private static void Cancel(object? source) => ((CancellationTokenSource)source!).Cancel();
}
