using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text;
using CasPaxos.Changes;
using CasPaxos.Erasing;
using CasPaxos.Locks;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// Writes the registers of an export into a cluster, by ordinary conditional changes. So the cluster can be in use, and
/// an interrupted import can be repeated.
/// </summary>
internal sealed class Importer
{
    /// <summary>
    /// The source may have gone on after the export. This is more than it can have added to a version: 30,000 in each
    /// second of a year.
    /// </summary>
    private const long VersionsSkipped = 1_000_000_000_000;

    /// <summary>Leaves room, so that the backups of the cluster can still be read.</summary>
    private const long FloorMax = ExportReader.VersionMax / 2;

    private const int PageBytesMax = 4 * 1024 * 1024;

    private static readonly DateTimeOffset ClockOrigin = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly ConcurrentDictionary<RegisterKey, Lazy<Task<ErasureResult>>> _erasures = [];
    private readonly RegisterClient _registers;
    private readonly MembershipChanges _history;
    private readonly Stream _file;
    private readonly ImportOptions _options;
    private readonly string _name;
    private readonly long _versionMax;
    private readonly long _total;

    private Importer(RegisterClient registers, Stream file, ImportOptions options, CancellationToken cancellationToken)
    {
        (_registers, _history, _file, _options) = (registers, new(registers, new MembershipOptions()), file, options);
        using var reader = new ExportReader(file);
        (Summary, _versionMax) = (new(reader.Header, options.DryRun), reader.Header.VersionFloor);
        while (reader.Read() is { } line)
        {
            cancellationToken.ThrowIfCancellationRequested();
            _versionMax = Math.Max(_versionMax, line.Version ?? 0);
            _total += IsWanted(line.Key!) ? 1 : 0;
            if (line.Value?.Length > registers.Catalog.PayloadBytesMax && IsWanted(line.Key!))
            {
                throw new InvalidOperationException(
                    $"The value of '{line.Key}' has {line.Value.Value.Length} bytes, but the limit is " +
                    $"{registers.Catalog.PayloadBytesMax}. Raise ValueBytesMax (--value-bytes-max).");
            }
        }

        _name = $"{(options.IsRestore ? "restore" : "import")} of file {reader.Tally.Trailer.Sha256[..16]} from " +
            $"cluster {reader.Header.ClusterId}";
    }

    public ImportSummary Summary { get; }

    private string Begun => $"begun: {_name}";

    private string Finished => $"finished: {_name}";

    /// <summary>Checks the whole file and the cluster, and writes nothing.</summary>
    /// <param name="registers">The cluster.</param>
    /// <param name="file">A stream that can seek. It must stay open and unchanged until the import has ended.</param>
    /// <param name="options">What to import.</param>
    /// <param name="cancellationToken">Stops the check.</param>
    /// <exception cref="InvalidDataException">The file is damaged, or not complete.</exception>
    /// <exception cref="InvalidOperationException">The file must not be imported into this cluster.</exception>
    /// <exception cref="RegisterException">Too few slots answer.</exception>
    public static async Task<Importer> CheckAsync(
        RegisterClient registers, Stream file, ImportOptions options, CancellationToken cancellationToken)
    {
        var importer = new Importer(registers, file, options, cancellationToken);
        return await importer.FindRefusalAsync(cancellationToken) is { } refusal
            ? throw new InvalidOperationException(refusal)
            : importer;
    }

    /// <summary>Imports the registers. After each page, <see cref="Summary"/> contains all results so far.</summary>
    /// <returns>The problems of each page.</returns>
    /// <exception cref="RegisterException">Too few slots answer. Some registers may be imported.</exception>
    public async IAsyncEnumerable<IReadOnlyList<ImportProblem>> RunAsync(
        Pace pace, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await RecordAsync(RaiseVersions, Begun, cancellationToken);
        pace.Expect(_total);
        using var reader = new ExportReader(_file);
        foreach (var page in ReadPages(reader, pace.PageSize))
        {
            var results = await Task.WhenAll(page.Select(async line => new ImportProblem(
                line.Key!, await pace.RetryAsync(() => ImportAsync(line, cancellationToken), cancellationToken))));
            Array.ForEach(results, one => Summary.Counts[one.Result]++);
            Summary.After = page[^1].Key;
            yield return Array.FindAll(
                results, static one => one.Result is ImportResult.Conflict or ImportResult.Unreadable);
            await pace.AddAsync(page.Count, page.Sum(static line => line.Value?.Length ?? 0L), cancellationToken);
        }

        await RecordAsync(static record => record, Finished, cancellationToken);
    }

    private async Task<string?> FindRefusalAsync(CancellationToken cancellationToken)
    {
        var (file, record) = (Summary.File, await _history.ReadAsync(cancellationToken));
        if (file.Kind == ExportKind.Salvage && !_options.AcceptLoss)
        {
            return $"The file is from a salvage. {file.Note} To use it all the same, add --accept-loss.";
        }

        if (record.Change is not null)
        {
            return "A change of the members is under way. Finish or abort it first.";
        }

        // Only a restore may go beyond. Otherwise one import could leave a cluster whose backups nobody accepts.
        if (!_options.IsRestore && _versionMax > FloorMax && file.ClusterId != record.Configuration.ClusterId)
        {
            return $"The file has the version {_versionMax}, but an import takes at most {FloorMax}. Use restore.";
        }

        const string Instead = "Restore into a new cluster, or use import.";
        return !_options.IsRestore ? null
            : file.Prefix.Length > 0 ? $"The file contains only the keys that begin with '{file.Prefix}'. Use import."
            : file.ClusterId == record.Configuration.ClusterId ? $"The file is from this cluster. {Instead}"
            : record.History.Any(one => one.What == Finished) ? $"The file was already restored here. {Instead}"
            : record.History.Any(one => one.What == Begun) ? null
            : await FindDataAsync(cancellationToken) is { } key ? $"The cluster has already used '{key}'. {Instead}"
            : null;
    }

