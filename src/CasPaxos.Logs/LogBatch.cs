using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using CasPaxos.Logs.Formats;
using CasPaxos.Logs.Storage;

namespace CasPaxos.Logs;

/// <summary>
/// Entries that are appended together or not at all. The object remembers its attempts: however often it is appended to
/// a log, the log gets its entries once.
/// </summary>
public sealed class LogBatch
{
    /// <summary>The greatest size of a batch, and of a snapshot: 1 GiB.</summary>
    public const int BytesMax = 1 << 30;

    private readonly Guid? _givenId;
    private StrongBox<ReadOnlyMemory<byte>>? _stored;
    private ImmutableDictionary<RegisterKey, Attempt> _attempts = ImmutableDictionary<RegisterKey, Attempt>.Empty;

    /// <summary>Makes a batch from copies of the entries.</summary>
    /// <param name="entries">One or more. An entry may be empty.</param>
    /// <exception cref="ArgumentException">There is no entry, or the entries are too large.</exception>
    public LogBatch(params IReadOnlyList<ReadOnlyMemory<byte>> entries)
        : this(Guid.NewGuid(), entries)
    {
    }

    internal LogBatch(Guid randomId, IReadOnlyList<ReadOnlyMemory<byte>> entries)
    {
        ArgumentNullException.ThrowIfNull(entries);
        (RandomId, Count, Bytes) = (randomId, entries.Count, entries.Sum(static entry => (long)entry.Length));
        if (Count == 0 || Bytes > BytesMax)
        {
            throw new ArgumentException(
                $"A batch has 1 or more entries, with at most {BytesMax} bytes in all; this one has {Count} with " +
                $"{Bytes} bytes.",
                nameof(entries));
        }

        Content = SegmentFormat.EncodeEntries(entries);
    }

    /// <summary>
    /// Random, unless it is set. To repeat an append from another process, give the batch the same id, and append it
    /// with the same expected index.
    /// </summary>
    public Guid Id
    {
        get => _givenId ?? RandomId;
        init => _givenId = value;
    }

    /// <summary>The number of entries.</summary>
    public int Count { get; }

    /// <summary>The bytes of all entries.</summary>
    public long Bytes { get; }

    /// <summary>True if another process may have appended it.</summary>
    internal bool HasGivenId => _givenId is not null;

    internal ReadOnlyMemory<byte> Content { get; }

    private Guid RandomId { get; }

    /// <summary>The first call decides, because every attempt must upload the same bytes (rule 37).</summary>
    internal ReadOnlyMemory<byte> ToStored(bool packs) =>
        LazyInitializer.EnsureInitialized(ref _stored, () => new(packs ? PackedEntries.Pack(Content) : Content)).Value;

    internal Attempt AttemptOn(RegisterKey log) =>
        ImmutableInterlocked.GetOrAdd(ref _attempts, log, static (_, id) => new Attempt(id), Id);
}
