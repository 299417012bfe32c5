using System.Net;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Storage;

namespace CasPaxos.Parity.Tests;

/// <summary>
/// The silos and clients of the application. With the setting <c>Database</c> they use Orleans' ADO.NET providers, and
/// otherwise the one line of the README. Nothing else in this folder knows which it is.
/// </summary>
internal static class Hosts
{
    public const string Streams = "streams";

    /// <summary>A provider that only CasPaxos has. The control is <see cref="Streams"/>, in memory.</summary>
    public const string DurableStreams = "durable";

    public const string Channels = "channels";

    /// <summary>The section with the databases of a client whose cluster has no nodes.</summary>
    public const string Membership = "Membership";

    /// <summary>The values of the setting <c>Serializer</c>.</summary>
    public const string TextJson = "TextJson";
    public const string Binary = "Binary";

    private const string Npgsql = "Npgsql";

    public static async Task<int> RunAsync(string[] arguments)
    {
        await BuildSilo(arguments).RunAsync();
        return 0;
    }

    public static IHost BuildSilo(string[] arguments)
    {
        var builder = Create(arguments);
        var settings = builder.Configuration;
        builder.UseOrleans(silo =>
        {
            if (settings["Database"] is { } database)
            {
                UseAdoNet(silo, database);
            }
            else
            {
                silo.UseCasPaxosCluster(settings.GetSection("CasPaxos:Cluster"));
                silo.AddCasPaxosStreams(DurableStreams, streams => streams.Queues = 2);
                if (settings.GetValue<TimeSpan?>("StorageTimeout") is { } timeout)
                {
                    silo.Services.ConfigureAll<CasPaxosGrainStorageOptions>(options => options.Timeout = timeout);
                }
            }

            UseSerializer(silo, settings["Serializer"]);
            silo.BeCheap().ConfigureEndpoints(
                IPAddress.Loopback, settings.GetValue("SiloPort", 11111), settings.GetValue("GatewayPort", 30000));
            silo.Configure<ReminderOptions>(options => options.MinimumReminderPeriod = TimeSpan.FromSeconds(1));
            silo.AddMemoryStreams(Streams, streams => streams.ConfigurePartitioning(2));
            silo.AddBroadcastChannel(Channels);
            silo.AddActivityPropagation();
            silo.UseTransactions();
            silo.AddJournals(settings["Database"]);
            silo.AddGrainService<Courier>();
            silo.Services.AddSingleton<CourierClient>();
            silo.Services.AddSingleton<Worker>().AddHostedService(services => services.GetRequiredService<Worker>());

            // As if the two kinds of silos were built from different assemblies.
            var absent = settings.GetValue<bool>("BackOffice") ? typeof(FrontOfficeGrain) : typeof(BackOfficeGrain);
            silo.Services.PostConfigure<GrainTypeOptions>(options => options.Classes.Remove(absent));
        });
        return builder.Build();
    }

    public static IHost BuildClient(string[] arguments)
    {
        var builder = Create(arguments);
        builder.UseOrleansClient(client =>
        {
            if (builder.Configuration["Database"] is { } database)
            {
                client.UseAdoNetClustering(
                    options => (options.Invariant, options.ConnectionString) = (Npgsql, database));
            }
            else
            {
                UseCasPaxos(client, builder.Configuration).AddCasPaxosStreams(DurableStreams);
            }

            client.AddMemoryStreams(Streams, streams => streams.ConfigurePartitioning(2));
            client.AddBroadcastChannel(Channels);
            client.AddActivityPropagation();
            client.UseTransactions();
        });
        return builder.Build();
    }

    private static HostApplicationBuilder Create(string[] arguments)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { Args = arguments });
        builder.Logging.AddSimpleConsole(console => console.TimestampFormat = "HH:mm:ss ")
            .SetMinimumLevel(LogLevel.Warning)
            .AddFilter("Microsoft.Hosting.Lifetime", LogLevel.Information);
        Observations.Current.Value?.AddTo(builder);
        return builder;
    }

    /// <summary>Without a name, the storages keep their default, which is Newtonsoft's JSON.</summary>
    private static void UseSerializer(ISiloBuilder silo, string? name)
    {
        if (name == TextJson)
        {
            silo.UseSystemTextJsonGrainStorageSerializer();
        }
        else if (name == Binary)
        {
            silo.Services.AddSingleton<IGrainStorageSerializer, OrleansGrainStorageSerializer>();
        }
    }

    private static IClientBuilder UseCasPaxos(IClientBuilder client, ConfigurationManager settings) =>
        settings.GetSection(Membership) is var databases && databases.Exists()
            ? client.UseCasPaxosClustering(databases).AddCasPaxos()
            : client.UseCasPaxosCluster(settings.GetSection("CasPaxos:Cluster"));

    private static void UseAdoNet(ISiloBuilder silo, string database) => silo
        .UseAdoNetClustering(options => (options.Invariant, options.ConnectionString) = (Npgsql, database))
        .UseAdoNetReminderService(options => (options.Invariant, options.ConnectionString) = (Npgsql, database))
        .AddAdoNetGrainStorageAsDefault(options => (options.Invariant, options.ConnectionString) = (Npgsql, database))
        .AddAdoNetGrainStorage(
            "PubSubStore", options => (options.Invariant, options.ConnectionString) = (Npgsql, database));
}
