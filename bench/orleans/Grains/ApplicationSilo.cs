using System.Globalization;
using System.Net;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Npgsql;
using Orleans.Storage;

namespace CasPaxos.Bench;

/// <summary>Where an application keeps the states of its grains.</summary>
internal enum GrainSystem
{
    /// <summary>On the three silos themselves.</summary>
    Nodes,

    /// <summary>The same with the binary serializer.</summary>
    Binary,

    /// <summary>On the silos, without the guard of transactions.</summary>
    Unguarded,

    /// <summary>In Orleans' ADO.NET storage, on one PostgreSQL server.</summary>
    AdoNet,

    /// <summary>The same with two standbys, of which one must confirm.</summary>
    AdoNet3,

    /// <summary>In Orleans' Redis storage, on one server that syncs every write.</summary>
    Redis,

    /// <summary>Nowhere, but they are serialized. This shows the limit of JSON.</summary>
    Json,

    /// <summary>Nowhere. This shows the limit of Orleans itself.</summary>
    None,

    /// <summary>In Orleans' ADO.NET storage, on one MariaDB server.</summary>
    AdoNetMariaDb,

    /// <summary>In three MariaDB replicas, behind the acceptor grains of the three silos.</summary>
    MariaDbReplicas,

    /// <summary>The same with three PostgreSQL replicas.</summary>
    PostgresReplicas,

    /// <summary>In three MariaDB replicas, which the storage of each silo asks itself.</summary>
    MariaDbDirect,

    /// <summary>The same with three PostgreSQL replicas.</summary>
    PostgresDirect,
}

/// <summary>What a silo has besides its storage. Each adds work, so only the runs that need it have it.</summary>
[Flags]
internal enum SiloExtras
{
    None = 0,
    Transactions = 1,

    /// <summary>Beside <see cref="GrainSystem.AdoNet"/>, the membership and the reminders in its server.</summary>
    Cluster = 2,

    /// <summary>A stream provider: ours with a register service, otherwise Orleans' in memory.</summary>
    Streams = 4,
}

/// <summary>A silo of an ordinary application, with default settings, in a process of this program.</summary>
internal static class ApplicationSilo
{
    public const string Command = "application-silo";
    public const string Started = "The silo has started.";
    public const string Membership = "clustering";
    public const string Reminders = "reminders";

    public static bool HasNodes(GrainSystem system) =>
        system is GrainSystem.Nodes or GrainSystem.Binary or GrainSystem.Unguarded;

    /// <summary>Returns the product of the three replicas; null if the system has none in databases.</summary>
    public static DatabaseProduct? ReplicasOf(GrainSystem system) => system switch
    {
        GrainSystem.MariaDbReplicas or GrainSystem.MariaDbDirect => DatabaseProduct.MariaDb,
        GrainSystem.PostgresReplicas or GrainSystem.PostgresDirect => DatabaseProduct.Postgres,
        _ => null,
    };

    /// <summary>Runs the silo until the process is killed.</summary>
    /// <param name="arguments">
    /// The system, the ports of the silo, of its gateway and of the first silo, its extras, and then the place of the
    /// states: a connection string, or the data directory, the own address and those of all nodes.
    /// With replicas in databases, it is the number of the silo and the connection strings of all.
    /// </param>
    public static async Task RunAsync(string[] arguments)
    {
        var (system, extras) = (Enum.Parse<GrainSystem>(arguments[0]), Enum.Parse<SiloExtras>(arguments[4]));
        var hasService = HasNodes(system) || system is GrainSystem.MariaDbReplicas or GrainSystem.PostgresReplicas;
        var ports = Array.ConvertAll(arguments[1..4], port => int.Parse(port, CultureInfo.InvariantCulture));
        using var host = new HostBuilder()
            .ConfigureLogging(logging => logging.AddSimpleConsole(console => console.TimestampFormat = "HH:mm:ss ")
                .SetMinimumLevel(LogLevel.Warning))
            .UseOrleans(silo =>
            {
                silo.ConfigureEndpoints(IPAddress.Loopback, ports[0], ports[1]);
                silo.Services.AddSingleton<ThrownExceptions>();
                if (extras.HasFlag(SiloExtras.Transactions))
                {
                    silo.UseTransactions();
                }

                if (system == GrainSystem.AdoNet && extras.HasFlag(SiloExtras.Cluster))
                {
                    UseAdoNetCluster(silo, arguments[5]);
                }
                else if (!hasService)
                {
                    silo.UseDevelopmentClustering(new IPEndPoint(IPAddress.Loopback, ports[2]));
                }

                AddStorage(silo, system, arguments[5..]);
                if (extras.HasFlag(SiloExtras.Streams))
                {
                    _ = hasService
                        ? silo.AddCasPaxosStreams("events")
                        : silo.AddMemoryStreams("events").AddMemoryGrainStorage("PubSubStore");
                }
            })
            .Build();
        await host.StartAsync();
        Console.WriteLine(Started);
        await host.WaitForShutdownAsync();
    }

