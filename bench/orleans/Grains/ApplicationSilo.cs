using System.Globalization;
using System.Net;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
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
}

/// <summary>A silo of an ordinary application, with default settings, in a process of this program.</summary>
internal static class ApplicationSilo
{
    public const string Command = "application-silo";
    public const string Started = "The silo has started.";

    public static bool HasNodes(GrainSystem system) =>
        system is GrainSystem.Nodes or GrainSystem.Binary or GrainSystem.Unguarded;

    /// <summary>Runs the silo until the process is killed.</summary>
    /// <param name="arguments">
    /// The system, the ports of the silo, of its gateway and of the first silo, whether it has transactions, and then
    /// the place of the states: a connection string, or the data directory, the own address and those of all nodes.
    /// </param>
    public static async Task RunAsync(string[] arguments)
    {
        var system = Enum.Parse<GrainSystem>(arguments[0]);
        var ports = Array.ConvertAll(arguments[1..4], port => int.Parse(port, CultureInfo.InvariantCulture));
        using var host = new HostBuilder()
            .ConfigureLogging(logging => logging.AddSimpleConsole(console => console.TimestampFormat = "HH:mm:ss ")
                .SetMinimumLevel(LogLevel.Warning))
            .UseOrleans(silo =>
            {
                silo.ConfigureEndpoints(IPAddress.Loopback, ports[0], ports[1]);
                if (bool.Parse(arguments[4]))
                {
                    silo.UseTransactions();
                }

                if (!HasNodes(system))
                {
                    silo.UseDevelopmentClustering(new IPEndPoint(IPAddress.Loopback, ports[2]));
                }

                AddStorage(silo, system, arguments[5..]);
            })
            .Build();
        await host.StartAsync();
        Console.WriteLine(Started);
        await host.WaitForShutdownAsync();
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
            case GrainSystem.AdoNet or GrainSystem.AdoNet3:
                silo.AddAdoNetGrainStorageAsDefault(
                    options => (options.Invariant, options.ConnectionString) = ("Npgsql", place[0]));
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
