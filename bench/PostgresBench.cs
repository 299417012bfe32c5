using CasPaxos.Registers;
using CasPaxos.Testing;
using Npgsql;
using static CasPaxos.Bench.Operations;

namespace CasPaxos.Bench;

/// <summary>
/// Compares durable writes and linearizable reads of registers on three servers with plain SQL statements on one of
/// these servers. Both use the same driver and run at the same concurrency.
/// </summary>
internal static class PostgresBench
{
    private const string Upsert =
        "INSERT INTO plain (key, value) VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = EXCLUDED.value";

    private const string Select = "SELECT value FROM plain WHERE key = $1";

    public static async Task RunAsync(int[] concurrencies, TimeSpan duration, Report report)
    {
        await using var cluster = await PostgresTestCluster.StartAsync();
        var client = new RegisterClient(cluster.Cluster.Configuration, cluster.Cluster.Acceptors);
        var keys = Enumerable.Range(0, Keys).Select(Key).ToArray();
        await using var plain = await PlainTableAsync(cluster.ConnectionStrings[0], concurrencies.Max());

        // Creates all rows and warms up all proposers. The first change of a register costs more: see CostBench.
        foreach (var key in keys)
        {
            await UpsertAsync(plain, key, Value(Random.Shared));
            await client.PutAsync(key, Value(Random.Shared));
        }

        foreach (var concurrency in concurrencies)
        {
            // The two loads take turns, so that the state of the machine affects both alike.
            var theirWrites = await Measurement.OfAsync(
                concurrency, duration, (_, random) => UpsertAsync(plain, Pick(keys, random), Value(random)));
            var writes = await Measurement.OfAsync(
                concurrency,
                duration,
                (_, random) => AppliedAsync(client.PutAsync(Pick(keys, random), Value(random))));
            report.Add("write", concurrency, "registers", writes, ("one upsert, one server", theirWrites));

            var theirReads = await Measurement.OfAsync(
                concurrency, duration, (_, random) => SelectAsync(plain, Pick(keys, random)));
            var reads = await Measurement.OfAsync(
                concurrency, duration, (_, random) => AppliedAsync(client.GetAsync(Pick(keys, random))));
            report.Add("read", concurrency, "registers", reads, ("one select, one server", theirReads));

            var theirHot = await Measurement.OfAsync(
                concurrency, duration, (_, random) => UpsertAsync(plain, keys[0], Value(random)));
            var hot = await Measurement.OfAsync(
                concurrency, duration, (_, _) => AppliedAsync(client.IncrementAsync(new RegisterKey("hot"))));
            report.Add("increment of one register", concurrency, "registers", hot, ("one upsert of one row", theirHot));
        }
    }

    private static RegisterKey Pick(RegisterKey[] keys, Random random) => keys[random.Next(keys.Length)];

    public static async Task<NpgsqlDataSource> PlainTableAsync(string connectionString, int connections)
    {
        var builder = new NpgsqlConnectionStringBuilder(connectionString)
        {
            MaxPoolSize = Math.Min(connections, 80), // The servers of the benchmark allow 100 connections.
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

    private static async Task SelectAsync(NpgsqlDataSource source, RegisterKey key)
    {
        await using var command = source.CreateCommand(Select);
        command.Parameters.Add(new NpgsqlParameter<string> { TypedValue = key.Text });
        await command.ExecuteScalarAsync();
    }
}
