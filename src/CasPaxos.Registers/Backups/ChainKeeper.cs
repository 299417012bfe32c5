using CasPaxos.Increments;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Registers.Backups;

/// <summary>How a continuous backup is written.</summary>
/// <param name="Interval">The time between two increments.</param>
/// <param name="FullInterval">The time between two bases, if the members have no journals.</param>
/// <param name="Kept">How far back a restore must reach.</param>
/// <param name="Rate">The registers that a base reads in a second.</param>
/// <param name="NewLogs">Returns what checks the logs of one base; it may return null.</param>
internal sealed record ChainSettings(
    TimeSpan Interval, TimeSpan FullInterval, TimeSpan Kept, int Rate, Func<ILogSurvey?> NewLogs);

/// <summary>What one writer of a continuous backup hands over to the next.</summary>
internal sealed record ChainState
{
    public ChainHead? Head { get; init; }

    /// <summary>The id of the key with which the head's chain began; null for none.</summary>
    public string? KeyId { get; init; }

    /// <summary>When the last base was read from the cluster. A merged one keeps all mistakes of its chain.</summary>
    public DateTimeOffset? BaseAt { get; init; }

    /// <summary>The first and the last moment whose whole chain a listing has shown (rule 48).</summary>
    public DateTimeOffset? Oldest { get; init; }

    /// <inheritdoc cref="Oldest"/>
    public DateTimeOffset? Newest { get; init; }

    /// <summary>True if the members have no journals, so that there are only bases.</summary>
    public bool OnlyBases { get; init; }
}

/// <summary>
/// Keeps the continuous backup of a cluster going: an increment at each step, and bases, merges and deletions when they
/// are due. Two keepers only waste work (rule 47). One caller at a time.
/// </summary>
internal sealed class ChainKeeper : IAsyncDisposable
{
    /// <summary>So that deletions delay no increment for long.</summary>
    private const int DeletionsMax = 200;

    private static readonly TimeSpan BaseAgeMax = TimeSpan.FromDays(30);
    private static readonly TimeSpan MissedNodePause = TimeSpan.FromHours(6);

    private readonly CancellationTokenSource _end = new();
    private readonly RegisterClient _registers;
    private readonly ChainStore _store;
    private readonly ChainSettings _settings;
    private readonly ChainWriter _writer;
    private JournalTails _tails;
    private ChainFolder? _folder;
    private RunningBase? _base;
    private Task<(ChainFile File, long Unreadable)>? _merge;
    private (long From, TimeSpan Length) _rest;
    private string? _baseProblem;
    private bool _needsBase;
    private long? _missedNodeAt;

    public ChainKeeper(RegisterClient registers, ChainStore store, ChainSettings settings, ChainState state)
    {
        (_registers, _store, _settings, State) = (registers, store, settings, state);
        (_writer, _tails) = (new ChainWriter(registers, store, settings), NewTails());
    }

    public ChainState State { get; private set; }

    /// <summary>Gets each base that is in the storage.</summary>
    public Action<ChainFile>? WroteBase { get; init; }

    /// <summary>Gets a problem that stops no backup.</summary>
    public Action<string>? Warn { get; init; }

    /// <summary>True if this keeper has written a file.</summary>
    public bool HasWritten { get; private set; }

    /// <summary>The base that is being written, after which a step should follow at once; null for none.</summary>
    public Task? Base => _base?.Work;

    /// <summary>The merge that is under way; null for none.</summary>
    public Task? Merge => _merge;

    private TimeProvider Time => _registers.Time;

    /// <summary>Does what is due. Throws if the cluster or the storage fails, and can then be repeated.</summary>
    /// <param name="readKeys">Returns the present keys; null for none. So a new key needs no restart.</param>
    /// <param name="stop">Stops the step, but not a base or a merge.</param>
    /// <returns>Why the backup is not as it should be; null if it is.</returns>
    public async Task<string?> StepAsync(Func<BackupKeys?> readKeys, CancellationToken stop)
    {
        await EndBaseAsync();
        await EndMergeAsync();
        _store.Keys = readKeys();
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
        await BeginJobsAsync(_folder, stop);
        return _baseProblem ?? (lacking > 0 ? DescribeLack(lacking) : null);
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await Task.WhenAll(Base ?? Task.CompletedTask, Merge ?? Task.CompletedTask)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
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
        (lacking > 0 ? Warn : null)?.Invoke(DescribeLack(lacking));
    }

