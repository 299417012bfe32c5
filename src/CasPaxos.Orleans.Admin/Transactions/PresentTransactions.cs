using System.Collections.Concurrent;
using CasPaxos.Orleans.Guarding;
using CasPaxos.Orleans.Moving;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>The registers whose commit records other grains still need, and a sentence on them.</summary>
internal sealed record Unconfirmed(IReadOnlySet<string> Keys, string Text)
{
    public string Refusal => $"{Text} Call its grain once, which makes it ask again, and then repeat this.";
}

/// <summary>Looks after the transactions in registers that are about to be replaced (rules U1 and U2).</summary>
/// <param name="registers">The cluster.</param>
/// <param name="reader">Reads its states.</param>
internal sealed class PresentTransactions(IRegisterClient registers, TransactionReader reader)
{
    private const int ReadsAtOnce = 32;
    private const int AttemptsMax = 8;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    private readonly ConcurrentDictionary<string, StoredService> _services = [];

    /// <summary>The transactional states that the first check has read.</summary>
    private readonly HashSet<string> _checked = [];

    /// <summary>The keys that the operation replaces or deletes.</summary>
    public IReadOnlySet<string> Replaced { get; set; } = new HashSet<string>();

    /// <summary>How often it waits for confirmations before it gives up.</summary>
    public int PausesMax { get; init; } = 20;

    /// <summary>Waits until no state that stays needs the commit records that some registers have now.</summary>
    /// <returns>Those that are still needed after about five seconds; null if none is.</returns>
    public async Task<Unconfirmed?> FindUnconfirmedAsync(
        IAsyncEnumerable<ListedRegister> present, CancellationToken stop)
    {
        var states = present.Where(static one => FoundState.MayBeAt(one.Key.Text)).Select(
            async (ListedRegister one, CancellationToken _) =>
                await FoundState.ReadAsync(registers, one.Key, new Snapshot(one.ETag, one.Value), stop));
        var needs = new List<Need>();
        await foreach (var (state, outline) in reader.ReadAllAsync(states, stop))
        {
            _checked.UnionWith(outline is null ? [] : [state.Key]);
            needs.AddRange(await ListNeedsAsync(state, outline, stop));
        }

        // Later transactions do not count, or a busy coordinator would never be done.
        for (var pauses = 0; needs is [var first, ..]; pauses++)
        {
            if (pauses == PausesMax)
            {
                var keys = needs.Select(static need => need.Key).ToHashSet();
                return new(keys, $"'{ShellText.Escape(first.Key)}' has committed a transaction that " +
                    $"{(first.Participant is { } party ? $"'{ShellText.Escape(party)}'" : "another grain")} has not " +
                    "confirmed. Replacing the state could abort that part." +
                    (keys.Count > 1 ? $" The same holds for {keys.Count - 1:N0} more." : ""));
            }

            await Task.Delay(Pause, registers.Time, stop);
            var later = await Task.WhenAll(needs.Select(static need => need.Key).Distinct().Select(ReadNeedsAsync));
            needs = [.. needs.Intersect(later.SelectMany(static some => some))];
        }

        return null;

        async Task<List<Need>> ReadNeedsAsync(string key) =>
            await ReadAsync(new RegisterKey(key), stop) is var (state, outline)
                ? await ListNeedsAsync(state, outline, stop)
                : [];
    }

    /// <summary>Returns those of <see cref="Replaced"/> that exist.</summary>
    public IAsyncEnumerable<ListedRegister> ReadReplacedAsync(CancellationToken stop) => Replaced
        .Select(static key => new RegisterKey(key)).Chunk(ReadsAtOnce).ToAsyncEnumerable()
        .SelectMany(async (RegisterKey[] keys, CancellationToken _) =>
            keys.Zip(await Task.WhenAll(keys.Select(key => GetAsync(key, stop)))))
        .Where(static one => one.Second.Exists)
        .Select(static one => new ListedRegister(one.First, one.Second.ETag) { Value = one.Second.Payload });

    /// <summary>
    /// False, after a pause for the confirmation, if a value has a commit record that is needed. The caller's change
    /// must be conditional on that value.
    /// </summary>
    public async Task<bool> MayReplaceAsync(RegisterKey key, Snapshot current, CancellationToken stop)
    {
        if (!FoundState.MayBeAt(key.Text))
        {
            return true;
        }

        // If the serializer fails only now, no warning has told of that.
        var state = await FoundState.ReadAsync(registers, key, current, stop);
        var outline = await reader.ReadAsync(state, stop);
        var hasFailed = outline is null && _checked.Contains(key.Text) && await reader.IsForSilosAsync(state, stop);
        if (!hasFailed && await ListNeedsAsync(state, outline, stop) is [])
        {
            return true;
        }

        await Task.Delay(Pause, registers.Time, stop);
        return false;
    }

