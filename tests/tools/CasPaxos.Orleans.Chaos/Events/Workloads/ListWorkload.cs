namespace CasPaxos.Orleans.Chaos;

/// <summary>Adds numbers to the states, journals or durable lists of grains. Two grains have two writers.</summary>
/// <param name="type">The grains' type in the keys of registers.</param>
internal sealed class ListWorkload(Silos silos, Timeline timeline, string type, int grains)
    : Workload(silos, timeline, grains + 2, 500)
{
    public override async Task<string> CheckAsync()
    {
        await Task.WhenAll(Enumerable.Range(0, grains).Select(async grain =>
        {
            var sent = Entries.Where(entry => entry.Writer % grains == grain).ToList();
            var before = Ledger.Judge(await ReadAsync($"read {grain}"), sent, Timeline, $"{type}/{grain:X}");
            var after = Ledger.Judge(await ReadAsync($"read {grain}"), sent, Timeline, $"{type}/{grain:X}");
            Complain($"grain {grain}, before it was activated again", before.Except(after));
            Complain($"grain {grain}", after);
        }));
        return Count();
    }

    protected override Task<bool> SendAsync(int writer, long number) => base.SendAsync(writer % grains, number);
}

/// <summary>Each writer books its numbers in two neighbouring accounts, in one transaction.</summary>
internal sealed class TransactionWorkload(Silos silos, Timeline timeline) : Workload(silos, timeline, 3, 400)
{
    public override async Task<string> CheckAsync()
    {
        var books = await Task.WhenAll(Enumerable.Range(0, Writers + 1).Select(book => ReadAsync($"read {book}")));
        foreach (var (account, book) in books.Index())
        {
            var sent = Entries.Where(entry => account - entry.Writer is 0 or 1).ToList();
            Complain($"account {account}", Ledger.Judge(book, sent, Timeline, $"book/{account}"));
        }

        // An import writes one register after the other, so it can cut a transaction in two. A restore cannot.
        // Rarely, Orleans itself does: see limit 38 in docs/guarantees.md.
        var halves = Entries
            .Where(one => !Timeline.Rollbacks.Any(rollback => !rollback.IsRestore && rollback.MayTakeBack(one)))
            .Where(one => books[one.Writer].Contains(one.Number) != books[one.Writer + 1].Contains(one.Number));
        Complain("all accounts", Ledger.Name("in only one account", halves.Select(static one => one.Number)));
        return Count();
    }
}
