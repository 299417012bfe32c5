using System.Diagnostics;
using System.Globalization;
using System.Net;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace CasPaxos.Bench;

/// <summary>The storage of the grain state on a silo.</summary>
internal enum StorageKind
{
    /// <summary>Orleans' own ADO.NET storage, in one database.</summary>
    Stock,

    /// <summary>Registers of the register service. The acceptors are on the same silo.</summary>
    Service,

    /// <summary>Like <see cref="Service"/>, but with a timeout of one minute.</summary>
    Patient,

    /// <summary>Registers that the storage provider reads and writes in the databases itself.</summary>
    Direct,

    /// <summary>Like <see cref="Direct"/>, but without sealed reads.</summary>
    Agreed,
}

/// <summary>
/// Starts silos with grains. Each is a process of this program, because the silos of the register service are processes
/// too.
/// </summary>
internal static class GrainSilo
{
    public const string Storage = "state";
    public const string Command = "grain-silo";

    /// <summary>Runs a silo in this process until the process is killed.</summary>
    public static async Task RunAsync(
        StorageKind kind, int siloPort, int gatewayPort, int primaryPort, string[] databases)
    {
        System.Data.Common.DbProviderFactories.RegisterFactory("Npgsql", NpgsqlFactory.Instance);
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders(); // The program must print only its results.
        builder.UseOrleans(silo =>
        {
            silo.UseLocalhostClustering(siloPort, gatewayPort, new IPEndPoint(IPAddress.Loopback, primaryPort));
            switch (kind)
            {
                case StorageKind.Stock:
                    silo.AddAdoNetGrainStorage(Storage, options =>
                    {
                        options.Invariant = "Npgsql";
                        options.ConnectionString = databases[0];
                    });
                    break;
                case StorageKind.Service or StorageKind.Patient:
                    silo.AddCasPaxos(options => Array.ForEach(
                        databases, database => options.Slots.Add(new() { ConnectionString = database })));
                    silo.AddCasPaxosGrainStorage(Storage, options =>
                    {
                        options.KeyPrefix = $"{kind}";
                        options.Timeout = TimeSpan.FromSeconds(kind == StorageKind.Patient ? 60 : 5);
                    });
                    break;
                default:
                    silo.AddCasPaxosGrainStorage(Storage, options =>
                    {
                        Array.ForEach(databases, options.ConnectionStrings.Add);
                        options.SealedReads = kind == StorageKind.Direct;
                        options.KeyPrefix = $"{kind}";
                    });
                    break;
            }
        });
        await builder.Build().RunAsync();
    }

    /// <summary>Creates a database with the tables of one of Orleans' own providers.</summary>
    /// <param name="server">A connection string of the server.</param>
    /// <param name="name">The name of the database, and of the embedded script that creates the tables.</param>
    /// <returns>The connection string of the new database.</returns>
    public static async Task<string> CreateTablesAsync(string server, string name = "storage")
    {
        await using (var source = NpgsqlDataSource.Create(server))
        {
            await using var create = source.CreateCommand($"CREATE DATABASE {name}");
            await create.ExecuteNonQueryAsync();
        }

        var database = new NpgsqlConnectionStringBuilder(server) { Database = name, MaxPoolSize = 25 }.ToString();
        await using (var source = NpgsqlDataSource.Create(database))
        {
            using var script = new StreamReader(
                typeof(GrainSilo).Assembly.GetManifestResourceStream($"{name}.sql")!);
            await using var apply = source.CreateCommand(await script.ReadToEndAsync());
            await apply.ExecuteNonQueryAsync();
        }

        return database;
    }

    /// <summary>Starts a process that runs a silo.</summary>
    public static Process Start(
        StorageKind kind, int siloPort, int gatewayPort, int primaryPort, IReadOnlyList<string> databases)
    {
        var start = new ProcessStartInfo("dotnet");
        foreach (var argument in (string[])
            ["exec", typeof(GrainSilo).Assembly.Location, Command, $"{kind}", Text(siloPort), Text(gatewayPort),
                Text(primaryPort), .. databases])
        {
            start.ArgumentList.Add(argument);
        }

        return Process.Start(start)!;
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
