using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using static CasPaxos.Postgres.Tests.TestAcceptor;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Postgres.Tests;

/// <summary>The failures that only this store can have. CasPaxos.AdoNet.Tests has those of every database.</summary>
[Collection(SharedServer.Name)]
[Trait("Category", "Slow")]
public sealed class FailureTests(SharedServer shared)
{
    // The calls of such a batch are sent one by one. So "had no effect" would be wrong for the calls before the
    // failure.
    [Fact]
    public async Task A_failure_in_a_batch_with_a_malformed_call_says_nothing_of_the_calls_before_it()
    {
        await using var acceptor = await CreateAsync(
            await shared.NewDatabaseAsync(), Patient with { StatementTimeout = TimeSpan.FromSeconds(5) });
        await RetryAsync(() => acceptor.AcceptAsync("a", B(1), "v1"));
        await using var connection = await acceptor.ConnectAsync();
        await using var transaction = await connection.BeginTransactionAsync();
        await using var locker = connection.CreateCommand();
        locker.CommandText = "SELECT FROM caspaxos.register WHERE key = 'a' FOR UPDATE";
        await locker.ExecuteNonQueryAsync();

        var replies = await RetryAsync(() => acceptor.AskAsync(
            AcceptCall("new", B(2), "v2"), AcceptCall("no", B(long.MaxValue), "v2"), AcceptCall("a", B(2), "v2")));
        await transaction.RollbackAsync();

        AssertEqual(new AcceptorReply.Accepted(B(2)), replies[0]);
        Assert.IsType<AcceptorReply.Denied>(replies[1]);
        Assert.False(Assert.IsType<AcceptorReply.Failed>(replies[2]).MayHaveTakenEffect);
    }

    private static async Task<T> RetryAsync<T>(Func<Task<T>> ask)
    {
        for (var attempt = 0; ; attempt++)
        {
            try
            {
                return await ask();
            }
            catch (AcceptorUnavailableException) when (attempt < 20)
            {
                await Task.Delay(100);
            }
        }
    }
}
