using System.Collections.Concurrent;
using System.Runtime.ExceptionServices;
using CasPaxos.Changes;
using CasPaxos.Erasing;
using CasPaxos.Partitions;
using CasPaxos.Proposers;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Background;
using CasPaxos.Registers.Proposers;
using CasPaxos.Roots;

namespace CasPaxos.Registers.Erasing;

/// <summary>Erases deleted registers, and rows that hold only a promise (rules 15, 16 and 20).</summary>
internal sealed class Sweeper(RegisterClient client)
{
    /// <summary>It is enough to list millions of rows, or to erase several 100,000 tombstones.</summary>
    private static readonly TimeSpan PatienceMax = TimeSpan.FromMinutes(20);

    private readonly ConcurrentDictionary<int, LastSweep> _last = new(); // By team.
    private readonly ConcurrentDictionary<int, TeamSweep> _interrupted = new(); // By team.
    private int _sweptTeams;

    /// <summary>Measures the age of tombstones.</summary>
    public TimeProvider Clock { get => field ?? client.Time; set; }

    /// <summary>What the last sweeps of the present teams have found.</summary>
    public ErasingBacklog Backlog => client.Configuration.Teams
        .Select(team => _last.GetValueOrDefault(team.Holder.Team)?.Backlog ?? default)
        .Aggregate(static (sum, one) => new(sum.Tombstones + one.Tombstones, sum.Overdue + one.Overdue));

    /// <summary>The swept teams share the memory, but each has room for an hour of ordinary deletions.</summary>
    private long TombstonesMax => Math.Max(
        1_000_000, client.Options.Memory.ProposerBytes / TombstoneSweep.BytesPerTombstone / Math.Max(1, _sweptTeams));

    /// <summary>Returns for how long a regular sweep yields. Whoever wants them often must not get long ones.</summary>
    public static TimeSpan PatienceFor(TimeSpan interval) => interval < PatienceMax / 2 ? 2 * interval : PatienceMax;

    /// <summary>Frees what the sweeps have seen, when another process has taken them over.</summary>
    public void Forget()
    {
        _last.Clear();
        _interrupted.Clear();
    }

    /// <summary>Erases a register if it has this tombstone; for null, if it has any.</summary>
    public async Task<(ErasureResult Result, string? Denied)> EraseOneAsync(
        RegisterKey key, Position? tombstone, CancellationToken cancellationToken)
    {
        var eraser = new Eraser(
            key,
            new ProposerId(Surroundings.NewGuid()),
            client.Microseconds(),
            client.Configuration,
            client.Options.Proposer,
            tombstone);
        using var host = new TaskHost(key, eraser, client.StripeOf(key), client.Time);
        return (((Effect.Erasure)await host.RunAsync().WaitAsync(cancellationToken)).Result, host.Denied);
    }

    /// <summary>Does one sweep, which lets users go first for a period; see <see cref="PatienceFor"/>.</summary>
    /// <remarks>It sweeps the teams for which <paramref name="isOwn"/> holds; for null, all.</remarks>
    public async Task<ErasureCounts> EraseDeletedAsync(
        string prefix, TimeSpan tombstoneAge, TimeSpan yieldFor, Predicate<Configuration>? isOwn,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        ArgumentOutOfRangeException.ThrowIfLessThan(tombstoneAge, TimeSpan.Zero);
        var (counts, failure) = (default(ErasureCounts), default(ExceptionDispatchInfo));
        var users = UsersFirst.ForWriter(client.Background, yieldFor);
        foreach (var team in ChooseTeams(isOwn))
        {
            try
            {
                counts = await SweepAsync(
                    team, prefix, tombstoneAge, users, yieldFor > TimeSpan.Zero, counts, cancellationToken);
            }
            catch (AcceptorUnavailableException outage)
            {
                failure ??= ExceptionDispatchInfo.Capture(outage); // The other teams need not wait for this one.
            }
        }

        failure?.Throw();
        return counts;
    }

    /// <summary>Forgets the other teams, so that they take no memory, and count in no backlog here.</summary>
    private List<Configuration> ChooseTeams(Predicate<Configuration>? isOwn)
    {
        var teams = client.Configuration.Teams.Where(team => isOwn?.Invoke(team) != false).ToList();
        foreach (var other in _last.Keys.Union(_interrupted.Keys).Except(teams.Select(static one => one.Holder.Team)))
        {
            _last.TryRemove(other, out _);
            _interrupted.TryRemove(other, out _);
        }

        _sweptTeams = teams.Count;
        return teams;
    }

