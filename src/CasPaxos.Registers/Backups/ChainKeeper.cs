using CasPaxos.Increments;

namespace CasPaxos.Registers.Backups;

/// <summary>
/// Keeps the continuous backup of a cluster going: an increment at each step, and bases, merges and deletions when they
/// are due. Two keepers only waste work (rule 47). One caller at a time.
/// </summary>
internal sealed class ChainKeeper : IAsyncDisposable
{
    /// <summary>The longest pause after bases or merges that did not help, in intervals.</summary>
    private const int PauseIntervalsMax = 60;

    private static readonly TimeSpan BaseAgeMax = TimeSpan.FromDays(30);
    private static readonly TimeSpan MissedNodePause = TimeSpan.FromHours(6);

    private readonly CancellationTokenSource _end = new();
    private readonly RegisterClient _registers;
    private readonly ChainStore _store;
    private readonly ChainSettings _settings;
    private readonly ChainWriter _writer;
    private readonly ChainVerifier _verifier;
    private readonly ChainPruner _pruner;
    private JournalTails _tails;
    private ChainFolder? _folder;
    private RunningBase? _base;
    private RunningMerge? _merge;
    private (long From, TimeSpan Length) _rest;
    private string? _baseProblem;
    private bool _needsBase;
    private long? _missedNodeAt;
    private long? _expiryFailedAt;
    private int _unverifiedBases;
    private bool _hasReplacedUnreadable;

    public ChainKeeper(RegisterClient registers, ChainStore store, ChainSettings settings, ChainState state)
    {
        (_registers, _store, _settings, State) = (registers, store, settings, state);
        (_writer, _tails) = (new ChainWriter(registers, store, settings), NewTails());
        _verifier = new ChainVerifier(store, settings, Time, Report);
        _pruner = new ChainPruner(store, settings.Interval, Time, Report);
    }

    public ChainState State { get; private set; }

    /// <summary>Gets each base that is in the storage.</summary>
    public Action<ChainFile>? WroteBase { get; init; }

    /// <summary>Gets a problem that stops no backup, on any thread.</summary>
    public Action<string, Exception?>? Warn { get; init; }

    /// <summary>True if this keeper has written a file.</summary>
    public bool HasWritten { get; private set; }

    /// <summary>The base that is being written, after which a step should follow at once; null for none.</summary>
    public Task? Base => _base?.Work;

    /// <summary>The merge that is under way; null for none.</summary>
    public Task? Merge => _merge?.Work;

    /// <summary>Without journals, the time until the next base is due. It may come before the next step.</summary>
    public TimeSpan? UntilBase => _base is null && State is { OnlyBases: true, BaseAt: { } at }
        ? TimeSpans.Max(at + _settings.FullInterval - Time.GetUtcNow(), _rest.Length - Time.GetElapsedTime(_rest.From))
        : null;

    private TimeProvider Time => _registers.Time;

    /// <summary>A step may take longer than a short interval, which is no outage.</summary>
    private TimeSpan GapMax =>
        2 * new[] { State.OnlyBases ? _settings.FullInterval : _settings.Interval, TimeSpan.FromMinutes(1) }.Max();

    /// <summary>Does what is due. Throws if the cluster or the storage fails, and can then be repeated.</summary>
    /// <param name="readKeys">Returns the present keys; null for none. So a new key needs no restart.</param>
    /// <param name="stop">Stops the step, but not a base or a merge.</param>
    /// <returns>Why the backup is not as it should be; null if it is.</returns>
    public async Task<string?> StepAsync(Func<BackupKeys?> readKeys, CancellationToken stop)
    {
        await EndBaseAsync();
        await EndMergeAsync();
        var keys = readKeys();
        if (keys?.Warning is { } warning && warning != _store.Keys?.Warning)
        {
            Report(warning);
        }

        _store.Keys = keys;
        var (folder, lacking) = (_folder ?? await ListAsync(stop), 0L);
        _folder = null;
        try
        {
            if (State.Head is { } head)
            {
                var written = await _writer.WriteIncrementAsync(folder.NextNumber, head, _tails, stop);
                _needsBase |= written is null || IsWorthABase(written);
                (State, lacking) = (State with { Head = written?.Head ?? head }, written?.Unreadable ?? 0);
                HasWritten |= written is not null;
            }
        }
        finally
        {
            _tails.Keep(State.Head?.Stores ?? []);
        }

        _folder = await ListAsync(stop);
        await VerifyAsync(_folder);
        await BeginJobsAsync(_folder, stop);
        return _baseProblem ?? (lacking > 0 ? DescribeLack(lacking) : null);
    }

