using System.Globalization;
using System.Net;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>
/// A silo in a separate process, like that of an application that stores its state in nodes. It reads its settings from
/// the environment: the section <c>CasPaxos</c>, the ports, and the database of an ADO.NET slot.
/// </summary>
internal static class SiloProgram
{
    public const string Command = "silo";
    public const string ClusterId = "nodes";
    public const string Ready = "The silo is ready.";

    /// <summary>The name of the grain storage of an ADO.NET slot, and of the setting with its database.</summary>
    public const string Storage = "Storage";

    /// <summary>The setting that makes a node initialise the cluster at its first start.</summary>
    public const string Initializes = "Initializes";

    /// <summary>The setting with the folder of a development cluster, which replaces all other settings.</summary>
    public const string Localhost = "Localhost";

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (arguments is [Deployments.JobHandOverTests.Argument, var node, var serviceId])
        {
            await Deployments.JobHandOverTests.RunBlueAsync(node, serviceId);
            return 0;
        }

        var builder = Host.CreateApplicationBuilder(arguments);
        builder.Logging.AddSimpleConsole(console =>
        {
            console.SingleLine = true;
            console.TimestampFormat = "HH:mm:ss.fff ";
        });
        var initializes = builder.Configuration[Initializes] is not null
            && !Directory.Exists(builder.Configuration["CasPaxos:Cluster:DataDirectory"]);
        builder.UseOrleans(silo =>
        {
            if (builder.Configuration[Localhost] is { } folder)
            {
                silo.UseCasPaxosLocalhostCluster(folder, Port("SiloPort"), Port("GatewayPort"));
                return;
            }

            silo.UseCasPaxosCluster(builder.Configuration.GetSection("CasPaxos:Cluster"));
            if (builder.Configuration[Storage] is { } storage)
            {
                silo.AddCasPaxos(builder.Configuration.GetSection("CasPaxos")).AddCasPaxosAdoNetSlot(
                    Storage, options => (options.Invariant, options.ConnectionString) = ("Npgsql", storage));
            }

            var address = IPAddress.Parse(builder.Configuration["SiloAddress"] ?? "127.0.0.1");
            silo.ConfigureEndpoints(address, Port("SiloPort"), Port("GatewayPort"));
            silo.Configure<ClusterOptions>(cluster => cluster.ServiceId = cluster.ClusterId = ClusterId);
            silo.Configure<SiloOptions>(options => options.SiloName = builder.Configuration["Name"]!);
            silo.Configure<ReminderOptions>(options => options.MinimumReminderPeriod = TimeSpan.FromSeconds(1));
        });
        using var host = builder.Build();
        if (initializes)
        {
            await host.Services.InitializeCasPaxosAsync();
        }

        await host.StartAsync();
        Console.WriteLine(Ready);
        await host.WaitForShutdownAsync();
        return 0;

        int Port(string name) => int.Parse(builder.Configuration[name]!, CultureInfo.InvariantCulture);
    }
}
