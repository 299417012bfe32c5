using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

public sealed class ErasedRowsTests
{
    /// <summary>Work that grows with the square of this number would not end within the store's timeout.</summary>
    private const int Erased = 100_000;

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_small_page_finds_the_first_rows_behind_very_many_that_were_just_erased()
    {
        await using var stores = await TestStores.CreateAsync(
            configure: options => options with { GenerationBytes = 1 << 30 }, inMemory: true);
        var keys = Enumerable.Range(0, Erased + 3).Select(static number => $"key/{number:000000}").ToList();
        await AskAsync<AcceptorReply.Accepted>(keys.Select(static key => AcceptCall(key, B(1), Tombstone)));
        await stores.ReopenAsync();
        await AskAsync<AcceptorReply.Erased>(keys.Take(Erased).Select(static key => EraseCall(key, B(1))));

        var page = await stores.Acceptor.ScanAsync(new ScanRequest(1, "key/", After: null, Limit: 1), default);
        var rest = await stores.Acceptor.ScanAsync(new ScanRequest(1, "key/", page.Rows[^1].Key, Limit: 5), default);

        Assert.Equal((1, false, true), (page.Rows.Count, page.Complete, rest.Complete));
        Assert.Equal(keys[Erased..], page.Rows.Concat(rest.Rows).Select(static row => row.Key.Text));

        async Task AskAsync<TReply>(IEnumerable<AcceptorCall> calls)
        {
            foreach (var batch in calls.Chunk(250))
            {
                Assert.All(await stores.Acceptor.AskAsync(batch, default), static one => Assert.IsType<TReply>(one));
            }
        }
    }
}
