using System.Runtime.CompilerServices;
using CasPaxos.Cuts;
using CasPaxos.Increments;
using CasPaxos.Partitions;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Registers.Backups;

/// <summary>
/// Reads the lines of one file from all sources of a <see cref="ChainStep"/>. Reading throws
/// <see cref="CutException"/> if too few of them answer to the end.
/// </summary>
internal sealed class ChainPages(Cut cut, ChainStep step, int pageSize)
{
    private const int AttemptsMax = 5;

    /// <summary>The wait for a page, and after enough other slots have answered.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1), Grace = TimeSpan.FromSeconds(10);

    /// <summary>Returns all registers.</summary>
    public async IAsyncEnumerable<IReadOnlyList<ExportLine>> ReadAllAsync(
        [EnumeratorCancellation] CancellationToken stop)
    {
        var (after, share) = (default(RegisterKey?), Math.Max(1, pageSize / cut.Configuration.Teams.Length));
        do
        {
            var page = await ReadAsync((store, id, token) => store.ReadAsync(id, after, share, token), stop);
            yield return [.. Exporter.LinesOf(page).Where(static line => !SystemKeys.IsOwn(line.Key!))];
            after = page.Next;
        }
        while (after is not null);
    }

    /// <summary>Returns a line for each key, also if its register does not exist.</summary>
    public async IAsyncEnumerable<IReadOnlyList<ExportLine>> ReadAsync(
        List<RegisterKey> keys, [EnumeratorCancellation] CancellationToken stop)
    {
        for (var done = 0; done < keys.Count;)
        {
            var asked = keys[done..Math.Min(keys.Count, done + pageSize)];
            var page = await ReadAsync(
                async (store, id, token) =>
                    new(await ((IJournaledSnapshots)store).ReadKeysAsync(id, asked, token), false),
                stop);
            var found = Exporter.LinesOf(page).ToDictionary(static line => line.Key!);
            List<ExportLine> lines =
            [
                .. asked.TakeWhile(key => key <= page.Next).Select(
                    key => found.GetValueOrDefault(key.Text) ?? new ExportLine { Key = key.Text, Deleted = true }),
            ];
            done += lines.Count;
            yield return lines;
        }
    }

    private async Task<RegisterPage> ReadAsync(
        Func<ISnapshotStore, Guid, CancellationToken, Task<CutPage>> read, CancellationToken stop)
    {
        using var grace = new CancellationTokenSource(Timeout.InfiniteTimeSpan, Surroundings.Clock);
        using var late = CancellationTokenSource.CreateLinkedTokenSource(stop, grace.Token);
        var pages = new Dictionary<int, CutPage>();
        await Task.WhenAll(cut.Counted.Where(slot => step.Sources.Contains(slot.Slot)).Select(AskAsync));
        stop.ThrowIfCancellationRequested();
        var (rows, damaged, next) = step.Decide(pages);
        return step.IsPossible ? Cut.ToPage(rows, damaged, next) : throw new CutException(
            CutProblem.TooFewStores, $"Too few replicas have answered to the end. {CutSlot.Explain(cut.Counted)}");

        // A slot that misses a page is no source any more, so one late answer of a busy disk must not count.
        async Task AskAsync(CutSlot slot)
        {
            for (var attempt = 1; attempt <= AttemptsMax; attempt++)
            {
                var hasAnswered = await slot.TryAsync(
                    async (store, token) => Add(slot, await read(store, slot.Snapshot, token)), Patience, late.Token);
                if (hasAnswered || late.IsCancellationRequested || !await slot.ReleaseAsync(Grace, late.Token))
                {
                    return;
                }
            }
        }

        void Add(CutSlot slot, CutPage page)
        {
            lock (pages)
            {
                var wereEnough = CutPage.Suffices(cut.Configuration, SlotSet.Of(pages.Keys));
                pages.Add(slot.Slot, page);
                if (!wereEnough && CutPage.Suffices(cut.Configuration, SlotSet.Of(pages.Keys)))
                {
                    grace.CancelAfter(Grace);
                }
            }
        }
    }
}