    /// <summary>
    /// Finds a register. A deleted one counts too, because it would continue from its own, low version.
    /// </summary>
    private async Task<RegisterKey?> FindDataAsync(CancellationToken cancellationToken)
    {
        for (var query = new ListQuery(""); ;)
        {
            var page = await _registers.ScanAsync(
                query, _registers.Configuration.All, isPatient: false, cancellationToken);
            var used = page.Rows.FirstOrDefault(
                rows => IsWanted(rows.Key.Text) && rows.Any(static found => !found.Row.AcceptedBallot.IsZero));
            if (used is not null || page.Next is null)
            {
                return used?.Key;
            }

            query = query with { After = page.Next };
        }
    }

    /// <summary>Applications may use versions as fencing tokens, so they must not fall in the new cluster.</summary>
    private ConfigurationRecord RaiseVersions(ConfigurationRecord record)
    {
        var (configuration, needed) = (record.Configuration, _versionMax + VersionsSkipped);

        // With the time, a second restore of one file begins above the versions that the first one has reached.
        var byClock = Math.Min((long)(_registers.Time.GetUtcNow() - ClockOrigin).TotalMicroseconds, FloorMax);
        return configuration.ClusterId == Summary.File.ClusterId || configuration.Floors.Version >= needed
            ? record
            : new ConfigurationRecord(configuration.RaiseVersionFloor(Math.Max(needed, byClock)));
    }

    private Task RecordAsync(
        Func<ConfigurationRecord, ConfigurationRecord> next, string what, CancellationToken cancellationToken) =>
        _options.DryRun ? Task.CompletedTask : _history.RecordAsync(next, _options.By, what, cancellationToken);

    private bool IsWanted(string text) => new RegisterKey(text) is var key
        && !(key <= _options.After)
        && !SystemKeys.Contains(key)
        && text.StartsWith(_options.Prefix, StringComparison.Ordinal)
        && !_options.LeftOut.Any(prefix => text.StartsWith(prefix, StringComparison.Ordinal));

    private IEnumerable<List<ExportLine>> ReadPages(ExportReader reader, int size)
    {
        var (page, bytes) = (new List<ExportLine>(), 0L);
        while (reader.Read() is { } line)
        {
            if (!IsWanted(line.Key!))
            {
                Summary.Counts[ImportResult.Skipped]++;
                continue;
            }

            page.Add(line);
            bytes += line.Value?.Length ?? 0;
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
    }

    private async Task<ImportResult> ImportAsync(ExportLine line, CancellationToken cancellationToken)
    {
        if (line is { Value: null, Fence: null })
        {
            return ImportResult.Unreadable;
        }

        var (key, fence) = (new RegisterKey(line.Key!), line.Fence is null ? null : FencingToken.Parse(line.Fence));
        if (fence is not null && !_options.DryRun && !await TryRaiseLockAsync(fence, cancellationToken))
        {
            return ImportResult.Conflict;
        }

        if (!_options.DryRun && line.Value is { } first && await TryAsync(new Change.Create(first)) is not null)
        {
            return ImportResult.Created;
        }

        var found = (await TryAsync(new Change.Read()))!;
        fence = found.Fence?.Admits(fence) == false ? found.Fence : fence; // An import never lowers a fence.
        var (result, change) = Plan(found.Current, line.Value, raisesFence: fence != found.Fence);
        return change is null || _options.DryRun || await TryAsync(change) is not null
            ? result
            : ImportResult.Conflict; // Somebody is using the register right now.

        async Task<Outcome.Applied?> TryAsync(Change next) =>
            await (fence is null ? _registers : _registers.WithToken(fence)).ExecuteAsync(key, next, cancellationToken)
                is var outcome && outcome is Outcome.Applied or Outcome.Refused
                ? outcome as Outcome.Applied
                : throw _registers.ToException(key, outcome);
    }

    /// <summary>
    /// A lock that this cluster has already used continues from its own low version, so the fence would refuse all its
    /// holders. After an erasure, it continues from the raised floor.
    /// </summary>
    /// <returns>False if the lock is in use.</returns>
    private async Task<bool> TryRaiseLockAsync(FencingToken fence, CancellationToken cancellationToken)
    {
        if (!RegisterKey.TryFromUtf8(Encoding.UTF8.GetBytes(LockQueue.KeyPrefix + fence.LockName), out var key))
        {
            return true;
        }

        var outcome = await _registers.GetAsync(key, cancellationToken);
        var read = outcome as Outcome.Applied ?? throw _registers.ToException(key, outcome);
        return read.Position?.Version >= fence.Number
            || await _erasures.GetOrAdd(key, _ => new(() => _registers.EraseAsync(key, cancellationToken))).Value
                == ErasureResult.Erased;
    }

    /// <param name="current">The state in the cluster.</param>
    /// <param name="wanted">The value in the file; null if it has only a fence. An import deletes nothing.</param>
    /// <param name="raisesFence">True if the file has a greater fence.</param>
    private (ImportResult Result, Change? Change) Plan(
        Snapshot current, ReadOnlyMemory<byte>? wanted, bool raisesFence) =>
        wanted is not { } value || (current.Exists && current.Payload.Span.SequenceEqual(value.Span))
            ? (ImportResult.Unchanged, raisesFence ? new Change.Fence() : null)
            : !current.Exists ? (ImportResult.Created, new Change.Create(value))
            : _options.Overwrite ? (ImportResult.Overwritten, new Change.CompareAndSwap(current.ETag, value))
            : (ImportResult.Conflict, null);
}
