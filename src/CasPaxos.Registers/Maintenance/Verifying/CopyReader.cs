using CasPaxos.Acceptors;
using CasPaxos.Partitions;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Maintenance;

/// <summary>The copies of some registers.</summary>
/// <param name="Configuration">The slots.</param>
/// <param name="Answered">The slots that have shown their copies of all these registers.</param>
/// <param name="Registers">In the order of their keys.</param>
/// <param name="Next">The key after which the next page begins; null if this is the last one.</param>
internal sealed record CopyPage(
    Configuration Configuration, SlotSet Answered, IReadOnlyList<RegisterCopies> Registers, RegisterKey? Next);

/// <summary>
/// Reads what every slot holds, and writes nothing. A slot that is joining is left out, because it need not hold
/// anything yet.
/// </summary>
internal sealed class CopyReader(RegisterClient registers)
{
    /// <summary>The most registers that wait in the queues of the slots, where users wait too.</summary>
    public const int Parallel = 128;

    /// <summary>A slot that hangs delays one page in this time.</summary>
    private static readonly TimeSpan WaitAgainAfter = TimeSpan.FromMinutes(1);

    private readonly Dictionary<int, long> _silentAt = [];

    /// <summary>Reads a page. Not safe for concurrent use.</summary>
    /// <exception cref="AcceptorUnavailableException">No quorum of the slots has listed its rows.</exception>
    public async Task<CopyPage> ReadPageAsync(ListQuery query, CancellationToken cancellationToken)
    {
        var awaited = _silentAt.Where(silent => registers.Time.GetElapsedTime(silent.Value) < WaitAgainAfter).Aggregate(
            registers.Configuration.All, static (slots, silent) => slots.Except(default(SlotSet).With(silent.Key)));
        var page = await registers.Lister.ScanAsync(
            query with { WithValues = true }, awaited, isPatient: true, cancellationToken);
        var configuration = page.Configuration;
        var listed = page.Answered.Intersect(configuration.Before);
        var asked = WithoutListing(configuration).Intersect(awaited).Except(listed);
        var found = new List<RegisterCopies>();
        foreach (var batch in page.Rows.Chunk(Parallel))
        {
            var more = await Task.WhenAll(batch.Select(rows => AskAsync(rows.Key, configuration, asked)))
                .WaitAsync(cancellationToken);
            found.AddRange(batch.Select(
                (rows, i) => Compare(rows.Key, configuration, [.. Complete(rows, listed), .. more[i]])));
            asked = more.Aggregate(asked, static (slots, rows) => slots.Intersect(SlotsOf(rows)));
        }

        foreach (var slot in awaited.Intersect(page.Asked).Except(page.Answered).Except(asked))
        {
            _silentAt[slot] = registers.Time.GetTimestamp();
        }

        return new CopyPage(
            configuration, listed.Union(asked).Union(configuration.All.Except(page.Asked)), found, page.Next);
    }

    /// <summary>Reads a register again at the slots that answered before. Promises are not read.</summary>
    public async Task<RegisterCopies> ReadAgainAsync(RegisterCopies before, Configuration configuration) =>
        Compare(before.Key, configuration, [.. await AskAsync(before.Key, configuration, SlotsOf(before.Rows))]);

    /// <summary>Reads one register at all slots that answer, even if they are no quorum.</summary>
    public async Task<(Configuration Configuration, RegisterCopies Copies)> ReadOneAsync(
        RegisterKey key, CancellationToken cancellationToken)
    {
        var (answered, _) = await registers.Configurations.ExchangeAsync(cancellationToken);
        var configuration = registers.Configuration.For(key);
        var request = new ScanRequest(configuration.Epoch, key.Text, After: null, Limit: 1)
        {
            Through = key,
            WithValues = true,
        };
        var rows = await Task.WhenAll(registers.Configurations.Stripes[0].Queues
            .Where(queue => answered.Intersect(configuration.Halves[0].Slots).Contains(queue.Slot))
            .Select(async queue =>
            {
                try
                {
                    var page = await queue.Acceptor.ScanAsync(request, cancellationToken);
                    return [new FoundRow(queue.Slot, page.Rows.SingleOrDefault())];
                }
                catch (AcceptorUnavailableException)
                {
                    return await AskAsync(key, configuration, default(SlotSet).With(queue.Slot));
                }
            })).WaitAsync(cancellationToken);
        return (configuration, Compare(key, configuration, [.. rows.SelectMany(static one => one)]));
    }

    public static SlotSet SlotsOf(IEnumerable<FoundRow> rows) =>
        rows.Aggregate(default(SlotSet), static (slots, found) => slots.With(found.Slot));

    /// <summary>Returns the slots that can find a register only by its key.</summary>
    /// <remarks>A migration records the addresses of databases, but does not know those of grain storages.</remarks>
    public static SlotSet WithoutListing(Configuration configuration) => configuration.Members.Index()
        .Where(slot => slot.Item.Address?.StartsWith(ISlotStore.GrainStorage, StringComparison.Ordinal)
            ?? configuration.Members.Any(static other => other.Address is not null))
        .Aggregate(default(SlotSet), static (slots, slot) => slots.With(slot.Index))
        .Intersect(configuration.Halves[0].Slots);

    /// <summary>Returns a row for each slot, also for those that have not listed the register.</summary>
    private static IEnumerable<FoundRow> Complete(IEnumerable<FoundRow> rows, SlotSet slots)
    {
        foreach (var slot in slots)
        {
            yield return rows.FirstOrDefault(found => found.Slot == slot, new FoundRow(slot, default));
        }
    }

    private RegisterCopies Compare(RegisterKey key, Configuration configuration, FoundRow[] rows)
    {
        var half = configuration.For(key).Halves[0];
        rows = configuration.Map is null ? rows : Array.FindAll(rows, found => half.Slots.Contains(found.Slot));
        return new(key, half, rows, Ballot.CounterLimit(registers.Time.GetUtcNow()));
    }

    private async Task<List<FoundRow>> AskAsync(RegisterKey key, Configuration configuration, SlotSet slots)
    {
        var rows = new List<FoundRow>();
        foreach (var slot in slots)
        {
            if (await registers.Slots.AskAsync(key, configuration, slot, new AcceptorRequest.Read(configuration.Epoch))
                is AcceptorReply.Report { AcceptedBallot: var accepted, Value: var value })
            {
                rows.Add(new FoundRow(slot, new ScannedRow(key, accepted, value, Promised: accepted)));
            }
        }

        return rows;
    }
}
