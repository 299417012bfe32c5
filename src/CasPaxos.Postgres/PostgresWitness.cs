using System.Collections.Concurrent;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Slots;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>
/// Reads and stores what a slot's database remembers of the other slots. It has a connection of its own, which needs no
/// clearance: servers that start together must answer each other before any of them may serve.
/// </summary>
internal sealed class PostgresWitness(
    string place, SlotDatabase database, Guid incarnation, PostgresAcceptorOptions options)
    : ISlotWitness, IDisposable
{
    /// <summary>While a silo with the right is running, a slot is hardly ever so many marks behind.</summary>
    private const int MarksBehindMax = 10;

    /// <summary>The server logs each refusal, so a login without the right tries only now and then.</summary>
    private const long RetryMilliseconds = 30_000;

    private readonly Lazy<ConnectionPool> _pool = new(() =>
        ConnectionPool.Open(database, options with { ConnectionsMax = 1 }, verify: null));

    private readonly ConcurrentDictionary<Guid, long> _marksBehind = new();
    private long _deniedUntil;

    public string? FindWarning(Guid other) => _marksBehind.GetValueOrDefault(other) > MarksBehindMax
        ? $"{place} does not let this login store the marks of other replicas: GRANT caspaxos_eraser TO the login."
        : null;

    public async Task<IReadOnlyList<OpeningMark>> HearAsync(
        Guid other, OpeningMark? mark, CancellationToken cancellationToken)
    {
        try
        {
            return await _pool.Value.UseAsync(
                connection => HearAsync(connection, other, mark, cancellationToken), cancellationToken);
        }
        catch (Exception failure) when (PostgresFailures.IsStorageTrouble(failure))
        {
            throw PostgresFailures.Describe(place, failure, sent: true);
        }
    }

    public void Dispose()
    {
        if (_pool.IsValueCreated)
        {
            _pool.Value.Dispose();
        }
    }

    private async Task<IReadOnlyList<OpeningMark>> HearAsync(
        NpgsqlConnection connection, Guid other, OpeningMark? mark, CancellationToken cancellationToken)
    {
        if (mark is { } told && Environment.TickCount64 >= Volatile.Read(ref _deniedUntil))
        {
            try
            {
                var before = await ReadAsync(
                    connection, "hear($1, $2, $3, $4)", [other, told.Opening, told.Mark], cancellationToken);
                _marksBehind.TryRemove(other, out _);
                return before;
            }
            catch (PostgresException failure) when (PostgresFailures.IsMissingRight(failure))
            {
                // The login is a client's, which may not write marks. A silo will.
                Volatile.Write(ref _deniedUntil, Environment.TickCount64 + RetryMilliseconds);
            }
        }

        var known = await ReadAsync(connection, "recall($1, $2)", [other], cancellationToken);
        if (mark is { } untold)
        {
            _marksBehind[other] = untold.Mark - known.FirstOrDefault(one => one.Opening == untold.Opening).Mark;
        }

        return known;
    }

    private async Task<IReadOnlyList<OpeningMark>> ReadAsync(
        NpgsqlConnection connection, string call, object[] arguments, CancellationToken cancellationToken)
    {
#pragma warning disable CA2100 // Only the names of functions of this library.
        await using var command = new NpgsqlCommand($"SELECT * FROM caspaxos.{call}", connection);
#pragma warning restore CA2100
        command.Parameters.Add(new NpgsqlParameter<Guid> { TypedValue = incarnation });
        foreach (var argument in arguments)
        {
            command.Parameters.Add(new NpgsqlParameter { Value = argument });
        }

        await using var reader = await command.RunAsync(cancellationToken);
        var marks = new List<OpeningMark>();
        while (await reader.ReadAsync(cancellationToken))
        {
            marks.Add(new OpeningMark(reader.GetGuid(0), reader.GetInt64(1)));
        }

        await reader.NextResultAsync(cancellationToken); // The mark is durable only at the end of the answer.
        return marks;
    }
}
