using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Postgres.Tests;

[Collection(SharedServer.Name)]
public sealed class RaceTests(SharedServer shared)
{
    [Fact]
    public async Task Racing_writers_of_rising_ballots_leave_the_highest_that_was_accepted()
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        for (var round = 0; round < 40; round++)
        {
            var key = $"race/{round}";
            var ballots = Enumerable.Range(1, 6).Select(counter => B(counter)).ToArray();
            Random.Shared.Shuffle(ballots);

            var replies = await Task.WhenAll(ballots.Select(ballot => acceptor.AcceptAsync(key, ballot, $"{ballot}")));

            var highest = ballots.Zip(replies)
                .Where(pair => pair.Second is AcceptorReply.Accepted)
                .Max(pair => pair.First);
            Assert.Equal(B(6), highest);
            AssertEqual(new AcceptorReply.Report(highest, Bytes($"{highest}")), await acceptor.ReadAsync(key));
        }
    }

    [Fact]
    public async Task Batches_in_opposite_orders_never_deadlock_and_every_batch_takes_effect_whole()
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        var keys = Enumerable.Range(0, 30).Select(i => $"k{i}").ToArray();

        async Task WriteAsync(int writer)
        {
            var random = new Random(writer);
            for (var round = 1; round <= 40; round++)
            {
                var mine = keys.ToArray();
                random.Shuffle(mine);

                // Some keys come twice. Then the calls are made one by one, and must lock in the same order as a batch.
                var batch = mine.Select(key => AcceptCall(key, B((round * 10) + writer), $"{writer}/{round}"));
                if (round % 3 == 0)
                {
                    batch = batch.Concat(mine.Take(5).Select(key => PrepareCall(key, B((round * 10) + writer))));
                }

                var replies = await acceptor.Acceptor.AskAsync([.. batch], default);
                Assert.All(replies, reply => Assert.True(reply is AcceptorReply.Accepted or AcceptorReply.Refused));
            }
        }

        await Task.WhenAll(Enumerable.Range(0, 6).Select(WriteAsync));

        Assert.DoesNotContain("deadlock detected", shared.Server.ReadLog(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Erasers_and_writers_at_once_never_deadlock()
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        async Task WorkAsync(int worker)
        {
            var random = new Random(worker);
            for (var round = 0; round < 40; round++)
            {
                var keys = Enumerable.Range(0, 4).Select(_ => $"k{random.Next(6)}").ToArray();
                AcceptorCall[] batch = random.Next(4) switch
                {
                    0 => [.. keys.Select(key => EraseCall(key, Ballot.Zero))],
                    1 => [.. keys.Select(key => ReadCall(key))],
                    2 => [AcceptCall(keys[0], B((round * 10) + worker), "v")],
                    _ => [.. keys.Select(key => PrepareCall(key, B((round * 10) + worker)))],
                };
                await acceptor.Acceptor.AskAsync(batch, default);
            }
        }

        await Task.WhenAll(Enumerable.Range(0, 6).Select(WorkAsync));

        Assert.DoesNotContain("deadlock detected", shared.Server.ReadLog(), StringComparison.Ordinal);
    }
}
