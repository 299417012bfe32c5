using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Sqlite.Storage;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>A page takes only some of the recent rows, and the pages together still show each row once.</summary>
public sealed class RecentScanTests
{
    private static readonly string[] Prefixes = ["", "", "k/", "k/1", "k/25", "j", "l"];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Pages_show_the_last_row_of_each_key_wherever_it_is_kept(int seed)
    {
        await using var stores = await TestStores.CreateAsync(inMemory: true);
        var (random, model) = (new Random(seed), new SortedDictionary<RegisterKey, Ballot>());
        await SharedStore.UseAsync(stores.Options[0], async store =>
        {
            for (var step = 1; step <= 150; step++)
            {
                await store.WriteAsync(transaction =>
                {
                    Change(transaction, random, model, B(step + 1));
                    return transaction.HurriedRows = random.Next(3) == 0 ? random.Next(400) : 0;
                });
                var range = new ScanRequest(1, Prefixes[random.Next(Prefixes.Length)], AnyKey(), random.Next(1, 40))
                {
                    Through = AnyKey(),
                };

                Assert.Equal(
                    model.Where(row => row.Key.Text.StartsWith(range.Prefix, StringComparison.Ordinal)
                        && !(row.Key <= range.After) && !(row.Key > range.Through)),
                    await ListAsync(store, range));
            }

            return true;
        });

        RegisterKey? AnyKey() => random.Next(3) == 0 ? KeyOf(random.Next(400)) : null;
    }

    [Fact]
    public async Task A_small_page_does_not_take_all_recent_rows()
    {
        await using var stores = await TestStores.CreateAsync(inMemory: true);
        await stores.Acceptor.AskAsync(
            [.. Enumerable.Range(0, 1_000).Select(static key => AcceptCall($"{KeyOf(key)}", B(2), "v"))], default);

        var view = await SharedStore.UseAsync(
            stores.Options[0], static store => Task.FromResult(store.Recent.View(new ScanRequest(1, "", null, 10))));

        Assert.InRange(view.Rows.Count, 10, 100);
    }

    [Fact]
    public async Task A_page_behind_erased_rows_keeps_its_limit()
    {
        await using var stores = await TestStores.CreateAsync(inMemory: true);
        var large = new string('v', 9_000); // Goes straight into the table.
        await stores.Acceptor.AskAsync(
            [.. Enumerable.Range(0, 5).Select(key => AcceptCall($"{KeyOf(key)}", B(2), large))], default);
        await stores.Acceptor.AskAsync([new(KeyOf(0), TombstoneAt(B(3)))], default);
        await stores.Acceptor.AskAsync([new(KeyOf(0), new AcceptorRequest.Erase(1, B(3), Version: 0))], default);

        var page = await stores.Acceptor.ScanAsync(new ScanRequest(1, "", null, Limit: 1), default);

        Assert.Equal((KeyOf(1), false), (Assert.Single(page.Rows).Key, page.Complete));
    }

    private static AcceptorRequest.Accept TombstoneAt(Ballot ballot) => new(1, ballot, (byte[])[1, 2], Ballot.Zero);

    private static RegisterKey KeyOf(int number) => new($"k/{number:000}");

    /// <summary>Writes or erases a run of neighbours, so that whole pages can consist of erased rows.</summary>
    private static void Change(
        StoreTransaction transaction, Random random, SortedDictionary<RegisterKey, Ballot> model, Ballot ballot)
    {
        var (erases, oneIn) = (random.Next(2) == 0, random.Next(1, 4));
        foreach (var key in Enumerable.Range(random.Next(300), random.Next(120)).Where(_ => random.Next(oneIn) == 0)
            .Select(KeyOf))
        {
            Assert.IsType<AcceptorReply.Accepted>(transaction.Decide(key, TombstoneAt(ballot), now: 0));
            model[key] = ballot;
        }

        foreach (var key in model.Keys.Where(key => erases && model[key] == ballot).ToList())
        {
            var erase = new AcceptorRequest.Erase(1, ballot, Version: 0);
            Assert.IsType<AcceptorReply.Erased>(transaction.Decide(key, erase, now: 0));
            model.Remove(key);
        }
    }

    private static async Task<List<KeyValuePair<RegisterKey, Ballot>>> ListAsync(Store store, ScanRequest request)
    {
        var rows = new List<KeyValuePair<RegisterKey, Ballot>>();
        while (true)
        {
            var page = await store.ScanAsync(request);
            Assert.InRange(page.Rows.Count, page.Complete ? 0 : 1, request.Limit);
            rows.AddRange(page.Rows.Select(static row => KeyValuePair.Create(row.Key, row.AcceptedBallot)));
            if (page.Complete)
            {
                return rows;
            }

            request = request with { After = page.Rows[^1].Key };
        }
    }
}
