using Npgsql;

namespace CasPaxos.Bench;

/// <summary>Keys and values in one PostgreSQL table, for comparison.</summary>
internal static class PlainTable
{
    private const string Upsert =
        "INSERT INTO plain (key, value) VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = EXCLUDED.value";

    public static async Task<NpgsqlDataSource> CreateAsync(string connectionString)
    {
        var builder = new NpgsqlConnectionStringBuilder(connectionString)
        {
            MaxAutoPrepare = 8,
            AutoPrepareMinUsages = 1,
        };
        var source = NpgsqlDataSource.Create(builder);
        await using var create = source.CreateCommand(
            "CREATE TABLE plain (key text PRIMARY KEY, value bytea NOT NULL)");
        await create.ExecuteNonQueryAsync();
        return source;
    }

    public static async Task UpsertAsync(NpgsqlDataSource source, RegisterKey key, byte[] value)
    {
        await using var command = source.CreateCommand(Upsert);
        command.Parameters.Add(new NpgsqlParameter<string> { TypedValue = key.Text });
        command.Parameters.Add(new NpgsqlParameter<byte[]> { TypedValue = value });
        await command.ExecuteNonQueryAsync();
    }
}
