using CasPaxos.Changes;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Admin;

/// <summary>Creates the registers of imported states, whether the new or the present state is in parts.</summary>
internal static class StateWrites
{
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
