using System.Net;
using CasPaxos.Orleans.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Transactions;

/// <summary>Runs one silo in this process.</summary>
internal static class SiloHost
{
    public const string Verb = "silo";
    public const string ClusterId = "transactions";

    /// <param name="arguments">The verb, and the settings that <see cref="SiloUnderTest"/> gives.</param>
    public static async Task RunAsync(string[] arguments)
    {
        var builder = Host.CreateApplicationBuilder(arguments[1..]);
        var gateway = IPEndPoint.Parse(builder.Configuration["Gateway"]!);
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.UseOrleans(silo =>
        {
            silo.Configure<ClusterOptions>(options => options.ClusterId = options.ServiceId = ClusterId);
            silo.ConfigureEndpoints(gateway.Address, builder.Configuration.GetValue<int>("SiloPort"), gateway.Port);

            silo.Services.Hurry<SiloMessagingOptions>(options => options.ResponseTimeout = TimeSpan.FromSeconds(10));
            AddStores(silo, builder.Configuration);
            AddTransactions(silo);
            if (builder.Configuration["CasPaxos:ContinuousBackup"] is not null)
            {
                AddReceipts(silo);
            }
        });
        await builder.Build().RunAsync();
    }

    public static void AddReceipts(ISiloBuilder silo) =>
        silo.AddCasPaxosLogConsistencyProviderAsDefault().AddCasPaxosStreams(ReceiptGrain.Receipts);

    public static void AddTransactions(ISiloBuilder silo)
    {
        silo.UseTransactions();

        // After these times, the locks of a dead silo are released. The defaults would take half a minute.
        silo.Services.Hurry<TransactionalStateOptions>(options =>
        {
            options.LockTimeout = TimeSpan.FromSeconds(2);
            options.LockAcquireTimeout = TimeSpan.FromSeconds(3);
            options.PrepareTimeout = TimeSpan.FromSeconds(3);
            options.RemoteTransactionPingFrequency = TimeSpan.FromSeconds(2);
        });
    }

    private static void AddStores(ISiloBuilder silo, ConfigurationManager settings)
    {
        if (settings.GetSection("Databases").Get<List<string>>() is { } databases)
        {
            // The other silos must soon notice that a silo was killed. Only then do they complete its transactions.
            silo.Services.Hurry<ClusterMembershipOptions>(options =>
            {
                options.ProbeTimeout = TimeSpan.FromMilliseconds(500);
                options.NumMissedProbesLimit = 2;
                options.TableRefreshTimeout = TimeSpan.FromSeconds(2);
            });
            silo.UseCasPaxosClustering(options => databases.ForEach(options.ConnectionStrings.Add));
            silo.AddCasPaxosGrainStorageAsDefault(options => databases.ForEach(options.ConnectionStrings.Add));
        }
        else
        {
            // With Orleans' own probes: a busy node that is declared dead would take its store along. The restart of a
            // killed silo tells the others of its death.
            silo.UseCasPaxosCluster(settings.GetSection("CasPaxos:Cluster"));
        }
    }
}
