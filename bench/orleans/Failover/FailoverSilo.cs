using System.Net;
using CasPaxos.Orleans;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace CasPaxos.Bench;

/// <summary>A silo of the benchmark of failover. It makes calls while the file in its setting "Load" exists.</summary>
internal static class FailoverSilo
{
    public const string Command = "failover-silo";
    public const string LoadEnded = "The load has ended.";
    public const string Evictions = "evictions";
    public const string DeadLetters = "dead letters";
    public const string Invariant = "Npgsql";

    public static async Task RunAsync(string[] arguments)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { Args = arguments });
        var settings = builder.Configuration;
        builder.Logging.SetMinimumLevel(LogLevel.Error).AddFilter("CasPaxos", LogLevel.Warning)
            .AddConfiguration(settings.GetSection("Logging"))
            .AddSimpleConsole(static lines => (lines.SingleLine, lines.TimestampFormat) = (true, "HH:mm:ss.fff "));
        using var host = builder.UseOrleans(silo => Configure(silo, settings)).Build();
        await host.StartAsync();
        Console.WriteLine(ApplicationSilo.Started);
        if (settings["Load"] is { } flag)
        {
            ReportEvictionAsync(host.Services.GetRequiredService<IClusterMembershipService>()).Ignore();
            LoadAsync(host.Services, flag, settings.GetValue<bool>("Transactions")).Ignore();
        }

        await host.WaitForShutdownAsync();
    }

    private static void Configure(ISiloBuilder silo, ConfigurationManager settings)
    {
        silo.ConfigureEndpoints(IPAddress.Loopback, settings.GetValue<int>("Port"), settings.GetValue<int>("Gateway"))
            .Configure<ClusterMembershipOptions>(settings.GetSection("Membership"))
            .Configure<ReminderOptions>(static reminders => reminders.MinimumReminderPeriod = AlarmGrain.Period)
            .UseTransactions();
        if (settings["Trigger"] is { } trigger)
        {
            silo.AddIncomingGrainCallFilter(new CommitKiller(trigger));
        }

        if (settings["Database"] is not { } database)
        {
            silo.UseCasPaxosCluster(settings.GetSection("CasPaxos:Cluster")).AddCasPaxosStreams(StreamSilo.Provider);
            return;
        }

        silo.UseAdoNetClustering(one => (one.Invariant, one.ConnectionString) = (Invariant, settings["Clustering"]!))
            .UseAdoNetReminderService(one => (one.Invariant, one.ConnectionString) = (Invariant, settings["Alarms"]!))
            .AddAdoNetGrainStorageAsDefault(one => (one.Invariant, one.ConnectionString) = (Invariant, database));
    }

    private static async Task ReportEvictionAsync(IClusterMembershipService membership)
    {
        await membership.MembershipUpdates.FirstAsync(
            static update => update.Members.Values.Any(static member => member.Status == SiloStatus.Dead));
        Console.WriteLine(TimedCall.Moment(Evictions, 0));
    }

    private static async Task LoadAsync(IServiceProvider services, string flag, bool hasTransactions)
    {
        while (!File.Exists(flag))
        {
            await Task.Delay(100);
        }

        var streams = services.GetKeyedService<StreamAdmin>(StreamSilo.Provider);
        await new FailoverLoad(services.GetRequiredService<IClusterClient>(), Console.WriteLine)
            .RunInSiloAsync(streams is not null, hasTransactions, () => File.Exists(flag));
        if (streams is not null)
        {
            await Testing.Eventually.HoldsAsync(
                async () => (await streams.GetQueuesAsync()).All(static queue => queue.Lag == 0));
            Console.WriteLine(TimedCall.Moment(DeadLetters, await streams.ListDeadLettersAsync().CountAsync()));
        }

        Console.WriteLine(LoadEnded);
    }
}
