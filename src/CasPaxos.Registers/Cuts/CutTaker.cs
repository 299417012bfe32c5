using CasPaxos.Cuts;
using CasPaxos.Partitions;
using static CasPaxos.TimeSpans;

namespace CasPaxos.Registers.Cuts;

/// <summary>Carries the messages of <see cref="CutAttempt"/>, and repeats attempts until one succeeds.</summary>
internal sealed class CutTaker(RegisterClient registers, CancellationToken cancellationToken)
{
    /// <summary>Attempts that may fail because too few stores answer, or because the epoch has changed.</summary>
    private const int OutagesMax = 3;

    /// <summary>No store needs more round trips for a hold and its release.</summary>
    private const int TripsMax = 12;

    /// <summary>
    /// The limits of the holds beyond the distance, by attempt, in milliseconds. Writes pause for long only where short
    /// holds fail.
    /// </summary>
    private static readonly int[] Limits = [75, 75, 75, 75, 150, 150, 300, 300, 300, 300, 300, 300];

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>The pause between attempts, and the wait for further stores while nothing stands still.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(300);

    /// <summary>The longest round trip to a quorum of nodes.</summary>
    private TimeSpan _trip;

    /// <summary>The fastest opening of a quorum's snapshots. It takes a round trip, but no lock.</summary>
    private TimeSpan _opening = TimeSpan.MaxValue;

    /// <summary>Twice what the slowest holds took to begin. A database needs several round trips.</summary>
    private TimeSpan _holding;

    /// <summary>
    /// What the messages of a hold and its release take. A store stands still at least for so long. A hold is also slow
    /// if it waits for a lock, and that must not make the pauses of a nearby cluster longer.
    /// </summary>
    private TimeSpan Distance => Max(_trip, Min(_holding, _opening * TripsMax));

    /// <exception cref="CutException">No cut is possible now.</exception>
    public async Task<Cut> TakeAsync()
    {
        for (var (attempt, outages) = (0, 0); ; attempt++)
        {
            var configuration = registers.Configuration;
            try
            {
                return await TryAsync(configuration, TimeSpan.FromMilliseconds(Limits[attempt]));
            }
            catch (CutException failure) when (attempt < Limits.Length - 1)
            {
                if (failure.Problem != CutProblem.TooSlow)
                {
                    // Stores of another epoch refuse. After the exchange, they and this process have the same one.
                    var (_, differed) = await registers.Configurations.ExchangeAsync(cancellationToken);
                    var isSame = differed == default && ReferenceEquals(configuration, registers.Configuration);
                    if (isSame && (failure.Problem != CutProblem.TooFewStores || ++outages == OutagesMax))
                    {
                        throw;
                    }
                }
            }

            await Task.Delay(Pause, registers.Time, cancellationToken);
        }
    }

    private static CutException Refuse(Configuration configuration, List<CutSlot> slots)
    {
        // An operator must act if the others are too few even when all of them answer.
        var unable = slots.FindAll(
            static slot => slot.Failure is CutException { Problem: not CutProblem.TooFewStores });
        var problem = unable.Count == 0 || CutAttempt.AreEnough(configuration, CutSlot.SetOf(slots.Except(unable)))
            ? CutProblem.TooFewStores
            : unable.Max(static slot => ((CutException)slot.Failure!).Problem);
        return new CutException(
            problem,
            $"A consistent backup needs snapshots of {DescribeQuorum(configuration)}. {CutSlot.Explain(slots)}");
    }

    private static string DescribeQuorum(Configuration configuration) => configuration.Teams.Length > 1
        ? "a quorum of each shard"
        : configuration.Halves is [var before, var after]
        ? $"{before.Describe(before.ReadQuorum)} before the change of the members, and " +
            $"{after.PrepareQuorum} of the {after.Votes} after it"
        : configuration.Halves[0].Describe(configuration.PrepareQuorum);

    private async Task<Cut> TryAsync(Configuration configuration, TimeSpan margin)
    {
        var slots = new List<CutSlot>();
        foreach (var number in SlotSet.UnionOf(configuration.Views.Select(static view => view.All)))
        {
            slots.Add(new CutSlot(registers, configuration, number));
        }

        var (ready, counted, began) = (new List<CutSlot>(), new List<CutSlot>(), registers.Time.GetTimestamp());
        var openings = slots.ToDictionary(static slot => slot, slot => slot.TryAsync(
            async (store, token) => slot.Snapshot = await store.OpenAsync(configuration.Epoch, token),
            Patience,
            CancellationToken.None));
        try
        {
            await GatherAsync(slots, slot => openings[slot], OnOpened, IsReady, Pause);
            if (!IsReady())
            {
                throw Refuse(configuration, slots);
            }

            await MeasureDistanceAsync(configuration, ready);
            var moment = await HoldAsync(configuration, ready, margin, counted);
            return new Cut(registers, configuration, moment, counted);
        }
        finally
        {
            foreach (var unused in slots.Except(counted))
            {
                _ = Detached.Start(() => DropAsync(unused, openings[unused]));
            }
        }

        bool IsReady() => CutAttempt.AreEnough(configuration, CutSlot.SetOf(ready));

        void OnOpened(CutSlot slot)
        {
            ready.Add(slot);
            if (IsReady())
            {
                _opening = Min(_opening, registers.Time.GetElapsedTime(began));
            }
        }

        static async Task DropAsync(CutSlot slot, Task<bool> opening)
        {
            if (await opening)
            {
                await slot.DropAsync();
            }
        }
    }

