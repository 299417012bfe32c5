using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Rejoining;
using CasPaxos.Registers.Slots;
using CasPaxos.Rejoining;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>Calls the functions of <c>sql/postgres/rejoin.sql</c>.</summary>
/// <param name="pool">Connections that are not verified. It is closed with this object.</param>
/// <param name="place">The slot and its address, for messages.</param>
/// <param name="options">Limits.</param>
/// <param name="probeAsync">Examines the database of a connection.</param>
internal sealed class PostgresRejoin(
    ConnectionPool pool,
    string place,
    PostgresAcceptorOptions options,
    Func<NpgsqlConnection, CancellationToken, Task<SlotFacts>> probeAsync) : IRejoinTables
{
    private const string Needs =
        "its database lacks the functions for that, or this login may not call them. Let the owner run " +
        "sql/postgres/rejoin.sql in it, and: GRANT caspaxos_eraser TO the login.";

    public async Task<RejoinCandidate?> ExamineAsync(CancellationToken cancellationToken)
    {
        pool.CloseIdle();
        try
        {
            return await UseAsync(ExamineAsync, cancellationToken);
        }
        finally
        {
            pool.CloseIdle();
        }
    }

    public Task<IReadOnlyList<OpeningMark>> RecallAsync(Guid other, CancellationToken cancellationToken) =>
        CallAsync<IReadOnlyList<OpeningMark>>(
            "rejoin_recall",
            [other],
            static async reader =>
            {
                List<OpeningMark> marks = [];
                while (await reader.ReadAsync(CancellationToken.None))
                {
                    marks.Add(new(reader.GetGuid(0), reader.GetInt64(1)));
                }

                return marks;
            },
            cancellationToken);

    public Task<AcceptorRow?> ReadAsync(string start, RegisterKey key, CancellationToken cancellationToken) =>
        CallAsync(
            "rejoin_read",
            [start, key.ToUtf8()],
            static async reader =>
            {
                await reader.ReadAsync(CancellationToken.None);
                return !reader.IsDBNull(0) && new Ballot(reader.GetInt64(0), new(reader.GetGuid(1))) is var accepted
                    ? new AcceptorRow(accepted, accepted, reader.GetFieldValue<byte[]>(2))
                    : null;
            },
            cancellationToken);

    public Task ClaimAsync(Guid held, RejoinClaim claim, CancellationToken cancellationToken) => ChangeAsync(
        "rejoin_claim",
        [
            held, claim.Incarnation, claim.Start, claim.Formers.ToArray(),
            new NpgsqlParameter<Guid?> { TypedValue = claim.Unvoted }, IRejoinTables.Rejoining,
        ],
        cancellationToken);

    public async Task<ScanPage> ScanAsync(
        RejoinClaim claim, RegisterKey? after, int limit, CancellationToken cancellationToken)
    {
        for (var from = after?.ToUtf8() ?? []; ;)
        {
            var (page, last) = await CallAsync(
                "rejoin_scan",
                [claim.Incarnation, from, limit + 1],
                reader => ScanStatement.ReadAsync(reader, new(Epoch: 0, Prefix: "", after, limit)),
                cancellationToken);
            if (page.Complete || page.Rows.Count > 0)
            {
                return page;
            }

            from = last!; // All keys of the page are invalid.
        }
    }

    public Task WriteAsync(
        RejoinClaim claim, IReadOnlyList<(RegisterKey Key, AcceptorRow? Row)> rows, CancellationToken cancellationToken)
    {
        var promised = rows.Select(static one => one.Row?.Promised ?? Ballot.Zero).ToList();
        var accepted = rows.Select(static one => one.Row?.Accepted ?? Ballot.Zero).ToList();
        return ChangeAsync(
            "rejoin_write",
            [
                claim.Incarnation, rows.Select(static one => one.Key.ToUtf8()).ToArray(),
                .. ToArrays(promised), .. ToArrays(accepted),
                rows.Select(static one => one.Row?.Value.ToArray()).ToArray(),
            ],
            cancellationToken);

        static object[] ToArrays(List<Ballot> ballots) =>
        [
            ballots.Select(static one => one.Counter).ToArray(),
            ballots.Select(static one => one.Proposer.Value).ToArray(),
        ];
    }

    public Task FinishAsync(
        RejoinClaim claim, Configuration fence, Floors floors, CancellationToken cancellationToken) => ChangeAsync(
        "rejoin_finish",
        [
            claim.Incarnation, ConfigurationStatement.ToParameter(fence),
            floors.Ballot.Counter, floors.Ballot.Proposer.Value, floors.Version,
        ],
        cancellationToken);

    public void Dispose() => pool.Dispose();

    private static async Task<T> CallAsync<T>(
        NpgsqlConnection connection,
        string function,
        object[] arguments,
        Func<NpgsqlDataReader, Task<T>> readAsync,
        CancellationToken deadline)
    {
        var places = string.Join(", ", arguments.Select(static (_, i) => $"${i + 1}"));
#pragma warning disable CA2100 // Only the names of functions of this library.
        await using var command = new NpgsqlCommand($"SELECT * FROM caspaxos.{function}({places})", connection);
#pragma warning restore CA2100
        foreach (var argument in arguments)
        {
            command.Parameters.Add(argument as NpgsqlParameter ?? new NpgsqlParameter { Value = argument });
        }

        await using var reader = await command.RunAsync(deadline);
        var result = await readAsync(reader);
        await reader.NextResultAsync(deadline); // A change is durable only at the end of the answer.
        return result;
    }

    private async Task<RejoinCandidate?> ExamineAsync(NpgsqlConnection connection, CancellationToken deadline)
    {
        if (IRejoinTables.FindSpent(await probeAsync(connection, deadline)) is not { } found)
        {
            return null;
        }

        try
        {
            return await CallAsync(connection, "rejoin_state", [found.Incarnation], ToCandidateAsync, deadline);
        }
        catch (PostgresException failure)
            when (PostgresFailures.IsMissingObject(failure) || PostgresFailures.IsMissingRight(failure))
        {
            throw new AcceptorUnavailableException(Needs, mayHaveTakenEffect: false, new ClusterException(Needs));
        }

        async Task<RejoinCandidate> ToCandidateAsync(NpgsqlDataReader reader)
        {
            await reader.ReadAsync(deadline);
            return found with
            {
                Start = reader.GetString(0),
                Claim = reader.IsDBNull(1) ? null : new(
                    found.Incarnation,
                    reader.GetString(1),
                    reader.GetFieldValue<Guid[]>(2),
                    reader.GetFieldValue<Guid?>(3)),
            };
        }
    }

    private Task<bool> ChangeAsync(string function, object[] arguments, CancellationToken stop) =>
        CallAsync(function, arguments, static reader => reader.ReadAsync(CancellationToken.None), stop);

    private Task<T> CallAsync<T>(
        string function, object[] arguments, Func<NpgsqlDataReader, Task<T>> readAsync, CancellationToken stop) =>
        UseAsync((connection, deadline) => CallAsync(connection, function, arguments, readAsync, deadline), stop);

    private async Task<T> UseAsync<T>(Func<NpgsqlConnection, CancellationToken, Task<T>> step, CancellationToken stop)
    {
        var patience = options.ConnectTimeout + options.StatementTimeout + options.AnswerGrace;
        using var deadline = RunningTime.Limit(patience, stop);
        try
        {
            // A server may fall silent within an answer, whose reads have no token.
            var answer = pool.UseAsync(connection => step(connection, deadline.Token), deadline.Token);
            answer.IgnoreFailure();
            return await answer.WaitAsync(deadline.Token);
        }
        catch (Exception failure) when (PostgresFailures.IsStorageTrouble(failure) && !stop.IsCancellationRequested)
        {
            throw PostgresFailures.Describe(place, failure, sent: true);
        }
    }
}
