using System.Runtime.CompilerServices;
using System.Text;
using CasPaxos.Changes;
using CasPaxos.Locks;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Membership;
using CasPaxos.Roots;

namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// Writes the registers of an export into a cluster, by ordinary conditional changes. So the cluster can be in use, and
/// an interrupted import can be repeated. Only the first restore of a cluster takes a shorter way (rule 49).
/// </summary>
internal sealed class Importer
{
    /// <summary>Leaves room for 30,000 changes in each second of a year, before JSON readers round versions.</summary>
    private const long FloorMax = ExportReader.VersionMax - 1_000_000_000_000;

    private const int PageBytesMax = 4 * 1024 * 1024;

    /// <summary>A smaller import is like any write. So one grain can be undone while a disk is almost full.</summary>
    private const int BulkBytesMin = 1024 * 1024;

    private readonly RegisterClient _registers;
    private readonly MembershipChanges _history;
    private readonly Dictionary<RegisterKey, byte[]> _kept = [];
    private readonly List<ExportLine> _last = [];
    private readonly Stream _file;
    private readonly ImportOptions _options;
    private readonly ExportSurvey _survey;
    private readonly string _name;
    private readonly RootImport? _roots;
    private readonly RegisterImport _writes;
    private readonly RoomCheck? _room;
    private FirstLoad? _load;

    private Importer(RegisterClient registers, Stream file, ExportSurvey survey, ImportOptions options)
    {
        (_registers, _history, _file, _options) = (registers, new(registers, new MembershipOptions()), file, options);
        (_survey, Summary) = (survey, new(survey.Header, options.DryRun));
        _name = RestoreState.NameOf(options.IsRestore, survey.Trailer, survey.Header.ClusterId, options.Purpose);
        _roots = options.DryRun || !(survey.HasRoots || survey.Trailer.Parts > 0)
            ? null
            : new RootImport(registers, options.Prefix is "" ? _name : $"{_name}, prefix {options.Prefix}");
        _writes = new RegisterImport(registers, options, IsOwn, survey.Logs, Surroundings.NewGuid);
        _room = survey.WantedBytes > BulkBytesMin ? new RoomCheck(registers, new MembershipOptions()) : null;
    }

    public ImportSummary Summary { get; }

    /// <summary>True if the file is from this cluster, whose versions have only risen since.</summary>
    private bool IsOwn => Summary.File.ClusterId == _registers.Configuration.ClusterId;

    private string Begun => RestoreState.Begun(_name, silosWait: _options.IsRestore);

    private string? Reason => _options.Request is { } request && Summary.File.Moment is { } moment
        ? RestoreState.ReasonOf(moment, request)
        : null;

    /// <summary>Checks that the cluster may get the file, and writes nothing.</summary>
    /// <param name="registers">The cluster.</param>
    /// <param name="file">A stream that can seek. It must stay open and unchanged until the import has ended.</param>
    /// <param name="survey">Of the file, with the registers that the options want.</param>
    /// <param name="options">What to import.</param>
    /// <param name="stop">Stops the check.</param>
    /// <exception cref="InvalidOperationException">The file must not be imported into this cluster.</exception>
    /// <exception cref="RegisterException">Too few slots answer.</exception>
    public static async Task<Importer> CheckAsync(
        RegisterClient registers, Stream file, ExportSurvey survey, ImportOptions options, CancellationToken stop)
    {
        var importer = new Importer(registers, file, survey, options);
        var refusal = options.FindRefusal(survey, registers.Catalog) ?? await importer.FindRefusalAsync(stop);
        return refusal is null ? importer : throw new InvalidOperationException(refusal);
    }