    /// <summary>Times a round trip to a quorum of nodes. The request names no snapshot, so it has no effect.</summary>
    private async Task MeasureDistanceAsync(Configuration configuration, List<CutSlot> ready)
    {
        var (began, answered) = (registers.Time.GetTimestamp(), new List<CutSlot>());
        await GatherAsync(
            ready,
            static slot => slot.PingAsync(Pause),
            answered.Add,
            () => CutAttempt.AreEnough(configuration, CutSlot.SetOf(answered)),
            grace: TimeSpan.Zero);
        _trip = Max(_trip, registers.Time.GetElapsedTime(began));
    }

    /// <summary>Makes the stores stand still together, and adds those that did to the counted ones.</summary>
    /// <returns>The moment.</returns>
    private async Task<DateTimeOffset> HoldAsync(
        Configuration configuration, List<CutSlot> ready, TimeSpan margin, List<CutSlot> counted)
    {
        var attempt = new CutAttempt(configuration);
        var (limit, began) = (Distance + margin, registers.Time.GetTimestamp());

        // A store beyond the quorum is worth a short wait: it stands in if another one fails during the backup.
        await GatherAsync(
            ready,
            slot => slot.TryAsync(
                (store, token) => store.HoldAsync(slot.Snapshot, limit, token), Patience, CancellationToken.None),
            slot => attempt.OnHeld(slot.Slot),
            () => attempt.IsHeld,
            grace: margin / 5);
        var (moment, took) = (registers.Time.GetUtcNow(), registers.Time.GetElapsedTime(began));
        attempt.BeginRelease();
        await GatherAsync(
            ready,
            static slot => slot.ReleaseAsync(Patience, CancellationToken.None),
            slot => attempt.OnReleased(slot.Slot, isKept: true),
            () => attempt.IsComplete,
            Pause);
        if (!attempt.IsComplete)
        {
            _holding = Max(_holding, 2 * took);
            throw new CutException(
                CutProblem.TooSlow,
                (configuration.Teams.Length > 1
                    ? "No quorums of all shards"
                    : configuration.IsWeighted ? "No quorum"
                    : $"No {configuration.PrepareQuorum} replicas") +
                $" stood still together: their holds took {took.TotalMilliseconds:0} ms to begin. " +
                $"Run the backup nearer to the replicas, or when they have less load. {CutSlot.Explain(ready)}".Trim());
        }

        // A member that joins had to stand still, but is not read.
        var sources =
            attempt.Counted.Intersect(SlotSet.UnionOf(configuration.Views.Select(view => view.Halves[0].Slots)));
        Invariant.Require(CutPage.Suffices(configuration, sources), "the snapshots of a cut show every register");
        counted.AddRange(ready.Where(slot => sources.Contains(slot.Slot)));
        return moment;
    }

    /// <summary>Calls all slots, and waits for them, but only for a grace after enough have succeeded.</summary>
    private async Task GatherAsync(
        List<CutSlot> slots,
        Func<CutSlot, Task<bool>> call,
        Action<CutSlot> succeeded,
        Func<bool> isEnough,
        TimeSpan grace)
    {
        var calls = slots.ConvertAll(slot => (Slot: slot, Task: call(slot)));
        using var end = new CancellationTokenSource(Timeout.InfiniteTimeSpan, registers.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(end.Token, cancellationToken);
        for (var isHurried = false; calls.Count > 0 && !either.IsCancellationRequested;)
        {
            await ((Task)Task.WhenAny(calls.Select(static one => one.Task))).WaitAsync(either.Token)
                .ConfigureAwait(Surroundings.AnyOutcome);
            foreach (var done in calls.FindAll(static one => one.Task.IsCompleted))
            {
                calls.Remove(done);
                if (await done.Task)
                {
                    succeeded(done.Slot);
                }
            }

            if (!isHurried && isEnough())
            {
                isHurried = true;
                end.CancelAfter(grace);
            }
        }

        cancellationToken.ThrowIfCancellationRequested();
    }
}
