using CasPaxos.Acceptors;
using CasPaxos.Registers.Slots;
using Npgsql;
using NpgsqlTypes;

namespace CasPaxos.Postgres;

/// <summary>
/// Reads and writes the marks of a slot's openings over one connection. See <c>sql/postgres/openings.sql</c>.
/// </summary>
internal sealed class PostgresMarks(NpgsqlConnection connection, Guid incarnation, CancellationToken deadline)
    : IMarkedStore
{
    private DateTime _started;

    public async Task<StoreOpening> ReadAsync()
    {
        await using var command = Command("SELECT * FROM caspaxos.opening_state($1)");
        await using var reader = await command.RunAsync(deadline);
        if (!await reader.ReadAsync(deadline) || reader.IsDBNull(0))
        {
            throw new InvalidOperationException("the identity of the acceptor is missing");
        }

        _started = reader.GetDateTime(0);
        var marks = reader.GetFieldValue<Guid[]>(3).Zip(
            reader.GetFieldValue<long[]>(4), static (opening, mark) => new OpeningMark(opening, mark));
        return new StoreOpening(reader.GetBoolean(1), reader.IsDBNull(2) ? null : reader.GetString(2), [.. marks])
        {
            IsUnproved = reader.FieldCount > 5 && reader.GetBoolean(5), // Databases of release 0.8 lack the column.
        };
    }

    public Task ServeAsync() => WriteAsync(Command("SELECT caspaxos.begin_to_serve($1, $2)", Started()));

    public async Task EndServiceAsync(string reason)
    {
        var why = new NpgsqlParameter<string> { TypedValue = reason };
        try
        {
            await WriteAsync(Command("SELECT caspaxos.end_service($1, $2, $3)", Started(), why));
        }
        catch (PostgresException failure) when (PostgresFailures.IsMissingRight(failure))
        {
            // The login is a client's, which may not do this. A silo will end the service. This client does not use the
            // database.
        }
    }

    public async Task<OpeningMark> RaiseAsync()
    {
        await using var command = Command("SELECT * FROM caspaxos.raise_mark($1)");
        await using var reader = await command.RunAsync(deadline);
        await reader.ReadAsync(deadline);
        var mark = new OpeningMark(reader.GetGuid(0), reader.GetInt64(1));
        await reader.NextResultAsync(deadline); // The mark is durable only at the end of the answer.
        return mark;
    }

    private async Task WriteAsync(NpgsqlCommand command)
    {
        await using (command)
        {
            await using var reader = await command.RunAsync(deadline);
            await reader.NextResultAsync(deadline);
        }
    }

    private NpgsqlParameter Started() => new() { Value = _started, NpgsqlDbType = NpgsqlDbType.TimestampTz };

    private NpgsqlCommand Command(string sql, params ReadOnlySpan<NpgsqlParameter> more)
    {
        var command = new NpgsqlCommand(sql, connection);
        command.Parameters.Add(new NpgsqlParameter<Guid> { TypedValue = incarnation });
        foreach (var parameter in more)
        {
            command.Parameters.Add(parameter);
        }

        return command;
    }
}
