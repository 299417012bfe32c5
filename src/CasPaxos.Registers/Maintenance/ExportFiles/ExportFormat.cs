using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using CasPaxos.Records;
using CasPaxos.Roots;

namespace CasPaxos.Registers.Maintenance;

// An export is a file of JSON lines: a header, one line for each register in the order of the keys, and a trailer.
// The parts of large values and logs are outside this order. They come before their roots, and may be repeated.

/// <summary>How a file was made.</summary>
internal enum ExportKind
{
    /// <summary>By linearizable reads.</summary>
    Export,

    /// <summary>All registers with the configuration: at one moment, or by linearizable reads.</summary>
    Backup,

    /// <summary>From slots that are no quorum.</summary>
    Salvage,

    /// <summary>The registers that have changed between two moments. Earlier releases refuse this kind.</summary>
    Increment,

    /// <summary>The registers of an undo's target before that undo. Releases up to 0.4 refuse this kind.</summary>
    Undo,
}

/// <summary>What a file of the kind <see cref="ExportKind.Undo"/> covers.</summary>
/// <param name="Service">The service of the grains; null for a key.</param>
/// <param name="Grains">
/// A type, or a type and a key, escaped as in the key of a state; null for a key. A list has its name here, which fits
/// no grain, so release 0.8 refuses the file.
/// </param>
/// <param name="Key">One register; null for grains.</param>
/// <param name="DoneMoves">The keys of the moves from other storages that were done at that time.</param>
internal sealed record UndoScope(string? Service, string? Grains, string? Key, IReadOnlyList<string> DoneMoves)
{
    /// <summary>The escaped grains of a list; null for any other target.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public HashSet<string>? Listed { get; init; }
}

/// <summary>Repeats what the name of a file in a continuous backup says, so that a swapped file is noticed.</summary>
internal sealed record ChainLink(string Id, string? Parent);

/// <summary>The first line of an export.</summary>
/// <param name="Format">The version of the format.</param>
/// <param name="Kind">How the file was made.</param>
/// <param name="ClusterId">The cluster that it is from.</param>
/// <param name="Began">When the export began.</param>
/// <param name="Prefix">The file contains only keys that begin with this text.</param>
/// <param name="VersionFloor">The version floor of the cluster's configuration (rule 19).</param>
/// <param name="Configuration">In a backup: the members and their history, for people to read.</param>
internal sealed record ExportHeader(
    int Format,
    ExportKind Kind,
    Guid ClusterId,
    DateTimeOffset Began,
    string Prefix,
    long VersionFloor,
    JsonElement? Configuration = null)
{
    public const int FormatNow = 1;

    /// <summary>The moment that all lines show; null for a listing.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? Moment { get; init; }

    /// <summary>Names the snapshots of that moment, so that an interrupted backup can go on.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Cut { get; init; }

    /// <summary>Null unless the file belongs to a continuous backup.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ChainLink? Link { get; init; }

    /// <summary>Null unless an undo has saved the file.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public UndoScope? Undone { get; init; }

    /// <summary>In a backup: the kinds of keys that the grain classes have had, for a rehearsal.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public JsonObject? GrainKeys { get; init; }

    /// <summary>In a backup: the grains erased last, so that the restore of an earlier one leaves them out.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public JsonObject? Forgotten { get; init; }

    /// <summary>The clock of <see cref="ExportLine.Lifetime"/> before the first line was read; null for none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ClockReading? Clock { get; init; }

    /// <summary>In a backup: true if its author has asked for a listing.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Listing { get; init; }

    public bool OneMoment => Moment is not null;

    /// <summary>True for a backup that should have shown one moment, and does not.</summary>
    [JsonIgnore]
    public bool IsTorn => Kind == ExportKind.Backup && !OneMoment && !Listing;

    /// <summary>What a reader must know about the file.</summary>
    public string Note => Kind == ExportKind.Salvage
        ? "NOT AGREED: no quorum has confirmed these values. Acknowledged changes may be missing, deleted registers " +
            "may be present, and changes that were never acknowledged may be included."
        : Moment is { } moment
            ? $"The file shows one moment, {moment:u}: a state that a power failure could have left."
        : "Each register has a value that it had during the export. The registers were read one after the other, so " +
            "the file does not show one moment.";

    /// <exception cref="InvalidDataException">The file is an increment.</exception>
    public ExportHeader RequireWhole() => Kind != ExportKind.Increment ? this : throw new InvalidDataException(
        "The file is an increment of a continuous backup. Name the folder that contains it instead.");
}

/// <summary>A later line of an export: a register, a register that could not be read, or the trailer.</summary>
internal sealed record ExportLine
{
    private const JsonIgnoreCondition IfSet = JsonIgnoreCondition.WhenWritingNull;

    [JsonIgnore(Condition = IfSet)]
    public string? Key { get; init; }

    [JsonIgnore(Condition = IfSet)]
    public long? Version { get; init; }

    [JsonIgnore(Condition = IfSet)]
    public string? Etag { get; init; }

    /// <summary>In the file, it is base64.</summary>
    [JsonIgnore(Condition = IfSet)]
    public ReadOnlyMemory<byte>? Value { get; init; }