    private async Task<ErasureCounts> SweepAsync(
        Configuration team, string prefix, TimeSpan tombstoneAge, UsersFirst users, bool isRegular,
        ErasureCounts counts, CancellationToken cancellationToken)
    {
        var last = _last.GetValueOrDefault(team.Holder.Team);
        var first = new ListQuery(prefix) { Team = team.Holder.Team, MayBeSparse = isRegular };
        var begun = (isRegular ? TakeInterrupted(first, tombstoneAge) : null) ?? Begin(first, tombstoneAge, last);
        var (query, _, sweep, laggards, tombstones) = begun;
        var awaited = client.Configuration.All;
        var erasing = new ErasingPace(HealthOf(team), maySweep: last?.WasDenied != true);
        do
        {
            var page = await ScanAsync(begun.At(query), awaited, users, isRegular, cancellationToken);
            awaited = page.Answered; // A slot that does not answer delays only one page.
            var deleted = new List<(RegisterKey Key, Position Tombstone)>();
            foreach (var group in page.Rows)
            {
                var intact = client.Lister.Intact(group, isWhole: false);
                var latest = intact.Length == group.Count()
                    ? intact.MaxBy(found => found.Row.AcceptedBallot).Row
                    : default;
                if (latest.AcceptedBallot.IsZero && intact.Length == group.Count())
                {
                    sweep.Add(group.Select(found => (found.Slot, found.Row)));
                }
                else if (latest.AcceptedBallot.IsZero || Tombstone(latest) is not { } tombstone)
                {
                    laggards.Add(group.Key, intact, CountAnswers(page, group));
                }
                else if (!PartKeys.Contains(group.Key.Text) && !tombstones.IsOld(group.Key, tombstone))
                {
                    counts = counts with { TooYoung = counts.TooYoung + 1 };
                }
                else
                {
                    deleted.Add((group.Key, tombstone));
                }
            }

            var erased = counts.Erased;
            erasing.AllListed(page.Answered == page.Asked);
            counts = await EraseAllAsync(deleted, erasing, users, counts, cancellationToken);
            users.OnDeleted(counts.Erased - erased);
            counts = counts with
            {
                Promises = counts.Promises + await ErasePromisesAsync(sweep, page.Configuration, cancellationToken),
                Repaired = counts.Repaired + await RepairAsync(laggards.TakeOld(), cancellationToken),
            };
            query = query with { After = page.Next };
        }
        while (query.After is not null);

        counts = counts with { Denied = counts.Denied ?? sweep.Denied };
        _last[team.Holder.Team] = new LastSweep(
            sweep, laggards, tombstones.End(), tombstones.Backlog, Clock.GetTimestamp(), counts.Denied != null);
        return counts;
    }

    /// <summary>A sparse page answers only for the rows that it has (rule D4).</summary>
    private static int CountAnswers(FoundPage page, IGrouping<RegisterKey, FoundRow> rows) =>
        page.Answered.Except(page.Sparse).Intersect(page.Configuration.For(rows.Key).All).Count
        + rows.Count(found => page.Sparse.Contains(found.Slot));

    /// <summary>A sweep lists all rows, which costs more than its erasures where little is deleted.</summary>
    private async Task<FoundPage> ScanAsync(
        TeamSweep sweep, SlotSet awaited, UsersFirst users, bool isRegular, CancellationToken stop)
    {
        var query = sweep.Next with { Limit = users.Limit(sweep.Next.Limit) };
        try
        {
            return await (isRegular ? users.ScanAsync(ReadAsync, stop) : users.RunAsync(ReadAsync, stop));
        }
        catch (AcceptorUnavailableException) when (isRegular && query.After is not null && sweep.MayGoOn)
        {
            _interrupted[query.Team!.Value] = sweep with { Failures = sweep.Failures + 1 };
            throw;
        }

        Task<FoundPage> ReadAsync() => client.Lister.ScanAsync(query, awaited, isPatient: false, stop);
    }

    private Task<int> ErasePromisesAsync(PromiseSweep sweep, Configuration configuration, CancellationToken stop) =>
        sweep.SendAsync(
            configuration.Epoch,
            (slot, key) => client.StripeOf(key).Find(configuration, slot),
            client.Options.Timeout,
            client.Time,
            stop);

    /// <summary>To a sweep that goes on, the outage is like a slow page.</summary>
    private TeamSweep? TakeInterrupted(ListQuery first, TimeSpan age) =>
        _interrupted.TryRemove(first.Team!.Value, out var sweep)
        && (sweep.Next.Prefix, sweep.TombstoneAge) == (first.Prefix, age)
            ? sweep
            : null;

