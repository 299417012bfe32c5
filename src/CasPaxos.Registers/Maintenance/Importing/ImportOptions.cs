using System.Text.Json.Serialization;
using CasPaxos.Changes;

namespace CasPaxos.Registers.Maintenance;

/// <summary>What an import does.</summary>
/// <param name="By">Who does it, for the history of the cluster.</param>
/// <param name="LeftOut">
/// Prefixes of keys that describe running processes, and so mean nothing in another cluster.
/// </param>
internal sealed record ImportOptions(string By, IReadOnlyList<string> LeftOut)
{
    /// <summary>True to refuse everything except a file with all registers, and a new cluster.</summary>
    public bool IsRestore { get; init; }

    /// <summary>Only keys that begin with this text are imported.</summary>
    public string Prefix { get; init; } = "";

    /// <summary>Only keys above this one are imported; null for all.</summary>
    public RegisterKey? After { get; init; }

    /// <summary>True to replace other values, even while somebody changes them. Otherwise they are conflicts.</summary>
    public bool Overwrite { get; init; }

    /// <summary>Says in the history of the cluster what the import is for; null for nothing.</summary>
    public string? Purpose { get; init; }

    /// <summary>What has led to the file, if it is a moment of a continuous backup. The history records it.</summary>
    public MomentRequest? Request { get; init; }

    /// <summary>True if the caller has further steps, after which it records the end itself.</summary>
    public bool LeavesUnfinished { get; init; }

    /// <summary>True to report what would happen, and to change nothing.</summary>
    public bool DryRun { get; init; }

    /// <summary>
    /// True to accept a file from <see cref="Salvage"/> or with undecidable transactions, to restore one that does not
    /// show one moment, and to replace what a silo has loaded.
    /// </summary>
    public bool AcceptLoss { get; init; }

    /// <summary>True if the time in the file is wrong, and the clock of this process is right.</summary>
    public bool IgnoreFileTime { get; init; }

    /// <summary>
    /// Returns the registers that a restore creates in place of a left-out one, unless they exist. The last value of a
    /// key counts.
    /// </summary>
    public Func<RegisterKey, ReadOnlyMemory<byte>, IEnumerable<(RegisterKey Key, byte[] Value)>>? Keep { get; init; }

    /// <summary>Null if no silo can run on the cluster.</summary>
    public ISiloWrites? Silos { get; init; }

    /// <summary>Returns the lines to import in place of those of the file.</summary>
    public Func<IEnumerable<ExportLine>, IEnumerable<ExportLine>> Amend { get; init; } = static lines => lines;

    /// <summary>The keys of registers that stay as they are, even if they are absent. They are conflicts.</summary>
    public IReadOnlySet<string> Withheld { get; init; } = new HashSet<string>();

    /// <summary>The newest headers of the place that the file is from, the last cluster last.</summary>
    public IReadOnlyList<ExportHeader> Later { get; init; } = [];

    /// <summary>Runs once, when the file is read, and all is written except the registers that start work.</summary>
    public Func<ImportSummary, CancellationToken, Task>? AfterGrains { get; init; }

    /// <summary>Returns false if a present value must not be overwritten yet; null if every one may.</summary>
    public Func<RegisterKey, Snapshot, CancellationToken, Task<bool>>? MayReplace { get; init; }

    /// <inheritdoc cref="ISiloWrites.IsPlaceholder"/>
    public bool IsPlaceholder(RegisterKey key, Snapshot present) =>
        IsRestore && Silos?.IsPlaceholder(key, present) == true;

    /// <summary>True if the options include a register.</summary>
    public bool Wants(RegisterKey key) => !(key <= After)
        && !SystemKeys.Contains(key)
        && key.Text.StartsWith(Prefix, StringComparison.Ordinal)
        && !LeftOut.Any(prefix => key.Text.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>Says why no cluster with these limits may get a file; null if one may.</summary>
    public string? FindRefusal(ExportSurvey file, ChangeCatalog limits) =>
        file.Largest.Bytes > limits.PayloadBytesMax
            ? $"The value of '{file.Largest.Key}' has {file.Largest.Bytes} bytes, but the limit is " +
                $"{limits.PayloadBytesMax}. Raise ValueBytesMax (--value-bytes-max)."
        : file.Header.Kind == ExportKind.Salvage && !AcceptLoss
            ? $"The file is from a salvage. {file.Header.Note} To use it all the same, add --accept-loss."
        : Prefix is not "" && After is null && file.Wanted == 0
            ? $"The file has nothing to import under '{Prefix}'. The keys of grain states begin with 'grains/', " +
                "and those of logs with 'caspaxos/logs/'."
        : IsRestore && file.Header.Kind == ExportKind.Undo
            ? "The file contains only what an undo has replaced. Use undo."
        : IsRestore && file.Header.Prefix.Length > 0
            ? $"The file contains only the keys that begin with '{file.Header.Prefix}'. Use import."
        : IsRestore && !file.Header.OneMoment && !AcceptLoss
            ? "The file is a non-atomic export, so the restored registers may not fit together: money that moved " +
                "between two grains may be in both or in neither. Restore a consistent snapshot, or add --accept-loss."
        : null;
}

/// <summary>What an import has done with a register of its file.</summary>
internal enum ImportResult
{
    Created,
    Overwritten,

    /// <summary>The register already had this value.</summary>
    Unchanged,

    /// <summary>The register has another value, or its fence was removed. It stays as it is.</summary>
    Conflict,

    /// <summary>The file has no value for the register, or only some of the parts of its log.</summary>
    Unreadable,

    /// <summary>The options exclude the register.</summary>
    Skipped,

    /// <summary>The register already had this value, and has got the fence of the file.</summary>
    Fenced,
}

/// <summary>A register that an import has not given the value of its file.</summary>
internal sealed record ImportProblem(string Key, ImportResult Result);

/// <summary>The results of an import so far. Its JSON is shown to operators.</summary>
/// <param name="File">Describes the file.</param>
/// <param name="DryRun">True if the counts only say what would happen.</param>
internal sealed record ImportSummary(ExportHeader File, bool DryRun)
{
    /// <summary>All registers up to this key are done; null if none is.</summary>
    public string? After { get; set; }

    /// <summary>True if silos of the file's Orleans cluster had joined before the restore began.</summary>
    public bool MetSilos { get; set; }

    /// <summary>The silos that were asked to deactivate the restored grains; null if none has run.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DeactivatedSilos? Silos { get; set; }

    /// <summary>What the operator must check after the import; null for nothing.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Warning { get; set; }

    public Dictionary<ImportResult, long> Counts { get; } =
        Enum.GetValues<ImportResult>().ToDictionary(static result => result, static _ => 0L);

    /// <summary>The parts of large values and logs. They do not count as registers.</summary>
    public long Parts { get; set; }

    /// <summary>The registers that have not got the value of the file.</summary>
    public long Problems => Counts[ImportResult.Conflict] + Counts[ImportResult.Unreadable];
}
