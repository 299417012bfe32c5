using System.Collections.Concurrent;
using CasPaxos.Acceptors;
using CasPaxos.Partitions;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Databases;
using CasPaxos.Rejoining;

namespace CasPaxos.Registers.Slots;

/// <summary>
/// Prevents a slot from serving after its store was restored to an earlier state. It carries marks between the slots,
/// and <see cref="Openings"/> decides what follows from them. Every process that writes to a slot has one instance for
/// it.
/// </summary>
/// <param name="incarnation">The slot.</param>
/// <param name="others">Returns the other slots of the cluster that remember marks, as far as they are known.</param>
/// <param name="useStoreAsync">
/// Runs an action on the slot's store. Throws <see cref="AcceptorUnavailableException"/> if that fails.
/// </param>
/// <param name="patience">Longest wait for the answer of another slot.</param>
internal sealed class SlotMarks(
    Guid incarnation,
    Func<IReadOnlyDictionary<Guid, ISlotWitness>> others,
    Func<Func<IMarkedStore, Task>, Task> useStoreAsync,
    TimeSpan patience) : IDisposable
{
    /// <summary>
    /// How often the mark of a slot is raised while the slot is written to. If a store is restored, the loss of changes
    /// after its last mark cannot be detected.
    /// </summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan IntervalMax = TimeSpan.FromSeconds(10); // While other slots do not answer.
    private static readonly TimeSpan StragglersMax = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan SettleMax = TimeSpan.FromSeconds(1);

    // What has happened since the last mark was reported.
    private const int Admitted = 1;
    private const int Changed = 2;

#pragma warning disable CA2213 // Needs no disposal, because its wait handle is never used.
    private readonly SemaphoreSlim _turn = new(1);
#pragma warning restore CA2213
    private readonly CancellationTokenSource _end = new();
    private readonly HashSet<Guid> _told = []; // The slots that know the latest mark.
    private readonly MarkFailures _failures = new();
    private OpeningMark? _mark;
    private int _news;
    private int _running;
    private volatile bool _raising;

    /// <summary>Tells it by the newest configuration. That of an old copy may be from before the first map.</summary>
    public Func<Guid, bool> IsOfAnotherTeam { get; init; } = static _ => false;

    /// <summary>Why the store did not serve at the last attempt, if it is a copy; otherwise null.</summary>
    public string? WhyCopyWaits { get; private set; }

    /// <summary>Lets the store serve, if it has all marks that the other slots know.</summary>
    /// <param name="store">The store, over the connection that will be used for it.</param>
    /// <param name="needed">How many other slots must answer.</param>
    /// <param name="isJoining">True while the change that adds this store is in progress.</param>
    /// <param name="members">Those who must all answer if the store is a copy; null if they are not known.</param>
    /// <returns>Why the store does not serve; null if it does.</returns>
    public async Task<string?> AdmitAsync(
        IMarkedStore store, int needed, bool isJoining = false, Configuration? members = null)
    {
        var opening = await store.ReadAsync();
        if (opening is { Serves: false, PutBack: null })
        {
            // Quorums may need a new member at once, so it does not wait long for a slot that hangs.
            var isNew = isJoining && opening is { Marks.Count: 0, HowToConfirmCopy: null };
            var (answers, hearsay, faults) = await AskAsync(others(), mark: null, enough: isNew ? needed : null);
            opening = await store.ReadAsync(); // After the answers, because marks rise in the meantime.

            // Another team can refuse the store, but cannot confirm it (rule P12).
            var witnesses = answers.Keys.Where(
                other => !IsOfAnotherTeam(other) && (members?.Map is null || members.FindSlot(other) is not null));
            var missing = members is null
                ? needed - witnesses.Count()
                : Openings.CountMissingVotes(members, incarnation, witnesses);
            var verdict = Openings.Judge(opening.Marks, [hearsay], needed: 0) is OpeningVerdict.Refuse exposed
                ? exposed
                : Openings.Judge(opening.Marks, [.. answers.Values], answers.Count + missing);
            if (verdict is not OpeningVerdict.Refuse && faults.Values.FirstOrDefault() is { } fault)
            {
                // That slot is not away, and may know that the store is an old copy.
                return "its server was started, and this process cannot read whether another replica knows of later " +
                    $"changes: {fault} It may serve when that is repaired, or while that replica is stopped.";
            }

            WhyCopyWaits = verdict is OpeningVerdict.Refuse ? null : ExplainCopy(opening, members, answers.Keys);
            if (verdict is OpeningVerdict.Serve && WhyCopyWaits is null && opening.HowToConfirmCopy is not null)
            {
                // The original is old from now on, and cannot see it. So each member that it could ask must know.
                var (told, _, _) = await AskAsync(others(), await store.BeginAsync());
                WhyCopyWaits = ExplainCopy(await store.ReadAsync(), members, told.Keys);
            }

            if (WhyCopyWaits is { } waits)
            {
                return waits;
            }

            switch (verdict)
            {
                case not OpeningVerdict.Refuse when opening.IsUnproved && RejoinRules.NeedsProof(members, incarnation):
                    return Unproved;
                case OpeningVerdict.Serve:
                    await store.ServeAsync();
                    break;
                case OpeningVerdict.Wait wait:
                    return $"its server was started. It may serve when {NameMissing(wait.Missing, members)} " +
                        "confirmed that its data is not an old copy. Bring the other replicas back.";
                case OpeningVerdict.Refuse:
                    await store.EndServiceAsync(PutBack);
                    return PutBack;
            }
        }

        WhyCopyWaits = null;
        if (opening.PutBack is null)
        {
            // Slots that have not answered are asked again until they do.
            Interlocked.Or(ref _news, Admitted);
            Start();
        }

        return opening.PutBack;
    }

    /// <summary>Does the same by a configuration; null for a store that no configuration lists yet.</summary>
    public Task<string?> AdmitAsync(IMarkedStore store, Configuration? configuration)
    {
        configuration = configuration?.TeamOf(configuration.FindSlot(incarnation) ?? -1);
        return AdmitAsync(
            store,
            configuration is null ? 0 : Openings.AnswersNeeded(configuration),
            isJoining: configuration?.FindSlot(incarnation) is { } slot
                && !configuration.Halves[0].Slots.Contains(slot),
            configuration);
    }

    /// <summary>Call it after a write to the store, also if the write may have failed.</summary>
    public void Written()
    {
        if ((Volatile.Read(ref _news) & Changed) == 0)
        {
            Interlocked.Or(ref _news, Changed);
            Start();
        }
    }

    /// <summary>Reports the latest mark to the other slots now, instead of within a second. Does not throw.</summary>
    public async Task SettleAsync()
    {
        if ((Volatile.Read(ref _news) & Changed) != 0 || _raising)
        {
            await CarryBrieflyAsync();
        }
    }

    /// <summary>Says why an old copy of the store might not be noticed; null if it would be. Does not throw.</summary>
    /// <remarks>Call it only if the slot serves. Other slots that are away have problems of their own.</remarks>
    public async Task<string?> FindWarningAsync()
    {
        if (_failures.Lasting is not null && _turn.CurrentCount > 0)
        {
            await CarryBrieflyAsync(); // The slot may just have returned.
        }

        return _failures.Lasting is { } cause
            ? $"The check that notices an old copy of its data does not work. {cause}"
            : null;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _end.Cancel();
        _end.Dispose();
    }

    private const string PutBack =
        "other replicas know of later changes than its data contains. The data was restored to an earlier state, for " +
        "example from a backup, or another copy of it has served. It has lost promises and will not serve again. If " +
        "the original data still exists, start the server with the original. Otherwise replace the replica by a new " +
        "member with an empty store.";

    private const string Unproved =
        "its server was started, and cannot show whether it was promoted. " + DatabaseFailures.HowToRefill;

    private static string NameMissing(int votes, Configuration? members) => votes == 1 ? "one more replica has"
        : members?.Halves[0].IsWeighted == true ? $"further replicas with {votes} votes have"
        : $"{votes} more replicas have";

    /// <summary>True if a slot has not answered. An answer that this process cannot read is not silence.</summary>
    private static bool IsSilence(Exception failure) => failure is TimeoutException or OperationCanceledException
        or AcceptorUnavailableException { InnerException: not InvalidCastException };

    private async Task CarryBrieflyAsync()
    {
        Task carried = CarryAsync();
        await carried.WaitAsync(SettleMax, Surroundings.Clock).ConfigureAwait(Surroundings.AnyOutcome);
    }

    /// <summary>Says whom a copy still waits for; null if the store is no copy, or has all the answers.</summary>
    private string? ExplainCopy(StoreOpening opening, Configuration? members, IEnumerable<Guid> answered)
    {
        if (opening is not { Serves: false, HowToConfirmCopy: { } how } || members is null)
        {
            return null;
        }

        var unheard = Origins.FindUnheard(members, incarnation, answered);
        var names = Enumerable.Range(0, members.Members.Length).Where(unheard.Contains);
        return unheard.Count == 0
            ? null
            : "its files were copied. It may serve when all other members have confirmed that they are not an old " +
                $"copy. No answer has come from replica {string.Join(" and replica ", names)}. Bring the other " +
                "members back. If you cannot, and the files were copied after this node had stopped for the last " +
                $"time, {how}. Never confirm an older copy: acknowledged writes would be lost.";
    }

    private void Start()
    {
        if (Interlocked.Exchange(ref _running, 1) == 0)
        {
            _ = Detached.Run(RunAsync);
        }
    }

    private async Task RunAsync()
    {
        var pause = Interval;
        var end = _end.Token;
        bool more;
        do
        {
            pause = await CarryAsync() ? Interval : pause * 2 < IntervalMax ? pause * 2 : IntervalMax;
            await Task.Delay(pause, Surroundings.Clock, end).ConfigureAwait(Surroundings.AnyOutcome);
            more = pause > Interval || Volatile.Read(ref _news) != 0;
        }
        while (more && !end.IsCancellationRequested);

        Volatile.Write(ref _running, 0);
        if (Volatile.Read(ref _news) != 0 && !end.IsCancellationRequested)
        {
            Start(); // For news that arrived after the last check.
        }
    }

    /// <summary>Raises the mark if there is a reason, and reports it to the slots that do not know it.</summary>
    /// <returns>True if every slot knows it.</returns>
    private async Task<bool> CarryAsync()
    {
        await _turn.WaitAsync();
        var news = Interlocked.Exchange(ref _news, 0);
        _raising = (news & Changed) != 0;
        try
        {
            if (_raising)
            {
                await useStoreAsync(async store => _mark = await store.RaiseAsync());
            }

            if (news != 0)
            {
                _told.Clear();
                news = 0;
            }

            var all = others();
            var asked = all.Where(one => !_told.Contains(one.Key) || one.Value.FindWarning(incarnation) is not null)
                .ToList();
            var (answers, hearsay, faults) = await AskAsync(asked, _mark);
            _failures.KeepOnly(all.Keys.Append(incarnation));
            foreach (var (other, witness) in asked)
            {
                _failures.Note(
                    other,
                    answers.ContainsKey(other) ? witness.FindWarning(incarnation) : faults.GetValueOrDefault(other));
            }

            await ExamineAsync([.. answers.Values.SelectMany(marks => marks), .. hearsay]);
            _failures.Note(incarnation, cause: null);
            _told.UnionWith(answers.Keys);
            return all.Keys.All(_told.Contains);
        }
        catch (Exception failure)
        {
            // The slot is down, or was restarted and may not serve yet. Whatever else it is, try again later.
            _failures.Note(incarnation, failure.Message);
            Interlocked.Or(ref _news, news);
            return false;
        }
        finally
        {
            _raising = false;
            _turn.Release();
        }
    }

    /// <summary>Ends the service of the store if it lacks a mark that other slots know.</summary>
    private async Task ExamineAsync(IReadOnlyList<OpeningMark> heard)
    {
        if (heard.Count > 0)
        {
            await useStoreAsync(async store =>
            {
                // Read the marks each time, because a proxy may now lead to another store.
                if (Openings.FindForgotten((await store.ReadAsync()).Marks, heard) is not null)
                {
                    await store.EndServiceAsync(PutBack);
                }
            });
        }
    }

    /// <summary>Asks the slots at the same time. The wait for each one is limited.</summary>
    /// <remarks>After <paramref name="enough"/> answers, the others have only a short time.</remarks>
    private async Task<Replies> AskAsync(
        IEnumerable<KeyValuePair<Guid, ISlotWitness>> asked, OpeningMark? mark, int? enough = null)
    {
        var answers = new ConcurrentDictionary<Guid, IReadOnlyList<OpeningMark>>();
        var hearsay = new ConcurrentQueue<IReadOnlyList<OpeningMark>>();
        var faults = new ConcurrentDictionary<Guid, string>();
        using var hurry = RunningTime.Limit(Timeout.InfiniteTimeSpan);
        await Task.WhenAll(asked.Select(async other =>
        {
            try
            {
                // Not cancelled, because a connection that is made late can serve the next request.
                var answer = Detached.Run(() => other.Value.HearAsync(incarnation, mark, CancellationToken.None));
                answers[other.Key] = await answer.WaitAsync(patience, RunningTime.OfProcess, hurry.Token);
                if (answers.Count >= enough)
                {
                    hurry.CancelAfter(StragglersMax);
                }
            }
            catch (AcceptorUnavailableException failure) when (failure.InnerException is UnfitWitnessException unfit)
            {
                hearsay.Enqueue(unfit.Known);
            }
            catch (Exception failure) when (IsSilence(failure))
            {
                // The slot counts as not asked.
            }
            catch (Exception failure)
            {
                faults[other.Key] = failure.Message;
            }
        }));
        return new(new(answers), [.. hearsay.SelectMany(marks => marks)], new(faults));
    }

    /// <param name="Answers">The marks that each slot has known.</param>
    /// <param name="Hearsay">Those that unfit witnesses have known.</param>
    /// <param name="Faults">Why slots that are not silent have given no answer that could be used.</param>
    private sealed record Replies(
        Dictionary<Guid, IReadOnlyList<OpeningMark>> Answers,
        IReadOnlyList<OpeningMark> Hearsay,
        Dictionary<Guid, string> Faults);
}
