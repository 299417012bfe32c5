using CasPaxos.Acceptors;
using CasPaxos.Registers.Slots;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>Reads a register of the membership from one database, and needs no right to write.</summary>
internal sealed class PostgresMembershipReader(SlotDatabase database, PostgresAcceptorOptions options, SlotFacts facts)
    : IMembershipReader
{
    private const string Rights =
        "Let an administrator run sql/postgres/client.sql, and: GRANT caspaxos_client TO the login.";

    /// <summary>
    /// Each begins with the columns of <see cref="DatabaseFacts.Query"/>. The first is for the role
    /// <c>caspaxos_client</c>, the second for a login that may select from the tables, and the third for the role
    /// <c>caspaxos_acceptor</c> where <c>client.sql</c> has not run.
    /// </summary>
    private static readonly string[] Queries =
    [
        "SELECT * FROM caspaxos.read_membership($1)",
        """
        SELECT i.format_version, i.complete, i.cluster_id, i.incarnation, i.configuration::text, i.floor_counter,
               i.floor_proposer, i.version_floor, ''::text, 0::bigint, r.accepted_counter, r.accepted_proposer, r.value
          FROM caspaxos.identity AS i LEFT JOIN caspaxos.register AS r ON r.key = $1
        """,
        """
        SELECT d.*, r.counter, r.proposer, r.value
          FROM caspaxos.describe() AS d
          LEFT JOIN caspaxos.read_one(d.incarnation, (d.configuration::jsonb->>'epoch')::bigint, $1) AS r ON r.reply = 4
        """,
    ];

    private readonly ConnectionPool _pool =
        ConnectionPool.Open(database with { Purpose = "membership" }, options, verify: null);
    private string? _working;

    public async Task<(SlotFacts Facts, AcceptorRow? Row)> ReadAsync(RegisterKey key, CancellationToken stop)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(stop);
        deadline.CancelAfter(options.ConnectTimeout + options.StatementTimeout + options.AnswerGrace);
        try
        {
            return await _pool.UseAsync(connection => ReadAsync(connection, key, deadline.Token), deadline.Token);
        }
        catch (Exception failure) when (PostgresFailures.IsStorageTrouble(failure))
        {
            var problem = !stop.IsCancellationRequested
                && await ProductCheck.IsOtherProductAsync(failure, database.Parse(facts.Slot), deadline.Token)
                ? $"{ProductCheck.Advice}."
                : PostgresFailures.Reason(failure, sent: false);
            var isRefusing = failure is PostgresException { IsTransient: false }; // Such as a wrong password.
            return (facts with { Problem = $"{facts.Place}: {problem}", IsRefusing = isRefusing }, null);
        }
    }

    public void Dispose() => _pool.Dispose();

    private async Task<(SlotFacts, AcceptorRow?)> ReadAsync(
        NpgsqlConnection connection, RegisterKey key, CancellationToken deadline)
    {
        var lacksRight = false;
        foreach (var query in Queries.OrderBy(query => query != _working))
        {
            try
            {
                await using var command = new NpgsqlCommand(query, connection);
                command.Parameters.Add(new NpgsqlParameter<byte[]> { TypedValue = key.ToUtf8() });
                await using var reader = await command.ExecuteReaderAsync(deadline);
                var identity = (await DatabaseFacts.ReadAsync(reader, deadline))?.Identity;
                _working = query;
                return (facts with { Identity = identity }, identity is null ? null : RowOf(reader));
            }
            catch (PostgresException failure)
                when (PostgresFailures.IsMissingRight(failure) || PostgresFailures.IsMissingObject(failure))
            {
                lacksRight |= PostgresFailures.IsMissingRight(failure);
            }
        }

        var problem = lacksRight ? $"{facts.Place} does not let this login read the list of silos. {Rights}" : null;
        return (facts with { Problem = problem, IsRefusing = lacksRight }, null);
    }

    private static AcceptorRow? RowOf(NpgsqlDataReader reader)
    {
        const int Counter = 10;
        const int Proposer = 11;
        const int Value = 12;
        if (reader.IsDBNull(Value))
        {
            return null;
        }

        var accepted = new Ballot(reader.GetInt64(Counter), new ProposerId(reader.GetGuid(Proposer)));
        return new(accepted, accepted, reader.GetFieldValue<byte[]>(Value));
    }
}
