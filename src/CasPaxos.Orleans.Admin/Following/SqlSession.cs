using System.Data.Common;
using Npgsql;

namespace CasPaxos.Orleans.Following;

/// <summary>
/// Runs statements on SQLite or PostgreSQL. Values are always parameters, named <c>@p0</c> and so on.
/// </summary>
internal sealed class SqlSession(DbConnection connection)
{
    public DbConnection Connection => connection;

    public DbTransaction? Transaction { get; set; }

    public bool IsPostgres => connection is NpgsqlConnection;

    public async Task<int> ExecuteAsync(string sql, object?[] values, CancellationToken stop)
    {
        await using var command = CreateCommand(sql);
        return await Bind(command, values).ExecuteNonQueryAsync(stop);
    }

    public Task<List<T>> QueryAsync<T>(
        string sql, object?[] values, Func<DbDataReader, T> read, CancellationToken stop) =>
        RepeatAsync(sql, [values], read, stop);

    /// <summary>Runs one statement for each set of values. That is fast only on SQLite, without round trips.</summary>
    public async Task<List<T>> RepeatAsync<T>(
        string sql, IEnumerable<object?[]> sets, Func<DbDataReader, T> read, CancellationToken stop)
    {
        var rows = new List<T>();
        await using var command = CreateCommand(sql);
        foreach (var values in sets)
        {
            await using var reader = await Bind(command, values).ExecuteReaderAsync(stop);
            while (await reader.ReadAsync(stop))
            {
                rows.Add(read(reader));
            }
        }

        return rows;
    }

    /// <summary>Runs a statement that ends with a column, for the rows in which that has one of some keys.</summary>
    public Task<List<T>> ForKeysAsync<TKey, T>(
        string sql, object?[] values, TKey[] keys, Func<DbDataReader, T> read, CancellationToken stop) =>
        IsPostgres && keys.Length > 0
            ? QueryAsync($"{sql} = ANY(@p{values.Length})", [.. values, keys], read, stop)
            : RepeatAsync($"{sql} = @p{values.Length}", keys.Select(object?[] (key) => [.. values, key]), read, stop);

    private static DbCommand Bind(DbCommand command, object?[] values)
    {
        foreach (var (index, value) in values.Index())
        {
            if (index == command.Parameters.Count)
            {
                var parameter = command.CreateParameter();
                parameter.ParameterName = $"@p{index}";
                command.Parameters.Add(parameter);
            }

            command.Parameters[index].Value = value ?? DBNull.Value;
        }

        return command;
    }

    public DbCommand CreateCommand(string sql)
    {
        var command = connection.CreateCommand();
        (command.CommandText, command.Transaction) = (sql, Transaction);
        return command;
    }
}