    /// <summary>
    /// The value of a part. Earlier releases refuse such a line. They would skip one with a <see cref="Value"/>, and
    /// restore its root without it.
    /// </summary>
    [JsonIgnore(Condition = IfSet)]
    public ReadOnlyMemory<byte>? Part { get; init; }

    /// <summary>
    /// True if the cluster holds the <see cref="Value"/> compressed. Earlier releases ignore this, and import the value
    /// as it is in the file.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool StoredCompressed { get; init; }

    /// <summary>The fence of the register. A deleted register has a line only if it has one (rule 26).</summary>
    [JsonIgnore(Condition = IfSet)]
    public string? Fence { get; init; }

    /// <summary>The deadline of the register. Releases up to 0.8 ignore it, and import a permanent register.</summary>
    [JsonIgnore(Condition = IfSet)]
    public Lifetime? Lifetime { get; init; }

    /// <summary>Why the register has no value in the file.</summary>
    [JsonIgnore(Condition = IfSet)]
    public string? Unreadable { get; init; }

    /// <summary>Only in an increment: the register no longer exists.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Deleted { get; init; }

    [JsonIgnore(Condition = IfSet)]
    public ExportTrailer? End { get; init; }

    /// <summary>The size of the value.</summary>
    [JsonIgnore]
    public int Bytes => (Value ?? Part)?.Length ?? 0;

    [JsonIgnore]
    public bool IsOfPart => PartKeys.Contains(Key!);

    /// <summary>The register itself; for a part, its root. An unreadable part may show only its beginning.</summary>
    /// <exception cref="FormatException">The line is no valid part.</exception>
    [JsonIgnore]
    public RegisterKey Owner => Part is { } bytes ? PartKeys.RootOf(new RegisterKey(Key!), bytes.Span)
        : new(PartKeys.FindRootBeginning(Key!) is [_, ..] root ? root : Key!);

    public static ExportLine Of(RegisterKey key, ETag etag, ReadOnlyMemory<byte> value, FencingToken? fence = null)
    {
        if (PartKeys.Contains(key.Text))
        {
            return new ExportLine { Key = key.Text, Part = value };
        }

        var line = new ExportLine { Key = key.Text, Etag = etag.ToString(), Fence = fence?.ToString() };
        return etag.IsAbsent ? line : line with { Version = etag.Version, Value = value };
    }

    public static ExportLine Of(ListedRegister register) =>
        Of(register.Key, register.ETag, register.Value, register.Fence) with { Lifetime = register.Lifetime };

    /// <summary>Returns the line for the readers of a file, which know nothing of compression.</summary>
    public ExportLine Unpacked() => Value is { } value && PackedState.TryUnpack(Key!, value.Span) is { } plain
        ? this with { Value = plain, StoredCompressed = true }
        : this;

    /// <summary>Undoes <see cref="Unpacked"/>, so that a restored cluster needs no more room.</summary>
    public ExportLine Packed() =>
        StoredCompressed && Value is { } value && PackedState.TryPack(value.Span) is { } packed
            ? this with { Value = packed, StoredCompressed = false }
            : this;
}

/// <summary>The end of an export. A file without it is not complete.</summary>
/// <param name="Registers">The registers with a value or a fence.</param>
/// <param name="Unreadable">The registers without one.</param>
/// <param name="Sha256">The SHA-256 of all earlier lines, in hexadecimal digits.</param>
internal sealed record ExportTrailer(long Registers, long Unreadable, string Sha256)
{
    /// <summary>
    /// Confirms the moment in the header. An earlier release would continue an interrupted file as a listing.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool OneMoment { get; init; }

    /// <summary>The lines with a part. They do not count as registers.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long Parts { get; init; }
}

/// <summary>Sums up the lines of an export, for its writer and for its reader.</summary>
internal sealed class ExportTally : IDisposable
{
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);

    private long _registers;
    private long _unreadable;
    private long _parts;

    /// <summary>The size of the lines so far.</summary>
    public long Bytes { get; private set; }

    /// <summary>The last key so far, except those of parts; null if there is none.</summary>
    public RegisterKey? Last { get; private set; }

    /// <summary>The key of the last line, also that of a part.</summary>
    public RegisterKey? LastLine { get; private set; }

    public ExportTrailer Trailer =>
        new(_registers, _unreadable, Convert.ToHexStringLower(_hash.GetCurrentHash())) { Parts = _parts };

    /// <param name="bytes">The line, with its line break.</param>
    /// <param name="line">Its register; null for the header.</param>
    public void Add(ReadOnlySpan<byte> bytes, ExportLine? line)
    {
        _hash.AppendData(bytes);
        Bytes += bytes.Length;
        if (line is not null)
        {
            LastLine = new RegisterKey(line.Key!);
            Last = line.IsOfPart ? Last : LastLine;
            _ = line.Part is not null ? _parts++
                : line is { Value: null, Fence: null, Deleted: false } ? _unreadable++
                : _registers++;
        }
    }

    /// <summary>Forgets all lines.</summary>
    public void Reset()
    {
        _hash.GetHashAndReset();
        (_registers, _unreadable, _parts, Bytes, Last, LastLine) = (0, 0, 0, 0, null, null);
    }

    public void Dispose() => _hash.Dispose();
}
