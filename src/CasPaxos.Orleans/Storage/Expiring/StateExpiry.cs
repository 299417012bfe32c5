using System.Collections.Concurrent;
using CasPaxos.Orleans.Direct.Expiry;
using CasPaxos.Orleans.Direct.Moving;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Storage.Expiring;

/// <summary>Marks the states of one storage as they are written, and renews those in use (rules E1 and E2).</summary>
/// <param name="keeper">The clock. It is not read if the settings are off.</param>
/// <param name="registers">The registers of the states.</param>
/// <param name="changes">Changes them.</param>
/// <param name="exempt">The states that never expire.</param>
internal sealed class StateExpiry(
    ExpiryKeeper keeper, IRegisterClient registers, MarkChanges changes, ExemptStates exempt)
{
    private const int TriesMax = 8;
    private const int RenewalsAtOnce = 64;

    private readonly ConcurrentDictionary<GrainType, string> _typeNames = [];
    private readonly Lazy<IFormatGate?> _formats = new(() => PartStore.Find(registers)?.Formats);

    public ExpiryKeeper Keeper => keeper;

    public bool IsOn { get; } = keeper.Settings.IsOn;

    public HeldStates Held { get; } = new(keeper.Silo);

    public ExpirySweep Sweep { get; } = new(keeper, registers, changes);

    /// <summary>Returns the rule for a state whose object has a type; null if the state does not expire.</summary>
    public AgeRule? FindRule<T>(GrainType type, string state) =>
        IsOn && !ExemptStates.IsRecordOfOrleans<T>() ? FindRule(type, state) : null;

    public AgeRule? FindRule(GrainType type, string state)
    {
        var name = _typeNames.GetOrAdd(type, static type => ScannedState.NameOf(type.ToString()));
        return exempt.FindReason(name, state) is null ? keeper.Settings.Find(name, state) : null;
    }

    /// <summary>Reads the clock if this silo has never done so. Returns the failure; null for none.</summary>
    public async ValueTask<Outcome.Unavailable?> PrepareAsync(CancellationToken cancellationToken)
    {
        try
        {
            _ = keeper.Last ?? await keeper.ReadAsync(cancellationToken);
            return null;
        }
        catch (Exception failure) when (MoveGate.IsOutage(failure))
        {
            return new($"The clock of expiry cannot be read. {failure.Message}");
        }
    }

    /// <summary>Returns the mark for a new value. Call <see cref="PrepareAsync"/> first.</summary>
    public async ValueTask<ExpiryMark> MarkAsync(
        GrainId grain, string state, AgeRule rule, int length, CancellationToken cancellationToken)
    {
        Held.Add(grain, new(state, rule, keeper.Last!.Now), keepsStamp: true);
        return changes.HasRoom(length) && await AllSilosReadMarksAsync(cancellationToken)
            ? ExpiryRules.MarkOf(keeper.Settings, rule, keeper.Estimate())
            : default;
    }

    /// <summary>Makes sure that a state which was read stays for its whole age.</summary>
    /// <param name="grain">The grain.</param>
    /// <param name="state">The name of the state.</param>
    /// <param name="rule">Its rule; null for none.</param>
    /// <param name="key">Its register.</param>
    /// <param name="read">What a read has returned.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>That read, or a later one if the register has changed meanwhile, or else the failure.</returns>
    public async ValueTask<Outcome> UseAsync(
        GrainId grain, string state, AgeRule? rule, RegisterKey key, Outcome read, CancellationToken cancellationToken)
    {
        if (rule is not null && await PrepareAsync(cancellationToken) is { } failure)
        {
            return failure;
        }

        for (var tries = 0; read is Outcome.Applied { Current: var found } applied; tries++)
        {
            var stored = LargeValues.Open(key, found);
            var mark = await FindRenewalAsync(stored, rule, cancellationToken);
            var register = new ListedRegister(key, found.ETag) { Fence = applied.Fence };
            var outcome = mark is { } next ? await changes.RemarkAsync(register, stored, next, cancellationToken)
                : read;
            if (outcome is Outcome.Applied)
            {
                Remember(grain, state, rule, mark ?? stored.Mark);
                return read;
            }

            read = outcome is Outcome.Unavailable ? outcome
                : tries < TriesMax ? await changes.ReadAsync(key, cancellationToken)
                : new Outcome.Unavailable($"Its time of expiry could not be renewed in {TriesMax} attempts.");
        }

        return read;
    }

    /// <summary>Renews the states of this silo's activations. Returns the first failure; null for none.</summary>
    public async Task<string?> RenewHeldAsync(CancellationToken cancellationToken)
    {
        var problem = (await PrepareAsync(cancellationToken))?.Reason;
        foreach (var some in (problem is null ? Held.FindStale(keeper.Estimate()) : []).Chunk(RenewalsAtOnce))
        {
            var problems = await Task.WhenAll(some.Select(one => RenewAsync(one.Grain, one.Hold, cancellationToken)));
            problem ??= problems.OfType<string>().FirstOrDefault();
        }

        return problem;
    }

    private async Task<string?> RenewAsync(GrainId grain, Hold hold, CancellationToken cancellationToken)
    {
        var key = GrainStateKey.Of(keeper.Settings.KeyPrefix, keeper.Settings.Service, grain, hold.State).Register;
        try
        {
            var read = await changes.ReadAsync(key, cancellationToken);
            return (await UseAsync(grain, hold.State, hold.Rule, key, read, cancellationToken) as Outcome.Unavailable)
                ?.Reason;
        }
        catch (Exception failure) when (failure is InvalidDataException or ArgumentException)
        {
            return failure.Message; // One damaged state must not keep the others from their renewal.
        }
    }

    private async ValueTask<ExpiryMark?> FindRenewalAsync(
        StoredValue stored, AgeRule? rule, CancellationToken cancellationToken)
    {
        var mark = stored.Exists
            ? ExpiryRules.FindRenewal(stored.Mark, keeper.Settings, rule, rule is null ? 0 : keeper.Estimate())
            : null;
        return mark is null || stored.Mark.IsSet
            || (changes.HasRoom(stored) && await AllSilosReadMarksAsync(cancellationToken))
            ? mark
            : null;
    }

    /// <summary>A sweep may remove a stamp that is ahead of the clock, so a hold relies on no such stamp.</summary>
    private void Remember(GrainId grain, string state, AgeRule? rule, ExpiryMark mark)
    {
        if (rule is not null)
        {
            var now = keeper.Last!.Now;
            Held.Add(grain, new(state, rule, mark.IsSet ? Math.Min(mark.Stamp, now) : now), keepsStamp: false);
        }
    }

    private ValueTask<bool> AllSilosReadMarksAsync(CancellationToken cancellationToken) =>
        _formats.Value?.IsOpenAsync(cancellationToken) ?? new(true);
}
