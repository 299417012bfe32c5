using System.Collections.Concurrent;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Moving;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Forgetting;

/// <summary>Finds the registers of a grain in one cluster of registers. It changes nothing.</summary>
internal sealed class ForgetPlan(IRegisterClient registers, GrainKeys keys)
{
    private const int ReadsAtOnce = 8;

    /// <summary>The latest one comes first. The earlier ones are kept for their warnings.</summary>
    private readonly ConcurrentStack<TransactionReader> _readers = new([new TransactionReader(registers)]);

    public TransactionReader Transactions => _readers.First();

    /// <inheritdoc cref="TransactionReader.Warnings"/>
    public IEnumerable<string> Warnings => _readers.SelectMany(static reader => reader.Warnings).Distinct();

    public IRegisterClient Registers => registers;

    /// <summary>The size of the pages in which it looks for storages.</summary>
    public int PageRows { get; init; } = 250;

    /// <summary>A changed value means that a silo runs now. So a class that was unknown is asked about again.</summary>
    public TransactionReader RenewTransactions()
    {
        if (Transactions.Warnings.Any())
        {
            _readers.Push(new(registers));
        }

        return Transactions;
    }

    /// <summary>Returns the rule for the moves as they are now.</summary>
    public async Task<ForgetRule> ReadRuleAsync(CancellationToken stop) => new(
        keys,
        (await MoveRecord.ListAsync(registers, keys.Service, stop)).ConvertAll(static move => move.Record),
        Guid.NewGuid(),
        registers.Time.GetUtcNow());

    public async Task<List<ForgetChange>> ListAsync(ForgetRule rule, CancellationToken stop)
    {
        var found = new SortedSet<RegisterKey>();
        foreach (var kind in StoredKinds.OfGrains)
        {
            await (kind.FolderOfStorages(keys) is { } parent
                ? WalkAsync(parent, storage => AddPlacesAsync(kind, storage))
                : AddPlacesAsync(kind, storage: ""));
        }

        var changes = new List<ForgetChange>();
        foreach (var some in found.Chunk(ReadsAtOnce))
        {
            var decided = await Task.WhenAll(some.Select(key => DecideAsync(rule, key, stop)));
            changes.AddRange(decided.OfType<ForgetChange>());
        }

        return [.. changes.UnionBy(rule.ListGrainMarkers(), static change => change.Key)];

        async Task<RegisterKey?> AddPageAsync(ListQuery query)
        {
            var page = await registers.ListAsync(query, stop);
            found.UnionWith(page.Registers.Select(static one => one.Key)
                .Concat(page.Unreadable.Select(static one => one.Key)).Where(key => keys.KindOf(key.Text) is not null));
            return page.Next;
        }

        async Task AddPlacesAsync(GrainKind kind, string storage)
        {
            foreach (var place in kind.ListPlaces(keys, storage))
            {
                if (place.IsKey)
                {
                    found.Add(new RegisterKey(place.Text));
                    continue;
                }

                for (var query = new ListQuery(place.Text); await AddPageAsync(query) is { } next;)
                {
                    query = query with { After = next };
                }
            }
        }

        // Nothing lists the storages. So this lists small folders whole, and in large ones only the grain's places.
        async Task WalkAsync(string parent, Func<string, Task> enter)
        {
            for (var query = new ListQuery(parent) { Limit = PageRows }; await AddPageAsync(query) is { } next;)
            {
                var slash = next.Text.IndexOf('/', parent.Length);
                await (slash < 0 ? Task.CompletedTask : enter(next.Text[..(slash + 1)]));
                query = query with { After = slash < 0 ? next : new($"{next.Text[..slash]}0") }; // 0 follows the slash.
            }
        }
    }

    private async Task<ForgetChange?> DecideAsync(ForgetRule rule, RegisterKey key, CancellationToken stop)
    {
        var outcome = await registers.GetAsync(key, stop);
        if (outcome is Outcome.Unavailable { Unreadable: true })
        {
            return new ForgetChange(ForgetAction.Keep, key, "unreadable register");
        }

        var stored = (outcome as Outcome.Applied ?? throw registers.ToException(key, outcome)).Current;
        var whole = await StoredGrains.ReadWholeAsync(registers, key, stored, stop);
        return stored.Exists && rule.Decide(key, whole) is { } change
            ? change with
            {
                Stored = stored.Payload,
                HasCommitRecords = await Transactions.HasCommitRecordsAsync(key, whole, stop),
            }
            : null;
    }
}
