using CasPaxos.Changes;
using CasPaxos.Roots;

namespace CasPaxos.Registers.Roots;

/// <summary>A client that reaches the parts of its registers.</summary>
internal interface IHasParts
{
    /// <summary>The parts; null for a wrapper of a client that has none.</summary>
    PartStore? Parts { get; }
}

/// <summary>A part in a listing.</summary>
/// <param name="Index">Its index.</param>
/// <param name="Value">Its bytes; empty if they were not requested.</param>
internal readonly record struct ListedPart(long Index, ReadOnlyMemory<byte> Value);

/// <summary>A page of parts, by index. There may be none, although more pages follow.</summary>
/// <param name="Parts">The parts.</param>
/// <param name="Next">The first index of the next page; null if there is none.</param>
internal sealed record PartPage(IReadOnlyList<ListedPart> Parts, long? Next);

/// <summary>
/// Creates, reads and collects the parts of roots. Parts carry no fencing token, so that the collector can delete them.
/// Safe for concurrent use.
/// </summary>
/// <remarks>It leaves the caller's scheduler only through timers, so that the simulator can run it.</remarks>
internal sealed class PartStore
{
    /// <summary>The reason to rest after a root may have gone back. Only an operator ends it.</summary>
    public const string Loss = "accepted loss";

    private const int TriesMax = 3;

    private readonly IRegisterClient _roots;
    private readonly ChunkWindow _uploads = new(4);

    // The batches of all busy queues pass here. In the window above, they would be slow, and delay large states.
    private readonly ChunkWindow _queueUploads = new(16);
    private readonly ChunkWindow _downloads = new(8);
    private readonly CollectorRests _rests;
    private readonly PromptCollection _prompt;

    /// <param name="roots">The ordinary registers.</param>
    /// <param name="partRegisters">See <see cref="Registers"/>.</param>
    public PartStore(IRegisterClient roots, IRegisterClient partRegisters)
    {
        (_roots, Registers) = (roots, partRegisters);
        _rests = new CollectorRests(partRegisters);
        Collector = new PartCollector(roots, this);
        _prompt = new PromptCollection(Collector, roots.Time);
    }

    /// <summary>The registers of the parts, and that of <see cref="CollectorRests"/>. It takes no other keys.</summary>
    public IRegisterClient Registers { get; }

    public PartCollector Collector { get; }

    /// <summary>See <see cref="FindRefusalAsync"/>; null if this process cannot know.</summary>
    public Func<CancellationToken, ValueTask<string?>>? Gate { get; init; }

    /// <summary>Returns true if waiting does not end a refusal of the <see cref="Gate"/>.</summary>
    public Func<bool> IsRefusalLasting { get; init; } = static () => false;

    /// <summary>True if the settings of a silo ask for <see cref="Packing"/>.</summary>
    public bool Packs { get; init; }

    /// <summary>The largest value in parts that the settings allow.</summary>
    public int ValueBytesMax { get; init; } = LargeValue.BytesMax;

    /// <summary>The largest value in one piece that the settings allow.</summary>
    public Func<int> InlineBytesMax { get; init; } = static () => ChangeCatalog.PayloadBytesDefault;

    /// <summary>Returns the random half of the id of an upload.</summary>
    public Func<long> NextRandom { get; init; } = static () => Surroundings.Random.NextInt64();

    /// <summary>Returns the parts of a client; null if it is not one of this library.</summary>
    public static PartStore? Find(IRegisterClient registers) => registers.Find<IHasParts>()?.Parts;

    public static PartStore Of(IRegisterClient registers) => Find(registers) ?? throw new NotSupportedException(
        $"Logs and large values need a client of this library, not a {registers.GetType()}. Derive a decorator " +
        $"from {nameof(DelegatingRegisterClient)}.");

    /// <summary>Says why no root and no part may be created now; null if they may.</summary>
    public ValueTask<string?> FindRefusalAsync(CancellationToken cancellationToken) =>
        Gate?.Invoke(cancellationToken) ?? default;

    /// <summary>Creates a part that its root claims. The caller must not change the bytes afterwards.</summary>
    /// <exception cref="InvalidDataException">The part exists, with other bytes.</exception>
    public async Task CreateAsync(
        RegisterKey root, PartId part, ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken) =>
        ThrowIfFailed(root, await TryCreateAsync(root, part, bytes, cancellationToken));