    private JournalTails NewTails() =>
        new(_registers, TimeSpan.FromSeconds(Math.Clamp(_settings.Interval.TotalSeconds / 30, 0.2, 2)));

    /// <summary>Finds out what can be restored, and deletes what is no longer needed.</summary>
    private async Task<ChainFolder> ListAsync(CancellationToken stop)
    {
        var folder = new ChainFolder(
            await _store.ListAsync(ChainFile.FolderOf(_registers.Configuration.ClusterId), stop));
        if (State.Head is { } head && !folder.CanRestore(head.Id))
        {
            Warn?.Invoke("The place lacks files of the latest chain, so a new base begins. Do all silos share it?");
            State = State with { Head = null };
        }

        var gapMax = 2 * (State.OnlyBases ? _settings.FullInterval : _settings.Interval);
        var unneeded = folder.FindUnneeded(State.Head?.Id, _settings.Kept, gapMax).Take(DeletionsMax).ToHashSet();
        var kept = folder.Restorable.Where(file => !unneeded.Contains(file)).ToList();
        State = State with { Oldest = kept.FirstOrDefault()?.Moment, Newest = kept.LastOrDefault()?.Moment };
        try
        {
            foreach (var file in folder.Files.Reverse().Where(unneeded.Contains))
            {
                await _store.DeleteAsync(file, stop);
            }
        }
        catch (IOException failure)
        {
            Warn?.Invoke($"Old files cannot be deleted. {failure.Message}");
        }

        return folder;
    }

    private async Task BeginJobsAsync(ChainFolder folder, CancellationToken stop)
    {
        State = State with { OnlyBases = !await _writer.HasJournalsAsync(stop) };
        State = State.OnlyBases ? State with { Head = null } : State;
        if (_base is not null || Time.GetElapsedTime(_rest.From) < _rest.Length)
        {
            return;
        }

        // A date in the future comes from a wrong clock, and must not stop the bases.
        var (age, keyId) = ((Time.GetUtcNow() - State.BaseAt)?.Duration(), _store.Keys?.Current.Id);
        if (_needsBase || keyId != State.KeyId || State.Newest is null
            || !(age < (State.OnlyBases ? _settings.FullInterval : BaseAgeMax))
            || State is { Head: null, OnlyBases: false })
        {
            var tails = NewTails();
            var work = Task.Run(
                () => _writer.WriteBaseAsync(folder.NextNumber, tails, _end.Token), CancellationToken.None);
            _base = new RunningBase(work, tails, keyId, Time.GetTimestamp());
        }
        else if (_merge is null && State.Head is { } head && folder.IsMergeDue(head.Id, _settings.Kept))
        {
            _merge = Task.Run(() => _writer.MergeAsync(folder.ChainOf(head.Id), _end.Token), CancellationToken.None);
        }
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
            State = State with { Head = head, KeyId = ended.KeyId, BaseAt = file.Moment };
            (_tails, unused, _needsBase, HasWritten) = (ended.Tails, _tails, false, true);
            _baseProblem = lacking > 0 && State.OnlyBases ? DescribeLack(lacking) : null;
            _missedNodeAt = head?.Stores.Count == _registers.Configuration.All.Count ? null : _missedNodeAt;
            Announce(file, lacking);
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
        if (_merge is not { IsCompleted: true } ended)
        {
            return;
        }

        (_merge, _folder) = (null, null);
        if (ended.IsCompletedSuccessfully)
        {
            var (file, lacking) = await ended;
            Announce(file, lacking);
            return;
        }

        // A base needs less room than a merge, and none of the earlier files.
        _needsBase = true;
        Warn?.Invoke($"The files cannot be merged, so a new base begins. {ended.Exception?.InnerException?.Message}");
    }

    private sealed record RunningBase(Task<WrittenCut> Work, JournalTails Tails, string? KeyId, long Began);
}