    private TeamSweep Begin(ListQuery first, TimeSpan age, LastSweep? last) => new(
        first,
        age,
        new PromiseSweep(last?.Promises, Ballot.CounterLimit(client.Time.GetUtcNow())),
        new RepairSweep(last?.Laggards),
        new TombstoneSweep(last?.Tombstones ?? [], TombstonesMax, age, Clock)
        {
            Pause = last is null ? TimeSpan.Zero : Clock.GetElapsedTime(last.EndedAt),
        });

    /// <summary>Each enumeration has the members of that moment, because one that has left never gets well.</summary>
    private IEnumerable<SlotAvailability> HealthOf(Configuration team) =>
        client.Configurations.Stripes.SelectMany(shard => shard.Queues).Where(queue => team.All.Contains(queue.Slot))
            .Select(queue => queue.Health);

    /// <summary>
    /// Erases registers in batches. The tombstone of one slot is enough to try it, unless another slot has accepted
    /// something since. The eraser asks all slots.
    /// </summary>
    private async Task<ErasureCounts> EraseAllAsync(
        List<(RegisterKey Key, Position Tombstone)> deleted,
        ErasingPace pace,
        UsersFirst users,
        ErasureCounts counts,
        CancellationToken cancellationToken)
    {
        for (var done = 0; done < deleted.Count;)
        {
            var size = users.LimitChanges(pace.Next());
            if (size == 0)
            {
                return counts with { Incomplete = counts.Incomplete + deleted.Count - done };
            }

            var batch = deleted.Skip(done).Take(size);
            var erasures = await users.RunAsync(
                () => Task.WhenAll(batch.Select(one => EraseOneAsync(one.Key, one.Tombstone, cancellationToken))),
                cancellationToken);
            var results = Array.ConvertAll(erasures, erasure => erasure.Result);
            pace.Ended(results);
            counts = results.Aggregate(counts, Count) with
            {
                Denied = counts.Denied ?? Array.Find(erasures, one => one.Result == ErasureResult.Denied).Denied,
            };
            done += results.Length;
        }

        return counts;
    }

    /// <summary>Repairs registers by sealed reads, which bring all answering acceptors to the same value.</summary>
    private async Task<int> RepairAsync(List<RegisterKey> keys, CancellationToken cancellationToken)
    {
        var repaired = 0;
        foreach (var batch in keys.Chunk(ErasingPace.Batch))
        {
            var outcomes = await Task.WhenAll(batch.Select(key => client.ExecuteAnyAsync(
                key, new Change.SealedRead(), timeout: null, cancellationToken)));
            repaired += outcomes.Count(outcome => outcome is Outcome.Applied);
        }

        return repaired;
    }

    /// <inheritdoc cref="RegisterClient.EraseInBackgroundAsync"/>
    public async Task EraseInBackgroundAsync(
        TimeSpan tombstoneAge,
        TimeSpan interval,
        Action<ErasureCounts>? swept,
        Action<Exception>? failed,
        CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(tombstoneAge, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(interval, TimeSpan.Zero);
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                var counts = await EraseDeletedAsync(
                    "", tombstoneAge, PatienceFor(interval), isOwn: null, cancellationToken);
                swept?.Invoke(counts);
            }
            catch (Exception) when (cancellationToken.IsCancellationRequested)
            {
                return;
            }
#pragma warning disable CA1031 // The tombstones stay after any failure, so the next sweep must run.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                failed?.Invoke(failure);
            }

            await Task.Delay(interval, client.Time, cancellationToken)
                .ConfigureAwait(Surroundings.AnyOutcome);
        }
    }

    /// <summary>
    /// Returns the position of a deleted register. Null for a live one, and for a record of a newer version: this
    /// version must not erase it, but can still erase others.
    /// </summary>
    private static Position? Tombstone(ScannedRow row)
    {
        try
        {
            return RecordCodec.DecodeHead(row.Value.Span) is { IsTombstone: true, IsFenced: false } head
                ? head.Position
                : null;
        }
        catch (RecordFormatException)
        {
            return null;
        }
    }

    private static ErasureCounts Count(ErasureCounts counts, ErasureResult result) => result switch
    {
        ErasureResult.Erased => counts with { Erased = counts.Erased + 1 },
        ErasureResult.TooYoung => counts with { TooYoung = counts.TooYoung + 1 },
        ErasureResult.Incomplete or ErasureResult.Denied => counts with { Incomplete = counts.Incomplete + 1 },
        _ => counts,
    };

    /// <summary>What a sweep has seen. After one that was refused, the next one begins with one register.</summary>
    private sealed record LastSweep(
        PromiseSweep Promises,
        RepairSweep Laggards,
        IReadOnlyList<TombstoneBlock> Tombstones,
        ErasingBacklog Backlog,
        long EndedAt,
        bool WasDenied);
}