    /// <summary>Reads a part; null if it is absent.</summary>
    public async Task<ReadOnlyMemory<byte>?> ReadAsync(
        RegisterKey root, PartId part, CancellationToken cancellationToken)
    {
        var outcome = await Registers.GetAsync(PartKeys.Of(root, part), cancellationToken);
        ThrowIfFailed(root, FailureOf(outcome));
        return outcome is Outcome.Applied { Current: { Exists: true } found }
            ? Unwrap(root, found.Payload)
            : default(ReadOnlyMemory<byte>?);
    }

    public async Task<PartPage> ListAsync(
        RegisterKey root, PartRange range, int limit, bool withValues, CancellationToken cancellationToken)
    {
        var query = new ListQuery($"{PartKeys.StemOf(root)}{range.Id:N}/")
        {
            After = range.First > 0 ? PartKeys.Of(root, new PartId(range.Id, range.First - 1)) : null,
            Through = PartKeys.Of(root, new PartId(range.Id, range.Last)),
            Limit = limit,
            WithValues = withValues,
        };
        var page = await Registers.ListAsync(query, cancellationToken);
        if (page.Unreadable is [var unreadable, ..])
        {
            ThrowIfFailed(root, new Outcome.Unavailable(unreadable.Problem, Unreadable: true));
        }

        var parts = page.Registers.Select(
            one => new ListedPart(IndexOf(one.Key), withValues ? Unwrap(root, one.Value) : default));
        return new PartPage(
            [.. parts], page.Next is { } next && IndexOf(next) is var last && last < range.Last ? last + 1 : null);

        long IndexOf(RegisterKey key) => PartKeys.TryParse(key, out var part, out _)
            ? part.Index
            : throw new InvalidDataException($"A part of register '{root}' has an invalid key.");
    }

    /// <summary>Creates the chunks of a blob that its root claims. The caller must not change it later.</summary>
    public async Task<Manifest> UploadAsync(
        RegisterKey root,
        Guid id,
        long first,
        ReadOnlyMemory<byte> blob,
        CancellationToken cancellationToken,
        bool isOfQueue = false)
    {
        var manifest = Manifest.Of(id, first, blob.Span);
        ThrowIfFailed(root, await TryUploadAsync(root, manifest, blob, cancellationToken, isOfQueue));
        return manifest;
    }

    /// <summary>Does the same as <see cref="UploadAsync"/>, but returns the failure; null for none.</summary>
    public Task<Outcome.Unavailable?> TryUploadAsync(
        RegisterKey root,
        Manifest manifest,
        ReadOnlyMemory<byte> blob,
        CancellationToken cancellationToken,
        bool isOfQueue = false) =>
        (isOfQueue ? _queueUploads : _uploads).RunAsync(
            manifest.Count,
            number =>
            {
                var (part, offset, length) = manifest.Chunk(number);
                return TryCreateAsync(root, part, blob.Slice(offset, length), cancellationToken);
            },
            cancellationToken);

    /// <summary>Reads a blob. Null if a chunk is missing: the root may have changed, so read it again.</summary>
    /// <exception cref="InvalidDataException">The chunks do not fit the manifest.</exception>
    public async Task<byte[]?> DownloadAsync(RegisterKey root, Manifest manifest, CancellationToken cancellationToken)
    {
        var (blob, failure) = await TryDownloadAsync(root, manifest, cancellationToken);
        ThrowIfFailed(root, failure);
        return blob;
    }