    /// <summary>Imports the registers. After each page, <see cref="Summary"/> contains all results so far.</summary>
    /// <returns>The problems of each page.</returns>
    /// <exception cref="RegisterException">Too few slots answer. Some registers may be imported.</exception>
    public async IAsyncEnumerable<IReadOnlyList<ImportProblem>> RunAsync(
        Pace pace, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var raising = new Lazy<Task<VersionRaiser>>(() => RaiseVersionsAsync(pace, cancellationToken));
        await (IsOwn || _options.DryRun ? RecordAsync(Begun, Reason, cancellationToken) : raising.Value);
        pace.Expect(_survey.Wanted);
        await StepAsync(roots => roots.BeginAsync(Summary.File.Kind == ExportKind.Salvage, cancellationToken));
        using var reader = new ExportReader(_file);
        var afterGrains = new Lazy<Task>(() => RunAfterGrainsAsync(pace, cancellationToken));
        foreach (var (page, loading) in Load(ReadPages(reader, pace.PageSize), isAhead: !pace.HasRate))
        {
            await (ComesLast(page[0]) ? afterGrains.Value : Task.CompletedTask);
            await Task.WhenAll(page.Where(static line => line.Part is not null)
                .Select(line => StepAsync(roots => roots.WriteAsync(line, cancellationToken))));
            var (loaded, isRefused) = await loading.WaitAsync(cancellationToken);
            _load = isRefused ? null : _load;
            var results = await Task.WhenAll(page.Index().Where(static one => one.Item.Part is null).Select(
                async one => new ImportProblem(
                    one.Item.Key!, loaded[one.Index] ? ImportResult.Created : await WriteAsync(one.Item))));
            Array.ForEach(results, one => Summary.Counts[one.Result]++);
            Summary.Parts += page.Count - results.Length;
            Summary.After = page.FindLast(line => !line.IsOfPart && !ComesLast(line))?.Key ?? Summary.After;
            yield return Array.FindAll(
                results, static one => one.Result is ImportResult.Conflict or ImportResult.Unreadable);
            await pace.AddAsync(page.Count, page.Sum(static line => (long)line.Bytes), cancellationToken);
            if (_room is not null && !_options.DryRun)
            {
                await _room.RequireAsync(_registers.Configuration, _registers.Configuration.All, cancellationToken);
            }
        }

        await afterGrains.Value;
        await DeleteSurplusAsync(pace, cancellationToken);
        foreach (var (key, part) in _kept)
        {
            var (current, _) = await pace.RetryAsync(
                () => _registers.Slots.ExecuteOrThrowAsync(key, new Change.Create(part), cancellationToken),
                cancellationToken);
            Summary.MetSilos |= !current.Payload.Span.SequenceEqual(part);
        }

        Summary.Warning = _writes.Obstacle is { } obstacle ? $"{Summary.Warning} {obstacle}".Trim() : Summary.Warning;
        await StepAsync(roots => roots.EndAsync(cancellationToken));
        await (_options.LeavesUnfinished ? Task.CompletedTask : FinishAsync(cancellationToken));

        Task<ImportResult> WriteAsync(ExportLine line) =>
            UnlessBusyAsync(pace, () => ImportAsync(line, raising, cancellationToken), cancellationToken);

        Task StepAsync(Func<RootImport, Task> step) =>
            _roots is null ? Task.CompletedTask : pace.RetryAsync(() => step(_roots), cancellationToken);
    }

    /// <summary>Records the end. See <see cref="ImportOptions.LeavesUnfinished"/>.</summary>
    public Task FinishAsync(CancellationToken cancellationToken) =>
        RecordAsync(RestoreState.Finished(_name), reason: null, cancellationToken);

    /// <summary>
    /// A register that changes more often than a round trip takes lets no attempt of the import through. That is a
    /// conflict with its writer, and no reason to leave the other registers out.
    /// </summary>
    private static async Task<ImportResult> UnlessBusyAsync(
        Pace pace, Func<Task<ImportResult>> import, CancellationToken cancellationToken)
    {
        var isInDoubt = false;
        try
        {
            return await pace.RetryAsync(TryAsync, cancellationToken);
        }
        catch (RegisterException failure)
            when (!isInDoubt && failure.Outcome is Outcome.Unavailable { WasOutbid: true, Unreadable: false })
        {
            return ImportResult.Conflict;
        }

        async Task<ImportResult> TryAsync()
        {
            try
            {
                return await import();
            }
            catch (RegisterOutcomeUnknownException)
            {
                isInDoubt = true; // A conflict would say that the register has stayed as it was (rule 11).
                throw;
            }
        }
    }

    private Task RunAfterGrainsAsync(Pace pace, CancellationToken stop) =>
        _options.AfterGrains is { } step ? pace.RetryAsync(() => step(Summary, stop), stop) : Task.CompletedTask;

    private async Task DeleteSurplusAsync(Pace pace, CancellationToken stop)
    {
        if (_options is { DryRun: false, Silos: { } silos })
        {
            var surplus = new SurplusPlaceholders(_registers, silos);
            await pace.RetryAsync(() => surplus.DeleteAsync([.. _last.Select(static line => line.Key!)], stop), stop);
        }
    }

