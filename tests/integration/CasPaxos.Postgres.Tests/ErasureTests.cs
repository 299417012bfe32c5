using CasPaxos.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Postgres.Tests;

/// <summary>
/// Erased rows leave a floor, which also holds for requests that run at the same time (rules 15, 16).
/// </summary>
[Collection(SharedServer.Name)]
public sealed class ErasureTests(SharedServer shared)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_erase_waits_for_writers_that_have_read_the_floor(bool alone)
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        await acceptor.AcceptAsync("a", B(10), Tombstone);
        await acceptor.AcceptAsync("b", B(4), "v");
        await using var session = await acceptor.ConnectAsync();
        await using var transaction = await session.BeginTransactionAsync();
        await using var writer = session.CreateCommand();
        writer.CommandText = Accept(acceptor, alone);
        Assert.Equal(2, await writer.ExecuteScalarAsync());

        var erase = acceptor.EraseAsync("a", B(10));
        await Task.Delay(150);
        var waited = !erase.IsCompleted;
        await transaction.CommitAsync();

        Assert.True(waited);
        AssertEqual(new AcceptorReply.Erased(), await erase);
        Assert.Equal(B(10), (await acceptor.MarksAsync()).Floor);
    }

    [Fact]
    public async Task A_writer_waits_for_an_erase_under_way_and_then_sees_the_floor_that_it_raised()
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        await acceptor.AcceptAsync("a", B(10), Tombstone);
        await using var session = await acceptor.ConnectAsync();
        await using var transaction = await session.BeginTransactionAsync();
        await using var eraser = session.CreateCommand();
        eraser.CommandText = $"""
            SELECT e.reply FROM caspaxos.erase('{acceptor.Acceptor.Identity.Incarnation}', 1, ARRAY['a'::bytea],
                ARRAY[10::bigint], ARRAY['{P1.Value}'::uuid], ARRAY[1::bigint]) e
            """;
        Assert.Equal(5, await eraser.ExecuteScalarAsync());

        var accept = acceptor.AcceptAsync("a", B(5), "old value");
        await Task.Delay(150);
        var waited = !accept.IsCompleted;
        await transaction.CommitAsync();

        Assert.True(waited);
        AssertRefused(B(10), await accept);
    }

    [Fact]
    public async Task Writers_and_an_eraser_at_once_never_get_below_a_floor()
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        var counter = 0L;

        // In each round, a ballot is accepted and erased while older ones are tried. No older one may be accepted
        // afterwards.
        for (var round = 0; round < 60; round++)
        {
            var high = B(Interlocked.Add(ref counter, 10));
            await acceptor.AcceptAsync("a", high, Tombstone);
            var tries = Enumerable.Range(1, 3)
                .Select(below => acceptor.AcceptAsync("a", B(high.Counter - below, P2), "old"))
                .Append(acceptor.EraseAsync("a", high))
                .Append(acceptor.AcceptAsync("a", B(high.Counter - 4, P2), "old"))
                .ToList();
            var replies = await Task.WhenAll(tries);

            Assert.Equal(4, replies.Count(reply => reply is AcceptorReply.Refused));
            AssertEqual(new AcceptorReply.Report(Ballot.Zero, default), await acceptor.ReadAsync("a"));
            Assert.Equal(high, (await acceptor.MarksAsync()).Floor);
        }
    }

    /// <summary>An accept with ballot 5 for "b", by the function for one call or by the function for batches.</summary>
    private static string Accept(TestAcceptor acceptor, bool alone)
    {
        var me = acceptor.Acceptor.Identity.Incarnation;
        return alone
            ? $"SELECT reply FROM caspaxos.accept_one('{me}', 1, 'b', 5, '{P1.Value}', 'v', 0, '{Guid.Empty}')"
            : $"SELECT reply FROM caspaxos.write('{me}', 1, '{{b}}', '{{5}}', ARRAY['{P1.Value}'::uuid], '{{v}}', "
                + $"'{{0}}', ARRAY['{Guid.Empty}'::uuid])";
    }
}
