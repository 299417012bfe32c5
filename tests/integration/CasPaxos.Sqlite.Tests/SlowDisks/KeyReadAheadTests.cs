using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Reading;
using static CasPaxos.Sqlite.Tests.SlowDisks.ColdStores;

namespace CasPaxos.Sqlite.Tests.SlowDisks;

/// <summary>A walk through the keys names its pages before it needs them.</summary>
public sealed class KeyReadAheadTests
{
    [Theory]
    [InlineData(10_000, 10, 100)]
    [InlineData(1, 0, 0)]
    public async Task Only_a_long_walk_reads_ahead_and_it_needs_each_page(int keys, int least, int most)
    {
        await using var stores = await CreateAsync(rows: 3000);
        using var session = (await stores.OpenedAsync()).OpenSession();
        var (awaited, foreseen) = (new List<uint>(), 0);
        var ahead = new KeyReadAhead(awaited.AddRange);

        CheckedFiles.ObserverOfThread = (number, page) =>
        {
            foreseen += awaited.Remove(number) ? 1 : 0;
            ahead.Observe(number, page);
        };
        session.Registers.ListLarge(All with { After = new(KeyOf(700)), Limit = keys }, static () => false);
        CheckedFiles.ObserverOfThread = null;

        Assert.InRange(foreseen, least, most);
        Assert.Empty(awaited);
    }

    [Fact]
    public void Any_pages_in_any_order_name_a_few_pages_at_most()
    {
        var (random, page, named) = (new Random(1), new byte[LogFormat.PageBytes], new List<int>());
        var ahead = new KeyReadAhead(pages => named.Add(pages.Length));
        for (var i = 0; i < 200; i++)
        {
            random.NextBytes(page);
            (page[0], page[3]) = ((byte)PageKind.IndexInterior, (byte)(i % 16));
            ahead.Observe(0, page);
            var children = KeyReadAhead.ChildrenOf(page);
            for (var (step, at) = (0, 0); step < 50; step++)
            {
                at = (at + (random.Next(8) == 0 ? random.Next(5000) : 1)) % children.Length;
                ahead.Observe(children[at], [(byte)PageKind.IndexLeaf]);
            }
        }

        Assert.InRange(named.Max(), 2, 16);
    }
}