    private async Task<string?> FindRefusalAsync(CancellationToken cancellationToken)
    {
        var record = await _history.ReadAsync(cancellationToken);
        if (record.Change is not null && !(IsOwn && record.Configuration.IsHandingOver))
        {
            return "A change of the members is under way. Finish or abort it first.";
        }

        if (!IsOwn && (FindRefusal(_registers.Time.GetUtcNow())
            ?? await VersionRaiser.FindRefusalAsync(_registers, cancellationToken)) is { } refusal)
        {
            return refusal;
        }

        if (_roots is not null && _survey.HasRoots && await _roots.FindRefusalAsync(cancellationToken) is { } unfit)
        {
            return $"The file has large values or logs. {unfit}";
        }

        if (_room is not null && await _room.FindRefusalAsync(_survey.WantedBytes, cancellationToken) is { } small)
        {
            return small;
        }

        return _options.IsRestore
            ? await new RestoreCheck(_registers, _options)
                .FindRefusalAsync(record, Summary.File, _name, cancellationToken)
            : null;
    }

    private long? FindFloor(DateTimeOffset now) =>
        VersionClock.FindFloor(_survey.VersionMax, _options.IgnoreFileTime ? now : Summary.File.Began, now);

    /// <summary>Explains why versions or tokens could repeat or fall; null if they cannot (rule 30).</summary>
    private string? FindRefusal(DateTimeOffset now) => FindFloor(now) switch
    {
        _ when !_options.IsRestore && _survey.VersionMax > ExportSurvey.ImportedMax =>
            $"The file has the version {_survey.VersionMax}, but an import takes at most " +
            $"{ExportSurvey.ImportedMax}. Use restore.",
        null when now < Summary.File.Began && !_options.IgnoreFileTime =>
            $"The file was begun at {Summary.File.Began:u}, but the clock of this machine shows {now:u}. Fencing " +
            "tokens could repeat. Correct the clock. If the time of the file is wrong, add --ignore-file-time.",
        null =>
            $"The version {_survey.VersionMax} of the file is ahead of the clock of this machine, {now:u}. Fencing " +
            "tokens could repeat. Correct the clock. If it is right, try again later; the wait is at most a day.",
        > FloorMax and var floor =>
            $"Versions would continue at {floor}, but the limit is {FloorMax}. Check the clock of this machine, " +
            $"{now:u}, and the greatest version of the file, {_survey.VersionMax}.",
        _ => null,
    };

    /// <summary>Applications may use versions as fencing tokens, so they must not fall in this cluster.</summary>
    private async Task<VersionRaiser> RaiseVersionsAsync(Pace pace, CancellationToken cancellationToken)
    {
        var now = _registers.Time.GetUtcNow();
        var floor = FindRefusal(now) is { } refusal ? throw new InvalidOperationException(refusal) : FindFloor(now);
        var before = _registers.Configuration;
        var raised = await _history.Commands.RecordAsync(
            record => new((before = record.Configuration).RaiseVersionFloor(floor!.Value)),
            _options.By,
            Begun,
            cancellationToken,
            Reason);
        _load = _options.IsRestore ? FirstLoad.Claim(before, raised.Configuration) : null;
        var raiser = new VersionRaiser(_registers, raised.Configuration.Floors.Version);
        await raiser.RaiseRowsAsync(_options, pace, cancellationToken);
        return raiser;
    }

    private Task RecordAsync(string what, string? reason, CancellationToken cancellation) => _options.DryRun
        ? Task.CompletedTask
        : _history.Commands.RecordAsync(static record => record, _options.By, what, cancellation, reason);

    /// <summary>Begins the load of each page, if there is a load.</summary>
    /// <param name="pages">The pages.</param>
    /// <param name="isAhead">True to stay one page ahead of the caller, so that the stores do not wait.</param>
    private IEnumerable<(List<ExportLine> Page, Task<LoadedPage> Loaded)> Load(
        IEnumerable<List<ExportLine>> pages, bool isAhead)
    {
        var sent = new Queue<(List<ExportLine>, Task<LoadedPage>)>();
        foreach (var page in pages)
        {
            sent.Enqueue((page, _load is null
                ? Task.FromResult(new LoadedPage(new bool[page.Count]))
                : PageLoad.RunAsync(_registers, _load, page.ConvertAll(ToLoad))));
            if (_load is null || !isAhead || sent.Count > 1)
            {
                yield return sent.Dequeue();
            }
        }

        while (sent.TryDequeue(out var last))
        {
            yield return last;
        }

        // A root must follow its parts, a fence needs a look at its lock, and a lifetime needs a stamp.
        (RegisterKey, ReadOnlyMemory<byte>?) ToLoad(ExportLine line) => (
            new RegisterKey(line.Key!),
            line is { Value: { } value, Fence: null, Lifetime: null } && !Root.IsRoot(value.Span)
                && !_options.Withheld.Contains(line.Key!) ? RootImport.ContentOf(value) : null);
    }

