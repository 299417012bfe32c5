using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

public sealed class ScanTests
{
    [Fact]
    public async Task A_scan_pages_through_a_prefix_in_key_order_and_says_when_it_is_complete()
    {
        await using var stores = await TestStores.CreateAsync();
        string[] keys = ["b/1", "b/2", "b/\U0010FFFF", "b", "b0", "a", "c"];
        await stores.Acceptor.AskAsync([.. keys.Select(key => AcceptCall(key, B(2), key))], default);

        var first = await stores.Acceptor.ScanAsync(new ScanRequest(1, "b/", null, 2), default);
        var second = await stores.Acceptor.ScanAsync(new ScanRequest(1, "b/", first.Rows[^1].Key, 2), default);
        var exact = await stores.Acceptor.ScanAsync(new ScanRequest(1, "b/", null, 3), default);
        var through = await stores.Acceptor.ScanAsync(
            new ScanRequest(1, "", null, 10) { Through = new RegisterKey("b/1") }, default);

        Assert.Equal(["b/1", "b/2"], first.Rows.Select(row => row.Key.Text));
        Assert.False(first.Complete);
        Assert.Equal(["b/\U0010FFFF"], second.Rows.Select(row => row.Key.Text));
        Assert.True(second.Complete);
        Assert.True(exact.Complete);
        Assert.Equal(["a", "b", "b/1"], through.Rows.Select(row => row.Key.Text));
        Assert.True(through.Complete);
    }

    [Fact]
    public async Task A_scan_shows_heads_only_and_promises_as_empty_rows()
    {
        await using var stores = await TestStores.CreateAsync();
        var value = new string('v', 100) + new string('w', 50_000);
        var ahead = B(Ballot.CounterAt(DateTimeOffset.UtcNow.AddHours(1))); // Too high for a promise in memory.
        await stores.Acceptor.AskAsync(
            [AcceptCall("long", B(1), value), AcceptCall("short", B(1), "s", next: B(2)), PrepareCall("up", ahead)],
            default);

        var rows = (await stores.Acceptor.ScanAsync(new ScanRequest(1, "", null, 10), default)).Rows;

        Assert.Equal(Bytes(value[..RecordHead.BytesMax]).ToArray(), rows[0].Value.ToArray());
        Assert.Equal("s"u8.ToArray(), rows[1].Value.ToArray());
        Assert.Equal((Ballot.Zero, 0), (rows[2].AcceptedBallot, rows[2].Value.Length));
        Assert.Equal([B(1), B(2), ahead], rows.Select(row => row.Promised));
    }

    // Otherwise a change of the configuration could miss a register that an older attempt writes after the scan.
    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task A_scan_of_another_epoch_is_refused(long epoch)
    {
        await using var stores = await TestStores.CreateAsync();

        await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => stores.Acceptor.ScanAsync(new ScanRequest(epoch, "", null, 10), default));
    }

    [Fact]
    public async Task A_scan_with_values_ends_with_the_bytes_of_a_page()
    {
        await using var stores = await TestStores.CreateAsync();
        var value = new string('v', 1024 * 1024);
        await stores.Acceptor.AskAsync(
            [.. Enumerable.Range(0, 6).Select(i => AcceptCall($"k{i}", B(1), value))], default);

        var whole = new ScanRequest(1, "k", null, 1_000) { WithValues = true };
        var first = await stores.Acceptor.ScanAsync(whole, default);
        var second = await stores.Acceptor.ScanAsync(whole with { After = first.Rows[^1].Key }, default);

        Assert.Equal(["k0", "k1", "k2", "k3"], first.Rows.Select(row => row.Key.Text)); // 4 MiB.
        Assert.All(first.Rows, row => Assert.Equal(value.Length, row.Value.Length));
        Assert.False(first.Complete);
        Assert.Equal(["k4", "k5"], second.Rows.Select(row => row.Key.Text));
        Assert.True(second.Complete);
    }

    [Fact]
    public async Task A_scan_of_another_epoch_is_not_answered()
    {
        await using var stores = await TestStores.CreateAsync();

        var failure = await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => stores.Acceptor.ScanAsync(new ScanRequest(2, "", null, 10), default));

        Assert.Contains("epoch is 1", failure.Message, StringComparison.Ordinal);
        Assert.False(failure.MayHaveTakenEffect);
    }
}
