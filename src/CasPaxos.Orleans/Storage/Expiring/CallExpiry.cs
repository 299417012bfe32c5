using CasPaxos.Changes;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Storage.Expiring;

/// <summary>
/// What expiry adds to one call of a grain storage. It cannot be a decorator of the storage, because the mark belongs
/// to the same compare-and-swap as the state.
/// </summary>
/// <param name="expiry">The expiry of the storage.</param>
/// <param name="rule">Null if the state does not expire. All such calls share one object.</param>
internal sealed class CallExpiry(StateExpiry? expiry, AgeRule? rule)
{
    /// <summary>For a storage that neither writes nor removes marks.</summary>
    public static CallExpiry None { get; } = new(expiry: null, rule: null);

    /// <summary>Renews the mark of a state that was read. Without a rule, it removes an old mark (rule E1).</summary>
    /// <returns>That read, or a later one if the register has changed meanwhile, or else the failure.</returns>
    public async ValueTask<Outcome> AfterReadAsync(StateCall call, Outcome read)
    {
        try
        {
            return expiry is null ? read : await expiry.UseAsync(
                call.Grain, call.StateName, rule, call.Key.Register, read, call.CancellationToken);
        }
        catch (ArgumentException refused)
        {
            throw call.Invalid(refused);
        }
    }

    /// <summary>Returns the mark for a new value. A null value deletes the register, and has none.</summary>
    public async ValueTask<ExpiryMark> BeforeWriteAsync(StateCall call, byte[]? value) =>
        value is null || rule is null ? default
        : await expiry!.PrepareAsync(call.CancellationToken) is { } failure ? throw call.Unavailable(failure)
        : expiry.Mark(call.Grain, call.StateName, rule, value.Length);

    /// <inheritdoc cref="StateExpiry.SettleAsync"/>
    public async ValueTask<Outcome> SettleRepetitionAsync(StateCall call, Change repeated, Outcome outcome) =>
        rule is null ? outcome : await expiry!.SettleAsync(call, repeated, outcome);

    /// <summary>A repeated write has the stamp of its first request, however long ago that was (rule E2).</summary>
    /// <returns>Null if the write may report success. Otherwise a refusal, or the failure of the renewal.</returns>
    public async ValueTask<Outcome?> AfterRepetitionAsync(StateCall call, byte[]? value, ETag written)
    {
        if (value is null || rule is null)
        {
            return null;
        }

        var outcome = await expiry!.RenewAsync(call.Grain, call.StateName, rule, call.CancellationToken);
        if (outcome is not Outcome.Applied { Current: var found })
        {
            return new Outcome.Unavailable(
                $"Its time of expiry was not renewed. {(outcome as Outcome.Unavailable)?.Reason}");
        }

        // It may have expired, so a success would promise a state that is gone.
        return found.ETag.CreationId == written.CreationId
            ? null
            : new Outcome.Refused(RefusalReason.ETagMismatch, found);
    }
}