    private IEnumerable<List<ExportLine>> ReadPages(ExportReader reader, int size)
    {
        var (page, bytes) = (new List<ExportLine>(), 0L);
        foreach (var line in _options.Amend(reader.ReadAll()))
        {
            if (!_options.Wants(line.Owner))
            {
                Summary.Counts[ImportResult.Skipped] += line.IsOfPart ? 0 : 1;
                Keep(line);
                continue;
            }

            if (line.IsOfPart && _options.Withheld.Contains(line.Owner.Text))
            {
                continue;
            }

            if (ComesLast(line))
            {
                _last.Add(line);
                continue;
            }

            page.Add(line.Packed());
            bytes += line.Bytes;
            if (page.Count == size || bytes >= PageBytesMax)
            {
                yield return page;
                (page, bytes) = ([], 0);
            }
        }

        if (page.Count > 0)
        {
            yield return page;
        }

        foreach (var logs in _last.Chunk(size))
        {
            yield return [.. logs];
        }
    }

    /// <summary>Otherwise running silos would deliver events and jobs to grains that still lack states.</summary>
    private bool ComesLast(ExportLine line) => _options.IsRestore && _options.Silos?.StartsWork(line.Key!) == true;

    private void Keep(ExportLine line)
    {
        if (_options is { IsRestore: true, DryRun: false, Keep: { } keep } && line.Value is { } value)
        {
            foreach (var (key, kept) in keep(new RegisterKey(line.Key!), value))
            {
                _kept[key] = kept;
            }
        }
    }

    private async Task<ImportResult> ImportAsync(
        ExportLine line, Lazy<Task<VersionRaiser>> raising, CancellationToken cancellationToken)
    {
        var (key, fence) = (new RegisterKey(line.Key!), line.Fence is null ? null : FencingToken.Parse(line.Fence));
        if (line is { Value: null, Fence: null } || _survey.IsTorn(key))
        {
            return ImportResult.Unreadable;
        }

        if (_options.Withheld.Contains(key.Text)
            || (fence is not null && await IsHeldBelowAsync(fence, raising, cancellationToken)))
        {
            return ImportResult.Conflict;
        }

        var (result, before, after) = await _writes.WriteAsync(
            new(key, RootImport.ContentOf(line.Value), fence, _survey.HasGap(key))
            {
                Lifetime = line.Lifetime,
                Clock = Summary.File.Clock,
            },
            cancellationToken);

        // If the cluster is behind its own file, all its stores were put back to an earlier state.
        if (!_options.DryRun && (raising.IsValueCreated || before < line.Version))
        {
            var raiser = await raising.Value;
            await raiser.RaiseAsync(key, result == ImportResult.Conflict ? long.MaxValue : after, cancellationToken);
        }

        // Without its root, a log with a gap would look empty to its application.
        return result != ImportResult.Conflict && _survey.HasGap(key) ? ImportResult.Unreadable : result;
    }

    /// <summary>True if the fence would refuse the present holder of its lock. Later ones get greater tokens.</summary>
    private async Task<bool> IsHeldBelowAsync(
        FencingToken fence, Lazy<Task<VersionRaiser>> raising, CancellationToken cancellationToken)
    {
        if (!RegisterKey.TryFromUtf8(Encoding.UTF8.GetBytes(LockQueue.KeyPrefix + fence.LockName), out var key))
        {
            return false;
        }

        var outcome = await _registers.GetAsync(key, cancellationToken);
        var read = outcome as Outcome.Applied ?? throw _registers.ToException(key, outcome);
        if (raising.IsValueCreated)
        {
            // Slots in grain storage have not listed the lock.
            await (await raising.Value).RaiseAsync(key, read.Position?.Version ?? 0, cancellationToken);
        }

        return LockQueue.TryRead(read.Current) is [{ GrantedAt: var token }, ..] && token < fence.Number;
    }
}