    public async ValueTask DisposeAsync()
    {
        await Surroundings.CancelAsync(_end);
        await Task.WhenAll(Base ?? Task.CompletedTask, Merge ?? Task.CompletedTask, _verifier.Work)
            .ConfigureAwait(Surroundings.AnyOutcome);
        await (_base?.Tails.DisposeAsync() ?? ValueTask.CompletedTask);
        await _tails.DisposeAsync();
        _end.Dispose();
    }

    private static string DescribeLack(long registers) =>
        $"The backup lacks {registers} registers, which cannot be read. 'caspaxos check backup' names them.";

    /// <summary>
    /// A base lets the chain follow a further node. But the next base may miss a distant node again, and the chain
    /// works without it.
    /// </summary>
    private bool IsWorthABase(WrittenCut written)
    {
        if (!written.MissesNode || (_missedNodeAt is { } last && Time.GetElapsedTime(last) < MissedNodePause))
        {
            return false;
        }

        _missedNodeAt = Time.GetTimestamp();
        return true;
    }

    private void Announce(ChainFile file, long lacking)
    {
        WroteBase?.Invoke(file);
        if (lacking > 0)
        {
            Report(DescribeLack(lacking));
        }
    }

    private void Report(string warning, Exception? failure = null) => Warn?.Invoke(warning, failure);

    private JournalTails NewTails() =>
        new(_registers, TimeSpan.FromSeconds(Math.Clamp(_settings.Interval.TotalSeconds / 30, 0.2, 2)));

    /// <summary>Finds out what can be restored, and deletes what is no longer needed.</summary>
    private async Task<ChainFolder> ListAsync(CancellationToken stop)
    {
        var files = await _store.ListAsync(ChainFile.FolderOf(_registers.Configuration.ClusterId), stop);

        // A merge reads its own base back, so the base does not count until the merge has ended.
        var folder = new ChainFolder(files.Where(file => file.Parent is not null || file.Id != _merge?.Id));
        if (State.Head is { } head && !folder.CanRestore(head.Id))
        {
            Report(files.FindLast(static file => file.IsDamaged) is { } damaged
                ? $"The latest chain is broken, so a new base begins. {damaged.Name} is damaged."
                : "The place lacks files of the latest chain, so a new base begins. Do all silos share it?");
            State = State with { Head = null };
        }

        var unneeded = folder.FindUnneeded(State.Head?.Id, _settings.Kept, GapMax);
        var kept = folder.Restorable.Except(unneeded).ToList();
        if (unneeded.Count > 0 && kept is [var oldest, ..] && IsMerged(oldest) && !_verifier.Confirm(oldest))
        {
            unneeded = []; // Its writer may have died before it had read it back.
        }

        var deleted = await _pruner.DeleteAsync(unneeded, stop);
        State = State with
        {
            Oldest = kept.FirstOrDefault()?.Moment,
            Newest = kept.LastOrDefault()?.Moment,
            DamagedFiles = files.Count(static file => file.IsDamaged),
            UndeletedFiles = _pruner.Refused,
            Retention = State.OnlyBases ? _settings.Kept + GapMax : ChainFolder.RetentionOf(_settings.Kept),
        };
        return deleted.Count == 0 ? folder : new ChainFolder(folder.Files.Except(deleted));

        bool IsMerged(ChainFile first) => files.Exists(file => file.Id == first.Id && file != first);
    }

    private async Task VerifyAsync(ChainFolder folder)
    {
        State = await _verifier.StepAsync(folder, State, _end.Token);
        State = State with { IsBroken = folder.EndsBroken || _verifier.IsStuck };
        if (!State.IsBroken && State.Verified >= State.BaseAt)
        {
            _unverifiedBases = 0;
            _hasReplacedUnreadable = false;
        }

        // A base helps against a bad sector. But it does not if the silo may read nothing, so there is only one.
        if (_verifier.IsStuck && !_hasReplacedUnreadable)
        {
            _needsBase = true;
            _hasReplacedUnreadable = true;
        }
    }