    /// <summary>Does the same as <see cref="DownloadAsync"/>, but returns the failure.</summary>
    public async Task<(byte[]? Blob, Outcome.Unavailable? Failure)> TryDownloadAsync(
        RegisterKey root, Manifest manifest, CancellationToken cancellationToken)
    {
        var (blob, isMissing) = (new byte[manifest.Length], false);
        var failure = await _downloads.RunAsync(manifest.Count, ReadChunkAsync, cancellationToken);
        return failure is not null || isMissing ? (null, failure)
            : Manifest.Of(manifest.Id, manifest.First, blob) == manifest ? (blob, null)
            : throw Damage(root, "their checksum is wrong");

        async Task<Outcome.Unavailable?> ReadChunkAsync(int number)
        {
            if (isMissing)
            {
                return null;
            }

            var (part, offset, length) = manifest.Chunk(number);
            var outcome = await Registers.GetAsync(PartKeys.Of(root, part), cancellationToken);
            if (outcome is Outcome.Applied { Current: { Exists: true } found })
            {
                var chunk = Unwrap(root, found.Payload);
                (chunk.Length == length ? chunk : throw Damage(root, $"part {part.Index} has the wrong size"))
                    .CopyTo(blob.AsMemory(offset));
            }
            else if (outcome is Outcome.Applied)
            {
                isMissing = true;
            }

            return FailureOf(outcome);
        }
    }

    /// <summary>Deletes the parts that a root no longer claims, and returns their number.</summary>
    public async Task<int> CollectAsync(RegisterKey root, CancellationToken cancellationToken) =>
        (int)(await Collector.CollectAsync(root, abandoned: [], isReplaced: false, cancellationToken)).Deleted;

    /// <summary>Does the same as <see cref="CollectAsync"/> in the background. Sweeps find what it leaves.</summary>
    /// <param name="root">A root that the caller has changed.</param>
    /// <param name="abandoned">An upload of the caller, whose commit has had no effect and never will.</param>
    /// <param name="isReplaced">True if the caller has just replaced the whole value.</param>
    public void CollectSoon(RegisterKey root, Guid? abandoned = null, bool isReplaced = false) =>
        _prompt.Request(root, abandoned, isReplaced);

    /// <summary>Stops all collectors, until <see cref="ResumeAsync"/> is called with the same reason.</summary>
    public Task RestAsync(string reason, CancellationToken cancellationToken) =>
        _rests.ChangeAsync(reasons => reasons.Union([reason.ReplaceLineEndings(" ")]), cancellationToken);

    /// <summary>Removes a reason to rest; for null, all of them.</summary>
    public Task ResumeAsync(string? reason, CancellationToken cancellationToken) => _rests.ChangeAsync(
        reasons => reason is null ? [] : reasons.Except([reason.ReplaceLineEndings(" ")]), cancellationToken);

    /// <summary>Returns the reasons why collectors rest; none if they work.</summary>
    public Task<IReadOnlyList<string>> RestsAsync(CancellationToken cancellationToken) =>
        _rests.ReadAsync(cancellationToken);

    public static InvalidDataException Damage(RegisterKey root, string problem) => new(
        $"The parts of register '{root}' are damaged: {problem}. Restore the register from a backup, or delete it.");

    private async Task<Outcome.Unavailable?> TryCreateAsync(
        RegisterKey root, PartId part, ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken)
    {
        var (key, value) = (PartKeys.Of(root, part), PartKeys.Wrap(root, bytes));
        for (var tries = 1; ; tries++)
        {
            // A new operation each time: it does not matter which one creates the part.
            var outcome = await Registers.CreateAsync(key, value, cancellationToken);
            if (outcome is Outcome.Refused { Current: var found } && !found.Payload.Span.SequenceEqual(value.Span))
            {
                throw Damage(root, $"part {part.Index} exists, with other bytes");
            }

            if (outcome is not Outcome.Unknown || tries == TriesMax)
            {
                return FailureOf(outcome);
            }
        }
    }

    /// <summary>A part of unknown outcome means nothing by itself, so nothing was changed for the caller.</summary>
    private static Outcome.Unavailable? FailureOf(Outcome outcome) =>
        outcome is Outcome.Unknown unknown ? new Outcome.Unavailable(unknown.Reason) : outcome as Outcome.Unavailable;

    private static ReadOnlyMemory<byte> Unwrap(RegisterKey root, ReadOnlyMemory<byte> value)
    {
        try
        {
            return PartKeys.Unwrap(root, value);
        }
        catch (FormatException)
        {
            throw Damage(root, "a part does not name it");
        }
    }

    private void ThrowIfFailed(RegisterKey root, Outcome.Unavailable? failure)
    {
        if (failure is not null)
        {
            throw _roots.ToException(root, failure);
        }
    }
}
