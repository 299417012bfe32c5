using CasPaxos.Changes;
using CasPaxos.Roots;

namespace CasPaxos.Registers.Roots;

/// <summary>Reads and writes values that may be in parts; see <see cref="LargeValue"/> (rule 35).</summary>
internal static class LargeValues
{
    /// <summary>Larger values are stored in parts.</summary>
    public const int InlineBytes = ChangeCatalog.PayloadBytesDefault;

    private const int ReadsMax = 32;

    /// <summary>Returns the whole value of a register, with the ETag that writers expect.</summary>
    /// <param name="registers">The registers.</param>
    /// <param name="key">Any register.</param>
    /// <param name="found">What a read has returned. If it was replaced since, the result is a newer value.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="InvalidDataException">The root or a part is damaged.</exception>
    public static async Task<Snapshot> ReadAsync(
        IRegisterClient registers, RegisterKey key, Snapshot found, CancellationToken cancellationToken) =>
        await TryReadAsync(registers, key, found, cancellationToken) switch
        {
            Outcome.Applied read => read.Current,
            var failure => throw registers.ToException(key, failure),
        };

    /// <summary>Does the same as <see cref="ReadAsync"/>, with the outcome of a read.</summary>
    public static async Task<Outcome> TryReadAsync(
        IRegisterClient registers, RegisterKey key, Snapshot found, CancellationToken cancellationToken)
    {
        for (var reads = 0; reads < ReadsMax; reads++)
        {
            var stored = Open(key, found);
            if (stored.Manifest is not { } manifest)
            {
                return new Outcome.Applied(stored.ETag, new Snapshot(stored.ETag, stored.Inline));
            }

            var (blob, failure) = await PartStore.Of(registers).TryDownloadAsync(key, manifest, cancellationToken);
            if (blob is not null)
            {
                return new Outcome.Applied(stored.ETag, new Snapshot(stored.ETag, blob));
            }

            // A part is missing. That is damage only if the root is unchanged.
            var outcome = failure ?? await registers.GetAsync(key, cancellationToken);
            if (outcome is not Outcome.Applied again)
            {
                return outcome;
            }

            found = again.Current.ETag != found.ETag ? again.Current : throw PartStore.Damage(key, "a part is missing");
        }

        return new Outcome.Unavailable($"The value was replaced {ReadsMax} times while its parts were read.");
    }

    /// <summary>
    /// Returns the outcome of a read, with the whole value if it is in parts. A value in one piece comes without its
    /// head of expiry, which must not be written back. Both keep the register's own ETag, which plain changes expect.
    /// </summary>
    public static async Task<Outcome> CompleteAsync(
        IRegisterClient registers, RegisterKey key, Outcome read, CancellationToken cancellationToken) =>
        read is not Outcome.Applied applied ? read
        : !Root.IsRoot(applied.Current.Payload.Span)
            ? applied with { Current = applied.Current with { Payload = ExpiryMark.SkipHead(applied.Current.Payload) } }
        : await TryReadAsync(registers, key, applied.Current, cancellationToken) switch
        {
            Outcome.Applied { Current.Exists: true } whole when whole.ETag == Open(key, applied.Current).ETag =>
                applied with { Current = applied.Current with { Payload = whole.Current.Payload } },
            Outcome.Applied whole => applied with { ETag = whole.ETag, Current = whole.Current },
            var failure => failure,
        };

    /// <summary>Replaces a value of any size if it has an ETag, as a compare-and-swap does.</summary>
    /// <returns>The outcome. It has the ETag that writers expect, but not a value that is in parts.</returns>
    /// <exception cref="ArgumentException">The value is over the limit. Nothing is sent.</exception>
    public static async Task<Outcome> WriteAsync(
        IRegisterClient registers,
        RegisterKey key,
        ETag expected,
        ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken) =>
        (await new LargeWrite(registers, key, cancellationToken).RunAsync(expected, value)).Outcome;

    /// <summary>
    /// Returns a change that gives a register a new ETag, which ends its uploads. Readers and writers go on seeing the
    /// old one. Null if that is not possible now.
    /// </summary>
    public static async Task<Change?> RenewAsync(
        PartStore parts, RegisterKey key, Snapshot register, CancellationToken cancellationToken)
    {
        var stored = Open(key, register);
        var (etag, inline, manifest) = stored;
        if (etag.IsAbsent)
        {
            return new Change.Delete(register.ETag);
        }

        if (manifest is null)
        {
            // With a header, the value might be over the limit.
            manifest = Manifest.Of(LargeValue.UploadId(register.ETag, parts.NextRandom()), 0, inline.Span);
            if (await parts.FindRefusalAsync(cancellationToken) is not null
                || await parts.TryUploadAsync(key, manifest.Value, inline, cancellationToken) is not null)
            {
                return null;
            }
        }

        return new Change.CompareAndSwap(register.ETag, LargeValue.Encode(manifest, shown: etag, stored.Mark));
    }

    /// <summary>
    /// Returns the ETag that a register shows if it is the intact root of a value above <see cref="InlineBytes"/>.
    /// </summary>
    public static ETag? FindLargeETag(Snapshot register)
    {
        try
        {
            return LargeValue.Open(register) is { Manifest.Length: > InlineBytes } stored ? stored.ETag : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    /// <inheritdoc cref="LargeValue.Open" path="/summary"/>
    /// <exception cref="InvalidDataException">The root is damaged, or has a newer format.</exception>
    public static StoredValue Open(RegisterKey key, Snapshot register)
    {
        try
        {
            return LargeValue.Open(register);
        }
        catch (FormatException failure)
        {
            throw new InvalidDataException($"Register '{key}' cannot be read. {failure.Message}", failure);
        }
    }
}