    private async Task BeginJobsAsync(ChainFolder folder, CancellationToken stop)
    {
        var isGrowing = State.Head is not null && !_needsBase;
        State = State with { OnlyBases = !await _writer.HasJournalsAsync(isGrowing, stop) };
        if (State is { OnlyBases: true, Head: not null })
        {
            Report("Too few replicas have a journal or a change log now, so restore points follow BackupInterval.");
        }

        State = State.OnlyBases ? State with { Head = null } : State;
        if (_base is not null || Time.GetElapsedTime(_rest.From) < _rest.Length)
        {
            return;
        }

        // A date in the future comes from a wrong clock, and must not stop the bases.
        var (age, keyId) = ((Time.GetUtcNow() - State.BaseAt)?.Duration(), _store.Keys?.Current.Id);
        if (_needsBase || keyId != State.KeyId || State.Newest is null
            || !(age < (State.OnlyBases ? _settings.FullInterval : BaseAgeMax))
            || (State.OnlyBases ? !folder.Restorable.Any(file => file.Moment == State.BaseAt) : State.Head is null))
        {
            var tails = NewTails();
            var work = Detached.Run(() => _writer.WriteBaseAsync(folder.NextNumber, tails, _end.Token));
            _base = new RunningBase(work, tails, keyId, Time.GetTimestamp());
        }
        else
        {
            _merge ??= BeginDueMerge(folder);
        }
    }

    private RunningMerge? BeginDueMerge(ChainFolder folder)
    {
        var pauses = _expiryFailedAt is { } at && Time.GetElapsedTime(at) < PauseIntervalsMax * _settings.Interval;
        if (!pauses && folder.FindExpiredChain(_settings.Kept, GapMax) is { } expired)
        {
            return BeginMerge(expired, isOfHead: false);
        }

        return State.Head is { } head && folder.IsMergeDue(head.Id, _settings.Kept)
            ? BeginMerge(folder.ChainOf(head.Id), isOfHead: true)
            : null;
    }

    private RunningMerge BeginMerge(List<ChainFile> chain, bool isOfHead)
    {
        var work = Detached.Run(async () =>
        {
            var merged = await _writer.MergeAsync(chain, _end.Token);
            try
            {
                await _verifier.VerifyAsync(merged.File, _end.Token);
                return merged;
            }
            catch (InvalidDataException)
            {
                // Its sources are still there, so the damaged file is of no use.
                await _store.DeleteAsync(merged.File with { IsDamaged = true }, _end.Token);
                throw;
            }
        });
        return new RunningMerge(work, chain[^1].Id, isOfHead);
    }

    private async Task EndBaseAsync()
    {
        if (_base is not { Work.IsCompleted: true } ended)
        {
            return;
        }

        // Bases that fail, or that can have no child, must not keep the cluster busy all the time.
        var unused = ended.Tails;
        (_base, _folder, _rest) = (null, null, (Time.GetTimestamp(), Time.GetElapsedTime(ended.Began)));
        if (ended.Work.IsCompletedSuccessfully)
        {
            var (file, head, lacking, _) = await ended.Work;

            // With too few journals, a child would fail at each step, and ask for another base.
            State = State with { Head = State.OnlyBases ? null : head, KeyId = ended.KeyId, BaseAt = file.Moment };
            (_tails, unused, _needsBase, HasWritten) = (ended.Tails, _tails, false, true);
            _baseProblem = lacking > 0 && State.OnlyBases ? DescribeLack(lacking) : null;
            _missedNodeAt = head?.Stores.Count == _registers.Configuration.All.Count ? null : _missedNodeAt;
            Announce(file, lacking);

            // A storage that damages every file must not be filled with bases.
            var unit = State.OnlyBases ? TimeSpans.Min(_settings.Interval, _settings.FullInterval) : _settings.Interval;
            _rest.Length += Math.Min(Math.Pow(2, _unverifiedBases++) - 1, PauseIntervalsMax) * unit;
        }
        else
        {
            _baseProblem = $"No base could be written. {ended.Work.Exception?.InnerException?.Message}";
            _rest.Length += _settings.Interval;
        }

        await unused.DisposeAsync();
    }

    private async Task EndMergeAsync()
    {
        if (_merge is not { Work.IsCompleted: true } ended)
        {
            return;
        }

        (_merge, _folder) = (null, null);
        if (ended.Work.IsCompletedSuccessfully)
        {
            var (file, lacking) = await ended.Work;
            _verifier.Trust(file);
            Announce(file, lacking);
            return;
        }

        var failure = ended.Work.Exception?.InnerException;
        if (ended.IsOfHead)
        {
            // A base needs less room than a merge, and none of the earlier files.
            _needsBase = true;
            Report($"The files cannot be merged, so a new base begins. {failure?.Message}", failure);
        }
        else
        {
            _expiryFailedAt = Time.GetTimestamp();
            Report($"The oldest files cannot be merged, so deleted data stays longer. {failure?.Message}", failure);
        }
    }

    private sealed record RunningMerge(Task<(ChainFile File, long Unreadable)> Work, string Id, bool IsOfHead);

    private sealed record RunningBase(Task<WrittenCut> Work, JournalTails Tails, string? KeyId, long Began);
}