    private static void UseAdoNetCluster(ISiloBuilder silo, string storage)
    {
        silo.UseAdoNetClustering(one => (one.Invariant, one.ConnectionString) = ("Npgsql", Beside(Membership)))
            .UseAdoNetReminderService(one => (one.Invariant, one.ConnectionString) = ("Npgsql", Beside(Reminders)));

        string Beside(string name) => new NpgsqlConnectionStringBuilder(storage) { Database = name }.ToString();
    }

    private static void AddStorage(ISiloBuilder silo, GrainSystem system, string[] place)
    {
        switch (system)
        {
            case var _ when HasNodes(system):
                silo.UseCasPaxosCluster(options =>
                {
                    (options.DataDirectory, options.Node) = (place[0], place[1]);
                    Array.ForEach(place[2..], options.Nodes.Add);
                    options.ClusterSecrets.Add(TestNodes.ClusterSecret);
                    options.AllowSharedServer = options.AllowAnyFileSystem = true;
                });
                silo.AddCasPaxosGrainStorageAsDefault(system switch
                {
                    GrainSystem.Unguarded => static options => options.GuardTransactions = false,
                    GrainSystem.Binary => static options => options.Serializer = StateSerializer.Binary,
                    _ => (Action<CasPaxosGrainStorageOptions>)(static _ => { }),
                });
                silo.AddCasPaxosLogConsistencyProviderAsDefault();
                break;
            case GrainSystem.MariaDbReplicas or GrainSystem.PostgresReplicas:
                silo.UseCasPaxosCluster(options =>
                {
                    Array.ForEach(place[1..], options.Nodes.Add);
                    options.ClusterSecrets.Add(TestNodes.ClusterSecret);
                });
                silo.AddCasPaxos(options => options.Slot = int.Parse(place[0], CultureInfo.InvariantCulture));
                break;
            case GrainSystem.MariaDbDirect or GrainSystem.PostgresDirect:
                silo.AddCasPaxosGrainStorageAsDefault(
                    options => Array.ForEach(place[1..], options.ConnectionStrings.Add));
                break;
            case GrainSystem.AdoNet or GrainSystem.AdoNet3 or GrainSystem.AdoNetMariaDb:
                var invariant = system == GrainSystem.AdoNetMariaDb ? MariaDbServer.Invariant : "Npgsql";
                silo.AddAdoNetGrainStorageAsDefault(
                    options => (options.Invariant, options.ConnectionString) = (invariant, place[0]));
                silo.AddLogStorageBasedLogConsistencyProviderAsDefault();
                break;
            case GrainSystem.Redis:
                silo.AddRedisGrainStorageAsDefault(
                    options => options.ConfigurationOptions = StackExchange.Redis.ConfigurationOptions.Parse(place[0]));
                break;
            default:
                silo.Services.AddSingleton<IGrainStorage>(services => new NoStorage(
                    system == GrainSystem.Json ? services.GetRequiredService<IGrainStorageSerializer>() : null));
                break;
        }
    }

    private sealed class NoStorage(IGrainStorageSerializer? serializer) : IGrainStorage
    {
        public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            Task.CompletedTask;

        public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
        {
            serializer?.Serialize(grainState.State);
            return Task.CompletedTask;
        }

        public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            Task.CompletedTask;
    }
}
