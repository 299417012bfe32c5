using CasPaxos.Acceptors;
using CasPaxos.Postgres;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing.Acceptors;
using CasPaxos.Testing.Databases;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.AdoNet.Tests.Failures;

/// <summary>The answer of a slow server counts, and a lost connection is not waited for (rule 11).</summary>
public abstract class LateAnswerSuite(FailingServers servers) : FailureSuite(servers)
{
    /// <summary>The default limits. Only a test of the connection can end the wait for an answer.</summary>
    private static readonly PostgresAcceptorOptions Limits = new() { LateAnswerMax = TimeSpan.FromMinutes(10) };

    /// <summary>After so many seconds, an answer is overdue.</summary>
    private int Overdue => Admin is PostgresAdmin ? 2 : 6;

    [Fact]
    public async Task An_answer_counts_if_the_way_is_slow()
    {
        await StartOneAsync();
        var acceptor = await ConnectAsync();
        Ways[0].Delay = TimeSpan.FromSeconds(Overdue / 2);

        AssertEqual(new AcceptorReply.Report(B(1), Bytes("v1")), await acceptor.ReadAsync("a"));
    }

    [Fact]
    public async Task An_answer_counts_if_the_statement_is_slow()
    {
        await StartOneAsync();
        await Admin.QueryAsync(
            Admin is PostgresAdmin
                ? "CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS " +
                    $"'BEGIN PERFORM pg_sleep({Overdue + 1}); RETURN NULL; END'; " +
                    "CREATE TRIGGER slow AFTER INSERT ON caspaxos.register FOR EACH ROW EXECUTE FUNCTION slow()"
                : $"CREATE TRIGGER slow AFTER INSERT ON caspaxos_register FOR EACH ROW DO SLEEP({Overdue + 1})",
            Database);
        var acceptor = await ConnectAsync();

        AssertEqual(new AcceptorReply.Accepted(B(1)), await acceptor.AcceptAsync("new", B(1), "v"));
    }

    [Fact]
    public async Task A_lost_connection_is_given_up_as_soon_as_a_new_one_works()
    {
        await StartOneAsync();
        var acceptor = await ConnectAsync();
        Ways[0].ForgetAll();

        var failure = await FailAsync(acceptor.AcceptAsync("a", B(2), "v2").WaitAsync(TimeSpan.FromMinutes(2)));

        Assert.True(failure.MayHaveTakenEffect);
        await HasAsync(acceptor, 1, "v1");
    }

    /// <summary>Returns an acceptor with one connection. It has only read, so it raises no mark over that.</summary>
    private async Task<IAcceptor> ConnectAsync()
    {
        var acceptor = (await OpenAsync(Limits)).Slots[0].Acceptor;
        await HasAsync(acceptor, 1, "v1");
        return acceptor;
    }
}

[Trait("Category", "Slow")]
public sealed class LateAnswersOnPostgres(PostgresServers servers)
    : LateAnswerSuite(servers), IClassFixture<PostgresServers>;

[Trait("Category", "Slow")]
public sealed class LateAnswersOnMariaDb(MariaDbServers servers)
    : LateAnswerSuite(servers), IClassFixture<MariaDbServers>;

[Trait("Category", "Slow")]
public sealed class LateAnswersOnMySql(MySqlServers84 servers)
    : LateAnswerSuite(servers), IClassFixture<MySqlServers84>;
