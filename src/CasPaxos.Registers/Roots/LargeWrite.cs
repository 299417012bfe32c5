using CasPaxos.Changes;
using CasPaxos.Roots;

namespace CasPaxos.Registers.Roots;

/// <summary>One conditional change of a value that is in parts, or was, or will be (rule 35).</summary>
/// <param name="registers">The registers.</param>
/// <param name="key">The root.</param>
/// <param name="cancellationToken">Stops waiting. The outcome then says what is known.</param>
internal sealed class LargeWrite(IRegisterClient registers, RegisterKey key, CancellationToken cancellationToken)
{
    /// <summary>How often it begins again after changes of the root that leave the value as it is.</summary>
    private const int RestartsMax = 8;

    private const int Mebibyte = 1024 * 1024;

    private readonly PartStore? _parts = PartStore.Find(registers);

    /// <summary>Makes an operation on the root, with the caller's token.</summary>
    public Func<Change, Operation> NewOperation { get; init; } =
        static change => new Operation(new OperationId(Surroundings.NewGuid()), change);

    /// <summary>The time of each operation on the root. The upload as a whole has no limit.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>The mark of a value that may expire.</summary>
    public ExpiryMark Mark { get; init; }

    /// <summary>The register, if the caller has already had a false conflict with it.</summary>
    public Snapshot? Found { get; init; }

    /// <summary>True if a refusal came only from a change of the root that writers must not notice.</summary>
    public static bool IsFalseConflict(RegisterKey key, Outcome outcome, ETag expected) =>
        outcome is Outcome.Refused { Reason: RefusalReason.ETagMismatch } refused
        && LargeValues.Open(key, refused.Current).ETag == expected;

    /// <param name="expected">The ETag that the caller has read.</param>
    /// <param name="value">The new value, which the caller does not change any more; null to delete it.</param>
    /// <returns>The outcome, and the operation to retry if it is unknown.</returns>
    /// <exception cref="ArgumentException">The value is over the limit. Nothing is sent.</exception>
    public async Task<(Outcome Outcome, Operation? Commit)> RunAsync(ETag expected, ReadOnlyMemory<byte>? value)
    {
        var isLarge = value is { Length: > LargeValues.InlineBytes and var length } && await UsesPartsAsync(length);
        var (own, hasParts) = (Found?.ETag ?? expected, isLarge || Root.IsRoot((Found ?? default).Payload.Span));
        for (var restarts = 0; restarts < RestartsMax; restarts++)
        {
            var (payload, upload) = (value is { } whole && !isLarge ? Mark.Attach(whole) : value, default(Guid?));
            if (isLarge)
            {
                (own, var failure) = await FindRootAsync(expected);
                upload = LargeValue.UploadId(own, _parts!.NextRandom());
                var manifest = Manifest.Of(upload.Value, 0, value!.Value.Span);
                if ((failure ?? await UploadAsync(manifest, value.Value)) is { } stopped)
                {
                    return (stopped, null);
                }

                payload = LargeValue.Encode(manifest, shown: null, Mark);
            }

            var commit = NewOperation(
                payload is { } bytes ? new Change.CompareAndSwap(own, bytes) : new Change.Delete(own));
            var outcome = await ExecuteAsync(commit);
            if (hasParts)
            {
                var isOver = outcome is Outcome.Unavailable or Outcome.Refused;
                _parts?.CollectSoon(key, abandoned: isOver ? upload : null, isReplaced: outcome is Outcome.Applied);
            }

            if (!IsFalseConflict(key, outcome, expected) || ((Outcome.Refused)outcome).Current.ETag == own)
            {
                return (Shown(outcome), commit);
            }

            var current = ((Outcome.Refused)outcome).Current;
            (own, hasParts) = (current.ETag, hasParts || Root.IsRoot(current.Payload.Span));
        }

        return (new Outcome.Unavailable($"The register has changed {RestartsMax} times during the write."), null);
    }

    /// <summary>False if a value must be stored in one piece, because this client or cluster has no parts.</summary>
    private async Task<bool> UsesPartsAsync(int length)
    {
        if (_parts is null)
        {
            return false;
        }

        if (length > _parts.ValueBytesMax)
        {
            throw new ArgumentException(_parts.ValueBytesMax == LargeValue.BytesMax
                ? $"A value of {length} bytes is over the limit of 64 MiB ({64 * Mebibyte} bytes), which is the most " +
                    "that the setting ValueBytesMax allows. Store less, or divide it among several keys."
                : $"A value of {length} bytes is over the limit of {_parts.ValueBytesMax} bytes. Store less, or " +
                    "raise or remove the setting ValueBytesMax, such as CasPaxos:ValueBytesMax, on every silo.");
        }

        var refusal = await _parts.FindRefusalAsync(cancellationToken);
        return refusal is null || (length <= _parts.InlineBytesMax() ? false : throw new ArgumentException(
            $"A value of {length} bytes is over the limit of {_parts.InlineBytesMax()} bytes for one piece (the " +
            $"setting ValueBytesMax), and cannot be stored in parts. {refusal}"));
    }

    /// <summary>Uploads a value, and returns the failure; null for none.</summary>
    private async Task<Outcome?> UploadAsync(Manifest manifest, ReadOnlyMemory<byte> value)
    {
        Outcome? failure;
        try
        {
            failure = await _parts!.TryUploadAsync(key, manifest, value, cancellationToken);
            cancellationToken.ThrowIfCancellationRequested();
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            failure = new Outcome.Unavailable("The caller cancelled.");
        }

        if (failure is not null)
        {
            _parts!.CollectSoon(key, abandoned: manifest.Id);
        }

        return failure;
    }

    /// <summary>Returns the register's own ETag if it shows the expected one. Creates it if it is absent.</summary>
    private async Task<(ETag Own, Outcome? Failure)> FindRootAsync(ETag expected)
    {
        Change change = expected.IsAbsent ? new Change.Create(LargeValue.Placeholder) : new Change.Read();
        var outcome = await ExecuteAsync(NewOperation(change));
        var found = outcome switch
        {
            Outcome.Applied applied => applied.Current,
            Outcome.Refused { Reason: RefusalReason.Exists } refused => refused.Current,

            // Faster writers can hide whose placeholder was first. That does not matter once the register exists.
            Outcome.Unknown when !cancellationToken.IsCancellationRequested
                && await ExecuteAsync(NewOperation(new Change.Read())) is Outcome.Applied { Current.Exists: true } read
                => read.Current,
            _ => default(Snapshot?),
        };
        return found is not { } root
            ? (default, outcome is Outcome.Unknown unknown ? new Outcome.Unavailable(unknown.Reason) : Shown(outcome))
            : LargeValues.Open(key, root).ETag != expected
                ? (default, Shown(new Outcome.Refused(RefusalReason.ETagMismatch, root)))
                : root.Exists ? (root.ETag, null)
                : (default, new Outcome.Unavailable("The register was deleted during the write."));
    }

    private async Task<Outcome> ExecuteAsync(Operation operation)
    {
        try
        {
            return await registers.ExecuteAsync(key, operation, Timeout, cancellationToken);
        }
        catch (RegisterCanceledException cancelled)
        {
            return cancelled.Outcome;
        }
    }

    private Outcome Shown(Outcome outcome) =>
        outcome is Outcome.Refused refused && LargeValues.Open(key, refused.Current) is var stored
            ? refused with { Current = new Snapshot(stored.ETag, stored.Inline) }
            : outcome;
}
