using System.Data;
using System.Data.Common;
using System.Globalization;
using System.Text;

namespace CasPaxos.AdoNet;

/// <summary>Runs commands on one open connection. Not safe for concurrent use.</summary>
/// <remarks>
/// A proxy can lead an open connection to another server. So after the examination, each command begins with a check of
/// its server, and does not run there if that fails (rule 5).
/// <para>
/// It never cancels a command. A driver cancels over a second connection, and may block a thread while it waits for a
/// server that hangs. The caller stops waiting instead.
/// </para>
/// </remarks>
internal sealed class SqlConnectionUse(DbConnection connection, SqlDialect dialect)
{
    /// <summary>Frees the connection of a command that nobody waits for any more.</summary>
    private const int CommandSecondsMax = 90;

    private volatile bool _isAbandoned;
    private ServerSignature? _server;
    private int _commands;

    /// <summary>How many commands have begun. Any thread may read it.</summary>
    public int Commands => Volatile.Read(ref _commands);

    /// <summary>The transaction of a snapshot; null otherwise.</summary>
    public DbTransaction? Transaction { get; set; }

    /// <summary>Examines the server. All later commands fail unless it is the same, with these settings.</summary>
    public async Task<SqlServerState> ExamineAsync()
    {
        var state = await dialect.ExamineAsync(this);
        _server ??= state.Signature; // A later examination is checked like any other command.
        return state;
    }

    /// <summary>Lets no further command begin, because the caller has stopped waiting.</summary>
    public void Abandon() => _isAbandoned = true;

    /// <summary>Allows commands again, on whichever server, to leave the session as it was found.</summary>
    public void Resume() => (_isAbandoned, _server) = (false, null);

    /// <returns>The number of rows that were affected.</returns>
    public async Task<int> ExecuteAsync(string sql, params IEnumerable<(string Name, object? Value)> parameters)
    {
        await using var command = Command(sql, parameters);
        await using var reader = await command.ExecuteReaderAsync();
        await PassCheckAsync(reader);
        while (await reader.NextResultAsync())
        {
            // A later statement may still fail, and adds to the count.
        }

        return reader.RecordsAffected;
    }

    /// <summary>Reads the first result row by row, and then waits for the end of the command.</summary>
    public async Task ReadAsync(
        string sql, IEnumerable<(string Name, object? Value)> parameters, Action<DbDataReader> onRow)
    {
        await using var command = Command(sql, parameters);
        await using var reader = await command.ExecuteReaderAsync();
        await PassCheckAsync(reader);
        while (await reader.ReadAsync())
        {
            onRow(reader);
        }

        await reader.NextResultAsync();
    }

    /// <summary>Returns all results as text, with an empty text for null.</summary>
    public async Task<List<List<string[]>>> QueryAsync(
        string sql, params IEnumerable<(string Name, object? Value)> parameters)
    {
        await using var command = Command(sql, parameters);
        await using var reader = await command.ExecuteReaderAsync();
        await PassCheckAsync(reader);
        List<List<string[]>> results = [];
        do
        {
            results.Add([]);
            while (await reader.ReadAsync())
            {
                results[^1].Add([.. Enumerable.Range(0, reader.FieldCount).Select(i => ToText(reader.GetValue(i)))]);
            }
        }
        while (await reader.NextResultAsync());

        return results;
    }

    private static string ToText(object value) =>
        value is byte[] bytes ? Encoding.UTF8.GetString(bytes) : Convert.ToString(value, CultureInfo.InvariantCulture)!;

    /// <summary>Reads the result of the check, and moves on to that of the command.</summary>
    private async Task PassCheckAsync(DbDataReader reader)
    {
        if (_server is { } server)
        {
            var run = await reader.ReadAsync()
                ? Convert.ToInt64(reader.GetValue(0), CultureInfo.InvariantCulture)
                : throw new InvalidDataException("the check of its server has no result.");
            await reader.NextResultAsync();
            _server = server with { Run = run };
        }
    }

    /// <param name="sql">Made of constants and numbers.</param>
    /// <param name="parameters">Numbers and bytes; null stands for no bytes.</param>
    private DbCommand Command(string sql, IEnumerable<(string Name, object? Value)> parameters)
    {
        if (_isAbandoned)
        {
            throw new TimeoutException();
        }

        Interlocked.Increment(ref _commands);
        var command = connection.CreateCommand();
        command.CommandText = _server is { } server ? $"{dialect.Check(server)}; {sql}" : sql;
        (command.CommandTimeout, command.Transaction) = (CommandSecondsMax, Transaction);
        foreach (var (name, value) in parameters)
        {
            var parameter = command.CreateParameter();
            parameter.ParameterName = $"@{name}";
            parameter.DbType = value is long ? DbType.Int64 : DbType.Binary;
            parameter.Value = value ?? DBNull.Value;
            if (value is not long)
            {
                dialect.Fit(parameter, (value as byte[])?.Length ?? 0);
            }

            command.Parameters.Add(parameter);
        }

        return command;
    }
}
