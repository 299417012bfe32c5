using CasPaxos.Registers.Acceptors;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Postgres.Tests;

/// <summary>What <see cref="PostgresSuiteTests"/> and <see cref="RuleEquivalenceTests"/> cannot show.</summary>
[Collection(SharedServer.Name)]
public sealed class AcceptorRuleTests(SharedServer shared)
{
    [Fact]
    public async Task A_commit_that_fails_behind_the_rows_gives_no_positive_answer() // T-A2, T-A3
    {
        await using var acceptor = await shared.NewAcceptorAsync();
        var large = new string('v', 300_000);
        await acceptor.AcceptAsync("a", B(1), large);
        await acceptor.ExecuteAsync(
            """
            CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE EXCEPTION 'late'; END $$;
            CREATE CONSTRAINT TRIGGER late AFTER INSERT OR UPDATE ON caspaxos.register
                DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION fail();
            """);

        // With such a large value, the promise reaches the client before the server has committed.
        var promise = await Assert.ThrowsAsync<AcceptorUnavailableException>(() => acceptor.PrepareAsync("a", B(2)));
        var accept = await Assert.ThrowsAsync<AcceptorUnavailableException>(() => acceptor.AcceptAsync("b", B(2), "w"));
        await acceptor.ExecuteAsync("DROP TRIGGER late ON caspaxos.register");

        Assert.False(promise.MayHaveTakenEffect);
        Assert.False(accept.MayHaveTakenEffect);
        Assert.Equal(B(1), (await acceptor.RowAsync("a"))!.Promised);
        Assert.Null(await acceptor.RowAsync("b"));
    }

    [Fact]
    public async Task A_batch_of_two_lanes_or_two_epochs_or_of_nothing_is_a_bug_of_the_caller()
    {
        await using var acceptor = await shared.NewAcceptorAsync();

        await Assert.ThrowsAsync<ArgumentException>(() => acceptor.AskAsync(ReadCall("a"), PrepareCall("a", B(1))));
        await Assert.ThrowsAsync<ArgumentException>(() => acceptor.AskAsync(ReadCall("a"), ReadCall("b", epoch: 2)));
        await Assert.ThrowsAsync<ArgumentException>(() => acceptor.AskAsync([]));
    }
}
