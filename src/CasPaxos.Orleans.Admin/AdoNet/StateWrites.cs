using CasPaxos.Changes;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Admin;

/// <summary>Writes the registers of imported rows, whether the new or the present value is in parts.</summary>
internal static class StateWrites
{
    public const int TriesMax = 3;

    private const string OthersChangeIt = "others are changing it";

    /// <param name="registers">The cluster.</param>
    /// <param name="key">The register.</param>
    /// <param name="value">Its new value.</param>
    /// <param name="isDryRun">True to change nothing.</param>
    /// <param name="compare">Judges a present value. It is replaced if the result says so.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>Also the ETag of the register, if its value is or may be a copy that this call has made.</returns>
    public static async Task<(RowResult Result, string? Reason, ETag? Copy)> WriteAsync(
        IRegisterClient registers,
        RegisterKey key,
        byte[] value,
        bool isDryRun,
        Func<Snapshot, (RowResult Result, string? Reason)> compare,
        CancellationToken cancellationToken)
    {
        var isInDoubt = false;
        for (var tries = 1; ; tries++)
        {
            // After an unknown outcome, repeat the attempt. If the value was written after all, it is found.
            var outcome = await CreateAsync(registers, key, value, isDryRun, cancellationToken);
            (RowResult Result, string? Reason)? judged = outcome switch
            {
                Outcome.Applied { Current.Exists: true } read when isDryRun => compare(read.Current),
                Outcome.Applied => (RowResult.Created, null),
                Outcome.Refused { Reason: RefusalReason.Exists } refused => compare(refused.Current),
                Outcome.Unavailable or Outcome.Unknown => null,
                _ => throw registers.ToException(key, outcome),
            };
            if (judged?.Result == RowResult.Overwritten && outcome is Outcome.Refused { Current.ETag: var seen })
            {
                outcome = await LargeValues.WriteAsync(registers, key, seen, value, cancellationToken);
                judged = outcome switch
                {
                    Outcome.Applied => judged,
                    Outcome.Refused => (RowResult.Conflict, OthersChangeIt),
                    _ => null,
                };
            }

            if (judged is { } known)
            {
                ETag? copy = outcome switch
                {
                    Outcome.Applied applied => applied.ETag,
                    Outcome.Refused { Current: var found } when isInDoubt && found.Payload.Span.SequenceEqual(value) =>
                        found.ETag,
                    _ => null,
                };
                return (known.Result, known.Reason, copy);
            }

            isInDoubt |= outcome is Outcome.Unknown;
            if (tries == TriesMax)
            {
                // From a distance, every attempt may lose to a grain that writes constantly.
                return outcome is Outcome.Unavailable { WasOutbid: true, Unreadable: false } && !isInDoubt
                    ? (RowResult.Conflict, OthersChangeIt, null)
                    : throw Failure(key, outcome);
            }
        }
    }

    public static AdminException Failure(RegisterKey key, Outcome outcome) => outcome switch
    {
        Outcome.Unknown unknown => new AdminException(
            AdminFailure.OutcomeUnknown, $"It is not known whether register '{key}' was written. {unknown.Reason}"),
        Outcome.Unavailable unavailable => new AdminException(
            AdminFailure.Unavailable, $"Unavailable: register '{key}' was not written. {unavailable.Reason}"),
        _ => throw new System.Diagnostics.UnreachableException(),
    };

    /// <summary>Returns the outcome of a creation, or of a read in a dry run, with the whole present value.</summary>
    public static async Task<Outcome> CreateAsync(
        IRegisterClient registers, RegisterKey key, byte[] value, bool isDryRun, CancellationToken cancellationToken)
    {
        var readsFirst = isDryRun || value.Length > LargeValues.InlineBytes;
        var outcome = await registers.ExecuteAsync(
            key, readsFirst ? new Change.Read() : new Change.Create(value), cancellationToken);
        if (outcome is Outcome.Refused { Current: var found } && Root.IsRoot(found.Payload.Span))
        {
            outcome = new Outcome.Applied(found.ETag, found);
        }
        else if (!readsFirst)
        {
            return outcome;
        }

        // A write in parts expects the ETag that a renewed state shows, and not that of its register.
        outcome = outcome is Outcome.Applied { Current: { Exists: true } held }
            ? await LargeValues.TryReadAsync(registers, key, held, cancellationToken)
            : outcome;
        if (isDryRun || outcome is not Outcome.Applied { Current: var present })
        {
            return outcome;
        }

        return present.Exists ? new Outcome.Refused(RefusalReason.Exists, present)
            : await LargeValues.WriteAsync(registers, key, ETag.Absent, value, cancellationToken) switch
            {
                Outcome.Refused { Reason: RefusalReason.ETagMismatch } => new Outcome.Unavailable("Others write it."),
                var written => written,
            };
    }
}