    /// <summary>Decides the prepare records of a register that is saved without their coordinators.</summary>
    /// <returns>The lines of the settled state; null if there are none, or if they cannot be decided.</returns>
    public async Task<(List<ExportLine>? Lines, bool IsInDoubt)> SettleAsync(
        ListedRegister listed, CancellationToken stop)
    {
        var stored = new Snapshot(listed.ETag, listed.Value);
        for (var attempt = 0; attempt < AttemptsMax; attempt++)
        {
            if (!FoundState.MayBeAt(listed.Key.Text) || !stored.Exists)
            {
                return (null, IsInDoubt: false);
            }

            var state = await FoundState.ReadAsync(registers, listed.Key, stored, stop);
            if (await reader.ReadAsync(state, stop) is not { } outline || (outline.Prepared is [] && attempt == 0))
            {
                return (null, IsInDoubt: false);
            }

            var evidence = new Dictionary<PreparedState, CoordinatorEvidence>();
            foreach (var prepared in outline.Prepared)
            {
                evidence[prepared] = await FindCoordinatorAsync(state, prepared.Coordinator, stop);
            }

            // Only then was the prepare record stored when its coordinator was read.
            var before = stored.ETag;
            if ((stored = await GetAsync(listed.Key, stop)).ETag == before)
            {
                var (number, doubt) = TransactionRule.FindCommitted(
                    outline, prepared => TransactionRule.WasCommitted(prepared, evidence[prepared]));
                return doubt is null && await reader.SettleAsync(state, number, stop) is { } settled
                    ? (state.ToLines(settled), IsInDoubt: false)
                    : (null, IsInDoubt: true);
            }
        }

        return (null, IsInDoubt: true);
    }

    private async Task<CoordinatorEvidence> FindCoordinatorAsync(
        FoundState participant, string? party, CancellationToken stop)
    {
        var (_, records) = party is null ? (false, []) : await FindAsync(participant.Name, party, stop);
        var showsAbsence = party is not null && records is []
            && CoordinatorSearch.KindOf(party) == CoordinatorSearch.KindOf(participant.Party)
            && (await MoveRecord.ListAsync(registers, participant.Name.Service, stop))
                .TrueForAll(static move => move.Record.Stage >= MoveStage.Done);
        return new(records, showsAbsence, IsOneMoment: true);
    }

    private async Task<List<Need>> ListNeedsAsync(FoundState state, TransactionOutline? outline, CancellationToken stop)
    {
        var needs = new List<Need>();
        foreach (var decision in outline?.Decisions ?? [])
        {
            foreach (var party in decision.Participants.Where(party => party != state.Party))
            {
                var (isReplaced, records) = party is null ? (false, []) : await FindAsync(state.Name, party, stop);
                if (TransactionRule.IsNeeded(decision, records.FirstOrDefault(), isReplaced))
                {
                    needs.Add(new(state.Key, decision.Id, party));
                }
            }
        }

        return needs;
    }

    /// <summary>Looks for another state of a transaction, first in the same storage.</summary>
    /// <returns>Its record, or else a null for each register of that name that holds none.</returns>
    private async Task<(bool IsReplaced, List<TransactionOutline?> Records)> FindAsync(
        GrainStateName near, string party, CancellationToken stop)
    {
        var (isReplaced, others) = (false, new List<TransactionOutline?>());
        await foreach (var prefix in ListPrefixesAsync())
        {
            var key = TransactionOutline.KeyOf(prefix, near.Service, party);
            var found = await ReadAsync(key, stop);
            if (found?.Outline is { } outline)
            {
                return (Replaced.Contains(key.Text), [outline]);
            }

            isReplaced |= found is null && Replaced.Contains(key.Text);
            others.AddRange(found is null ? [] : [null]);
        }

        return (isReplaced, others);

        async IAsyncEnumerable<string> ListPrefixesAsync()
        {
            yield return near.Prefix;
            var service = _services[near.Service] = _services.GetValueOrDefault(near.Service)
                ?? (await new StoredGrains(registers).ListServicesAsync(near.Service, stop))[0];
            foreach (var prefix in service.Storages.Where(prefix => prefix != near.Prefix))
            {
                yield return prefix;
            }
        }
    }

    private async Task<(FoundState State, TransactionOutline? Outline)?> ReadAsync(
        RegisterKey key, CancellationToken stop) =>
        await GetAsync(key, stop) is { Exists: true } stored
        && await FoundState.ReadAsync(registers, key, stored, stop) is var state
            ? (state, await reader.ReadAsync(state, stop))
            : null;

    /// <summary>An unreadable register counts as a damaged value. It must not stop its own repair.</summary>
    private async Task<Snapshot> GetAsync(RegisterKey key, CancellationToken stop) =>
        await registers.GetAsync(key, stop) switch
        {
            Outcome.Applied read => read.Current,
            Outcome.Unavailable { Unreadable: true } => new(new ETag(Guid.AllBitsSet, Version: 1), default),
            var failure => throw registers.ToException(key, failure),
        };

    /// <summary>A participant that may still need a commit record of a register.</summary>
    private sealed record Need(string Key, string Transaction, string? Participant);
}
