using System.Collections.Concurrent;
using CasPaxos.Changes;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Expiry;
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
    private const string NoRoom =
        "is just below the largest size of a value in one piece, so its mark has no room. A write of another size " +
        "gives it one";

    private readonly ConcurrentDictionary<GrainType, string> _typeNames = [];

    /// <summary>The latest pass of renewals, by team.</summary>
    private readonly Dictionary<int, Task<string?>> _passes = [];

    /// <summary>Returns the number of the team that has a register.</summary>
    public Func<RegisterKey, int> TeamOf { get; init; } = static _ => 0;

    public ExpiryKeeper Keeper => keeper;

    public bool IsOn { get; } = keeper.Settings.IsOn;

    public HeldStates Held { get; } = new(keeper.Silo);

    public ExpirySweep Sweep { get; } =
        new(keeper, registers, new StateChores(keeper.Settings, registers, changes, exempt));

    private CallExpiry WithoutRule => field ??= new(this, rule: null);

    /// <summary>
    /// Returns the expiry for a call on a state whose object has a type. A rule that names the state applies to any
    /// type, because a sweep applies it without seeing the type.
    /// </summary>
    public CallExpiry ForCall<T>(GrainType type, string state) =>
        IsOn && FindRule(type, state) is { } rule
            && (rule.NamesState || !exempt.IsRecordOfOrleans<T>(NameOf(type), state, rule))
            ? new(this, rule)
            : WithoutRule;

    public AgeRule? FindRule(GrainType type, string state)
    {
        var name = NameOf(type);
        return exempt.FindReason(name, state) is null ? keeper.Settings.Find(name, state) : null;
    }

    /// <inheritdoc cref="ExemptStates.WarnOfDeclared"/>
    public void WarnOfExempt() => exempt.WarnOfDeclared(keeper.Settings);

    /// <summary>Holds the states that a grain has brought along from another silo.</summary>
    /// <param name="grain">The grain.</param>
    /// <param name="held">What that silo has held. One without the setting names nothing.</param>
    public void HoldMigrated(GrainId grain, IEnumerable<string> held)
    {
        // A sweep marks the states that a rule names, and a silo before the last one may have marked the others.
        var (type, storage) = (ScannedState.NameOf(grain.Type.ToString()), keeper.Settings.Storage);
        var named = keeper.Settings.Rules.Where(one => one.Type == type).Select(static one => one.State);
        foreach (var state in held.Union(named.OfType<string>()).Union(exempt.ListDeclared(type, storage)))
        {
            if (FindRule(grain.Type, state) is { } rule)
            {
                Held.Add(grain, new(state, rule, Stamp: 0), keepsStamp: false);
            }
        }
    }

    /// <summary>Reads the clock if this silo has never done so. Returns the failure; null for none.</summary>
    public async ValueTask<Outcome.Unavailable?> PrepareAsync(CancellationToken cancellationToken)
    {
        try
        {
            _ = keeper.Last ?? await keeper.ReadAsync(cancellationToken);
            return null;
        }
        catch (Exception failure) when (Outages.IsOutage(failure))
        {
            return new($"The clock of expiry cannot be read. {failure.Message}");
        }
    }

    /// <summary>Returns the mark for a new value. Call <see cref="PrepareAsync"/> first.</summary>
    public ExpiryMark Mark(GrainId grain, string state, AgeRule rule, int length)
    {
        Held.Add(grain, new(state, rule, keeper.Last!.Now), keepsStamp: true);
        if (!changes.HasRoom(length))
        {
            exempt.Warn(NameOf(grain.Type), state, NoRoom);
            return default;
        }

        return ExpiryRules.MarkOf(keeper.Settings, rule, keeper.Estimate());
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
            var mark = FindRenewal(stored, rule);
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

    /// <summary>
    /// Begins to renew the states of this silo's activations, and does not wait for that. Each team has a pass of its
    /// own, so that a silent one delays no states of the others. Calls must not overlap.
    /// </summary>
    /// <returns>The first failure of the passes that have ended since the last call; null for none.</returns>
    public async Task<string?> RenewHeldAsync(CancellationToken cancellationToken)
    {
        if (await PrepareAsync(cancellationToken) is { } failure)
        {
            return failure.Reason;
        }

        var ended = _passes.Where(static one => one.Value.IsCompleted).ToList();
        ended.ForEach(one => _passes.Remove(one.Key));
        var teams = Held.FindStale(keeper.Estimate()).GroupBy(one => TeamOf(KeyOf(one.Grain, one.Hold.State)));
        foreach (var team in teams.Where(one => !_passes.ContainsKey(one.Key)))
        {
            _passes[team.Key] = Detached.Start(() => RenewAllAsync(team, cancellationToken));
        }

        return (await Task.WhenAll(ended.Select(static one => one.Value))).OfType<string>().FirstOrDefault();
    }

    /// <summary>Reads a state, and renews it if its stamp is old. Returns the read, or else the failure.</summary>
    public async Task<Outcome> RenewAsync(
        GrainId grain, string state, AgeRule rule, CancellationToken cancellationToken)
    {
        var key = KeyOf(grain, state);
        try
        {
            var read = await changes.ReadAsync(key, cancellationToken);
            return await UseAsync(grain, state, rule, key, read, cancellationToken);
        }
        catch (Exception failure)
            when (failure is InvalidDataException or ArgumentException or OperationCanceledException)
        {
            // One damaged state must not keep the others from their renewal.
            return new Outcome.Unavailable(failure.Message);
        }
    }

    /// <summary>
    /// Renewals push the id of a write in doubt out of its register, and each repetition would then stay unknown. So
    /// this turns such an outcome into the refusal that the write would get now (rule E3).
    /// </summary>
    public async Task<Outcome> SettleAsync(StateCall call, Change repeated, Outcome outcome)
    {
        try
        {
            if (outcome is not Outcome.Unknown
                || await changes.ReadAsync(call.Key.Register, call.CancellationToken) is not Outcome.Applied read)
            {
                return outcome;
            }

            var expected = (repeated as Change.CompareAndSwap)?.Expected ?? (repeated as Change.Delete)?.Expected;
            var shown = LargeValues.Open(call.Key.Register, read.Current).ETag;
            return read.Current.Exists && ExpiryRules.IsOvertaken(expected, read.Current.ETag, shown)
                ? new Outcome.Refused(RefusalReason.ETagMismatch, read.Current)
                : outcome;
        }
        catch (OperationCanceledException)
        {
            return outcome;
        }
    }

    private async Task<string?> RenewAllAsync(IEnumerable<(GrainId Grain, Hold Hold)> stale, CancellationToken stop)
    {
        string? problem = null;
        foreach (var some in stale.Chunk(RenewalsAtOnce).TakeWhile(_ => !stop.IsCancellationRequested))
        {
            var reads = await Task.WhenAll(
                some.Select(one => RenewAsync(one.Grain, one.Hold.State, one.Hold.Rule, stop)));
            problem ??= reads.OfType<Outcome.Unavailable>().FirstOrDefault()?.Reason;
        }

        return problem;
    }

    private string NameOf(GrainType type) =>
        _typeNames.GetOrAdd(type, static type => ScannedState.NameOf(type.ToString()));

    private RegisterKey KeyOf(GrainId grain, string state) =>
        GrainStateKey.Of(keeper.Settings.KeyPrefix, keeper.Settings.Service, grain, state).Register;

    private ExpiryMark? FindRenewal(StoredValue stored, AgeRule? rule)
    {
        var mark = stored.Exists
            ? ExpiryRules.FindRenewal(stored.Mark, keeper.Settings, rule, rule is null ? 0 : keeper.Estimate())
            : null;
        return mark is not null && (stored.Mark.IsSet || changes.HasRoom(stored)) ? mark : null;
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
}
