using CasPaxos.Acceptors;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using static CasPaxos.Postgres.Tests.TestAcceptor;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Postgres.Tests;

/// <summary>Erased tombstones leave their greatest version as a floor for the whole database (rule 19).</summary>
[Collection(SharedServer.Name)]
[Trait("Category", "Slow")]
public sealed class VersionFloorTests(SharedServer shared)
{
    [Fact]
    public async Task An_erased_tombstone_leaves_its_version_and_every_absent_register_reports_it()
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        await acceptor.AcceptAsync("a", B(10), Tombstone);
        await acceptor.AcceptAsync("live", B(10), "value");

        await acceptor.EraseAsync("a", B(10), version: 7);

        Assert.Equal(7, (await acceptor.MarksAsync()).VersionFloor);
        AssertEqual(new AcceptorReply.Report(Ballot.Zero, default, 7), await acceptor.ReadAsync("a"));
        var reports = await acceptor.AskAsync(ReadCall("a"), ReadCall("live"), ReadCall("never seen"));
        AssertEqual(new AcceptorReply.Report(Ballot.Zero, default, 7), reports[0]);
        AssertEqual(new AcceptorReply.Report(B(10), Bytes("value")), reports[1]);
        AssertEqual(new AcceptorReply.Report(Ballot.Zero, default, 7), reports[2]);
        var promises = await acceptor.AskAsync(
            PrepareCall("a", B(11)), PrepareCall("live", B(11)), PrepareCall("never seen", B(11)));
        AssertEqual(new AcceptorReply.Promised(Ballot.Zero, default, 7), promises[0]);
        AssertEqual(new AcceptorReply.Promised(B(10), Bytes("value")), promises[1]);
        AssertEqual(new AcceptorReply.Promised(Ballot.Zero, default, 7), promises[2]);
    }

    [Fact]
    public async Task A_row_that_holds_only_a_promise_does_not_hide_the_floor()
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        await acceptor.PrepareAsync("before", B(20));
        await acceptor.AcceptAsync("a", B(10), Tombstone);
        await acceptor.EraseAsync("a", B(10), version: 7);

        await acceptor.PrepareAsync("after", B(20));

        foreach (var key in new[] { "before", "after" })
        {
            var report = new AcceptorReply.Report(Ballot.Zero, default, 7);
            AssertEqual(report, await acceptor.ReadAsync(key));
            var both = await acceptor.AskAsync(ReadCall(key), ReadCall("none"));
            Assert.All(both, reply => AssertEqual(report, reply));
            AssertEqual(
                new AcceptorReply.Promised(Ballot.Zero, default, 7), await acceptor.PrepareAsync(key, B(21)));
        }
    }

    [Fact]
    public async Task A_row_that_has_accepted_reports_no_floor()
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        await acceptor.AcceptAsync("a", B(10), Tombstone);
        await acceptor.EraseAsync("a", B(10), version: 7);

        await acceptor.AcceptAsync("a", B(11), "new");

        AssertEqual(new AcceptorReply.Report(B(11), Bytes("new")), await acceptor.ReadAsync("a"));
        AssertEqual(
            new AcceptorReply.Promised(B(11), Bytes("new")), await acceptor.PrepareAsync("a", B(12)));
    }

    [Fact]
    public async Task A_version_floor_never_falls()
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        await acceptor.AskAsync(
            AcceptCall("a", B(1), Tombstone), AcceptCall("b", B(1), Tombstone), AcceptCall("c", B(1), Tombstone));

        await acceptor.AskAsync(EraseCall("a", B(1), version: 9), EraseCall("b", B(1), version: 4));
        var afterBoth = (await acceptor.MarksAsync()).VersionFloor;
        await acceptor.EraseAsync("c", B(1), version: 3);

        Assert.Equal(9, afterBoth);
        Assert.Equal(9, (await acceptor.MarksAsync()).VersionFloor);
    }

    [Fact]
    public async Task A_floor_rises_although_the_ballot_floor_is_high_already()
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        await acceptor.AcceptAsync("a", B(1), Tombstone);
        await acceptor.PrepareAsync("high", B(100));
        await acceptor.EraseAsync("high", Ballot.Zero);

        await acceptor.EraseAsync("a", B(1), version: 5);

        Assert.Equal((1L, B(100), 5L), await acceptor.MarksAsync());
    }

    [Fact]
    public async Task Erasing_a_row_that_holds_only_a_promise_never_raises_the_version_floor()
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        await acceptor.PrepareAsync("a", B(5));

        var reply = await acceptor.EraseAsync("a", Ballot.Zero, version: 8);

        AssertEqual(new AcceptorReply.Erased(), reply);
        Assert.Equal((1L, B(5), 0L), await acceptor.MarksAsync());
    }

    [Fact]
    public async Task An_erase_that_forgets_no_row_leaves_the_version_floor()
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        await acceptor.AcceptAsync("a", B(5), "value");

        await acceptor.AskAsync(EraseCall("a", B(4), version: 8), EraseCall("missing", B(4), version: 8));

        Assert.Equal((1L, Ballot.Zero, 0L), await acceptor.MarksAsync());
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(RegisterRecord.VersionMax)]
    [InlineData(long.MaxValue)]
    public async Task A_version_that_no_record_can_have_is_refused_and_its_register_is_not_erased(long version)
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        await acceptor.AskAsync(AcceptCall("a", B(1), Tombstone), AcceptCall("b", B(1), Tombstone));

        var replies = await acceptor.AskAsync(EraseCall("a", B(1), version: 1), EraseCall("b", B(1), version));

        AssertEqual(new AcceptorReply.Erased(), replies[0]);
        Assert.Contains("malformed", Assert.IsType<AcceptorReply.Denied>(replies[1]).Reason, StringComparison.Ordinal);
        Assert.NotNull(await acceptor.RowAsync("b"));
        Assert.Equal((1L, B(1), 1L), await acceptor.MarksAsync());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Readers_beside_an_eraser_see_the_tombstone_or_its_version(int keys)
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        AcceptorCall[] reads = [.. Enumerable.Range(0, keys).Select(i => ReadCall(i == 0 ? "a" : $"never {i}"))];
        using var stop = new CancellationTokenSource();
        var version = 0L;
        var readers = Enumerable.Range(0, 3).Select(_ => Task.Run(async () =>
        {
            while (!stop.IsCancellationRequested)
            {
                var before = Interlocked.Read(ref version); // Accepted or erased before the read begins.
                var report = Assert.IsType<AcceptorReply.Report>((await acceptor.AskAsync(reads))[0]);
                Assert.True(
                    report.AcceptedBallot.Counter >= before || report.VersionFloor >= before,
                    $"{report} after version {before}");
            }
        })).ToArray();

        for (var round = 1; round <= 300; round++)
        {
            await acceptor.AcceptAsync("a", B(round), Tombstone);
            Interlocked.Exchange(ref version, round);
            await acceptor.EraseAsync("a", B(round), version: round);
        }

        await stop.CancelAsync();
        await Task.WhenAll(readers);
    }

    [Fact]
    public async Task A_database_of_another_format_is_refused_in_words()
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        await acceptor.ExecuteAsync(
            """
            ALTER FUNCTION caspaxos.describe() RENAME TO describe_new;
            CREATE FUNCTION caspaxos.describe() RETURNS TABLE (format_version integer, other text)
                LANGUAGE sql AS $$ SELECT 1, 'columns of format 1' $$;
            """);
        await using var fresh = new PostgresAcceptor(acceptor.ConnectionString, acceptor.Acceptor.Identity, Patient);

        var ask = await Assert.ThrowsAsync<AcceptorUnavailableException>(
            () => fresh.AskAsync([ReadCall("a")], default));
        var open = await Assert.ThrowsAsync<PostgresClusterException>(
            () => PostgresCluster.OpenAsync([acceptor.ConnectionString], Patient));

        Assert.Contains("its tables have format 1, this library reads 6", ask.Message, StringComparison.Ordinal);
        Assert.Contains("its tables have format 1, this library reads 6", open.Message, StringComparison.Ordinal);
    }
}
