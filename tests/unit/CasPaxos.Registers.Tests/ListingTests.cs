using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing.Clocks;
using static CasPaxos.Registers.Tests.RegisterClientTests;

namespace CasPaxos.Registers.Tests;

/// <summary>The results of listings, and their costs.</summary>
public sealed class ListingTests
{
    [Fact]
    public async Task Listing_pages_through_the_registers_of_a_prefix_in_byte_order()
    {
        var cluster = new Cluster();
        var client = cluster.Client();
        string[] keys = ["b", "a/3", "a/1", "a/2", "a/\uFFFD", "a/\U0001F600", "c", "a"];
        foreach (var key in keys)
        {
            await client.PutAsync(new RegisterKey(key), Bytes(key));
        }

        await client.DeleteAsync(new RegisterKey("a/2"));

        var listed = new List<string>();
        RegisterKey? after = null;
        do
        {
            var page = await client.ListAsync("a/", after, limit: 2);
            listed.AddRange(page.Registers.Select(register => register.Key.Text));
            after = page.Next;
        }
        while (after is not null);

        Assert.Equal(["a/1", "a/3", "a/\uFFFD", "a/\U0001F600"], listed);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(100)]
    public async Task Small_pages_pass_deleted_registers_in_large_steps_and_miss_no_live_one(int limit)
    {
        var client = new Cluster().Client(new RegisterClientOptions { Timeout = TimeSpan.FromMinutes(3) });
        var keys = Enumerable.Range(0, 2000).Select(static number => new RegisterKey($"{number:D4}")).ToList();
        RegisterKey[] live = [keys[1500], keys[1501], keys[1502], keys[1999]];
        await Task.WhenAll(keys.Select(key => client.PutAsync(key, Bytes("1"))));
        await Task.WhenAll(keys.Except(live).Select(key => client.DeleteAsync(key)));

        List<RegisterPage> pages = [await client.ListAsync("", after: null, limit)];
        while (pages[^1].Next is { } after)
        {
            pages.Add(await client.ListAsync("", after, limit));
        }

        Assert.Equal(live, pages.SelectMany(static page => page.Registers).Select(static one => one.Key));
        Assert.All(pages, page => Assert.InRange(page.Registers.Count, 0, limit));
        Assert.InRange(pages.Count, 1, 7);
    }

    [Fact]
    public async Task Listing_sees_what_a_quorum_has_when_one_acceptor_missed_it()
    {
        var cluster = new Cluster();
        var client = cluster.Client();
        await client.PutAsync(new RegisterKey("old"), Bytes("1"));
        client = cluster.ClientWithout(0);
        await client.PutAsync(new RegisterKey("new"), Bytes("1"));
        var etag = Assert.IsType<Outcome.Applied>(await client.PutAsync(new RegisterKey("old"), Bytes("2"))).ETag;

        for (var down = 0; down < 3; down++)
        {
            cluster.Acceptors[down].Down = true;
            var page = await cluster.Client().ListAsync("");
            cluster.Acceptors[down].Down = false;

            Assert.Equal(["new", "old"], page.Registers.Select(register => register.Key.Text));
            Assert.Equal(etag, page.Registers[1].ETag);
        }
    }

    [Fact]
    public async Task Values_come_with_the_listing_and_a_page_ends_with_many_bytes_of_them()
    {
        var cluster = new Cluster();
        var client = cluster.Client();
        var value = new byte[(1024 * 1024) - 1];
        for (var i = 0; i < 6; i++)
        {
            await client.PutAsync(new RegisterKey($"v{i}"), value.Append((byte)i).ToArray());
        }

        await cluster.CalledAsync(6 * 3 * 2);
        Array.ForEach(cluster.Acceptors, acceptor => acceptor.Reset());
        var first = await client.ListAsync(new ListQuery("v") { WithValues = true });
        var second = await client.ListAsync(new ListQuery("v") { WithValues = true, After = first.Next });
        var without = await client.ListAsync("v");

        Assert.Equal(4, first.Registers.Count); // 4 MiB.
        Assert.Equal([4, 5], second.Registers.Select(register => register.Value.Span[^1]));
        Assert.Null(second.Next);
        Assert.Equal(6, without.Registers.Count);
        Assert.All(without.Registers, register => Assert.True(register.Value.IsEmpty));
        Assert.Equal(0, cluster.Acceptors.Sum(acceptor => acceptor.Calls));
    }

    [Fact]
    public async Task A_listing_ends_with_the_last_key_that_is_asked_for()
    {
        var client = new Cluster().Client();
        foreach (var key in (string[])["a", "b", "c", "d"])
        {
            await client.PutAsync(new RegisterKey(key), Bytes(key));
        }

        var page = await client.ListAsync(
            new ListQuery("") { After = new RegisterKey("a"), Through = new RegisterKey("c") });

        Assert.Equal(["b", "c"], page.Registers.Select(register => register.Key.Text));
        Assert.Null(page.Next);
    }

    // A slot that was down lacks everything that was written in the meantime.
    [Fact]
    public async Task What_a_slot_missed_is_read_in_batches_and_brought_to_it()
    {
        var cluster = new Cluster();
        var client = cluster.ClientWithout(0);
        await Task.WhenAll(
            Enumerable.Range(0, 1_000).Select(i => client.PutAsync(new RegisterKey($"r{i}"), Bytes($"{i}"))));
        cluster.Acceptors[2].Down = true;
        var lister = cluster.Client(new RegisterClientOptions { Timeout = Cluster.Patient.Timeout });
        Array.ForEach(cluster.Acceptors, acceptor => acceptor.Reset());
        Array.ForEach(cluster.Acceptors, acceptor => acceptor.BatchDelay = TimeSpan.FromMilliseconds(10));

        var page = await lister.ListAsync("");
        var batches = cluster.Acceptors[0].Batches;
        cluster.Acceptors[1].Down = true;
        cluster.Acceptors[2].Down = false;
        var brought = await cluster.Acceptors[0].Inner.ScanAsync(new ScanRequest(1, "", null, 10_000), default);

        Assert.Equal(1_000, page.Registers.Count);
        Assert.Equal(1_000, brought.Rows.Count(row => !row.AcceptedBallot.IsZero));
        Assert.InRange(batches, 4, 100); // Row by row, it would be at least 1,000.
    }

    [Fact]
    public async Task A_register_that_cannot_be_read_is_told_of_and_the_others_are_listed()
    {
        var cluster = new Cluster();
        var client = cluster.Client();
        await client.PutAsync(new RegisterKey("a"), Bytes("1"));
        await client.PutAsync(new RegisterKey("c"), Bytes("1"));
        var proposer = new ProposerId(Guid.NewGuid());
        var accept = new AcceptorRequest.Accept(1, new Ballot(1, proposer), new byte[] { 99, 1, 2 }, Ballot.Zero);
        foreach (var acceptor in cluster.Acceptors)
        {
            await acceptor.AskAsync([new AcceptorCall(new RegisterKey("b"), accept)], default);
        }

        foreach (var values in (bool[])[false, true])
        {
            var page = await client.ListAsync(new ListQuery("") { WithValues = values });

            Assert.Equal(["a", "c"], page.Registers.Select(register => register.Key.Text));
            Assert.Equal("b", Assert.Single(page.Unreadable).Key.Text);
        }

        await Assert.ThrowsAsync<InvalidDataException>(async () =>
        {
            await foreach (var register in client.ListAllAsync(""))
            {
                Assert.Contains(register.Key.Text, "ac", StringComparison.Ordinal);
            }
        });
    }

    // The head of the record is intact, but the slots disagree on it. So the register is read, which finds the damage.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_damaged_register_on_which_slots_disagree_is_told_of_as_well(bool values)
    {
        var cluster = new Cluster();
        var client = cluster.Client();
        await client.PutAsync(new RegisterKey("a"), Bytes("1"));
        byte[] damaged = [1, 1, 7, .. new byte[16], 1, 99];
        for (var slot = 0; slot < cluster.Acceptors.Length; slot++)
        {
            var ballot = new Ballot(slot + 1, new ProposerId(Guid.NewGuid()));
            var accept = new AcceptorRequest.Accept(1, ballot, damaged, Ballot.Zero);
            await cluster.Acceptors[slot].AskAsync([new AcceptorCall(new RegisterKey("b"), accept)], default);
        }

        var page = await client.ListAsync(new ListQuery("") { WithValues = values });

        Assert.Equal("a", Assert.Single(page.Registers).Key.Text);
        Assert.Equal("b", Assert.Single(page.Unreadable).Key.Text);
    }

    [Fact]
    public async Task Only_so_many_listings_are_under_way_and_the_others_wait_for_them()
    {
        var cluster = new Cluster();
        var client = cluster.Client(new RegisterClientOptions { ScansMax = 2 });
        await client.PutAsync(new RegisterKey("a"), Bytes("1"));
        Array.ForEach(cluster.Acceptors, acceptor => acceptor.ScanDelay = TimeSpan.FromMilliseconds(20));

        var pages = await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => client.ListAsync("")));

        Assert.All(pages, page => Assert.Single(page.Registers));
        Assert.All(cluster.Acceptors, acceptor => Assert.InRange(acceptor.ScansAtOnce, 1, 10)); // Some were given up.
    }

    [Fact]
    public async Task The_last_slot_of_a_listing_is_cancelled_only_if_it_stays_silent()
    {
        var (cluster, time) = (new Cluster(), new ManualClock());
        var silent = new SilentScans();
        var client = new RegisterClient(cluster.Configuration, [.. cluster.Acceptors[..2], silent], time: time);

        await client.ListAsync("");

        Assert.False(Assert.Single(silent.Tokens).IsCancellationRequested);
        time.Advance(TimeSpan.FromSeconds(1));
        await Assert.ThrowsAsync<TaskCanceledException>(() => Task.Delay(TimeSpan.FromMinutes(3), silent.Tokens[0]));
    }

    [Fact]
    public async Task Scans_do_not_pile_up_at_a_silent_slot()
    {
        var (cluster, silent) = (new Cluster(), new SilentScans());
        var client = new RegisterClient(
            cluster.Configuration, [.. cluster.Acceptors[..2], silent], time: new ManualClock());

        for (var i = 0; i < 20; i++)
        {
            await client.ListAsync("");
        }

        Assert.InRange(silent.Tokens.Count(static token => !token.IsCancellationRequested), 1, 4);
    }

    [Fact]
    public async Task Listing_without_a_quorum_says_so()
    {
        var cluster = new Cluster();
        cluster.Acceptors[0].Down = cluster.Acceptors[2].Down = true;

        var exception = await Assert.ThrowsAsync<AcceptorUnavailableException>(() => cluster.Client().ListAsync(""));

        Assert.Contains("1 of the 2 needed", exception.Message, StringComparison.Ordinal);
    }

    private sealed class SilentScans : IAcceptor
    {
        public List<CancellationToken> Tokens { get; } = [];

        public Task<IReadOnlyList<AcceptorReply>> AskAsync(
            IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken)
        {
            Tokens.Add(cancellationToken);
            return new TaskCompletionSource<ScanPage>().Task.WaitAsync(cancellationToken);
        }
    }
}
