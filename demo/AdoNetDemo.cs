using CasPaxos.Checker;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using CasPaxos.Testing.Load;

namespace CasPaxos.Demo;

/// <summary>
/// Shows an application whose replicas are databases of two products. It continues through kills, a frozen silo, a
/// promotion and the replacement of a lost database. At the end, its backup is restored into new databases.
/// </summary>
internal sealed class AdoNetDemo(
    DemoSettings settings, TestScope scope, SiloProcessCluster cluster, ReplicaServer[] servers, OrderLoad orders)
{
    private const int KilledDatabase = 0;
    private const int KilledSilo = 1;
    private const int FrozenSilo = 0;
    private const int PromotedDatabase = 1;
    private const int LostDatabase = 2;

    private static readonly TimeSpan Freeze = TimeSpan.FromSeconds(6);

    public static async Task<bool> RunAsync(DemoSettings settings)
    {
        if (ReplicaServer.SkipReason is { } missing)
        {
            return DemoRun.Fail(missing);
        }

        DemoRun.Say("Starting three database servers in temporary folders ...");
        await using var scope = new TestScope();
        var servers = await ReplicaServer.StartAllAsync(scope, ReplicaServer.TwoProducts);
        DemoRun.Say("Starting three silos, and initialising the databases as their replicas ...");
        var cluster = scope.AddSilo(await DatabaseSilos.StartAsync(
            [.. servers.Select(static server => server.ConnectionString)], typeof(AdoNetDemo).Assembly.Location));
        foreach (var (replica, server) in servers.Index())
        {
            DemoRun.Say(
                $"  replica {replica}: {server.Name} on port {server.Port}; silo with process id " +
                $"{cluster.Silos[replica].Id}, gateway port {cluster.Gateways[replica].Port}");
        }

        var orders = scope.AddClient(await OrderLoad.ConnectAsync(cluster, withReceipts: true));
        var demo = new AdoNetDemo(settings, scope, cluster, servers, orders);
        return await DemoRun.RunAsync(cluster, settings, demo.Events(), orders, demo.RestoreAsync);
    }

    /// <summary>Each fault begins when the cluster has recovered from the one before.</summary>
    private DemoEvent[] Events()
    {
        var (killed, lost) = (servers[KilledDatabase], servers[LostDatabase]);
        return
        [
            At(1, $"kill -9 of the {killed.Name} server of replica {KilledDatabase}", killed.Server.KillAsync),
            At(2, "that server starts again, and recovers from its log", () => HealAsync(killed.Server.RestartAsync())),
            At(
                3,
                $"kill -9 of silo {KilledSilo}; all requests to this silo are lost",
                () => orders.KillAsync(cluster.Silos[KilledSilo].KillAsync)),
            At(4, $"silo {KilledSilo} starts again", cluster.HealAsync),
            At(5, $"silo {FrozenSilo} is frozen for {Freeze.TotalSeconds} s", () => HealAsync(FreezeAsync())),
            At(
                6,
                $"the server of replica {PromotedDatabase} returns as a promoted standby, and rejoins by itself",
                () => HealAsync(((PostgresServer)servers[PromotedDatabase].Server).PromoteAsync())),
            At(
                7,
                $"kill -9 of the {lost.Name} server of replica {LostDatabase}, and its files are deleted",
                () => lost.DisposeAsync().AsTask()),
            At(
                8,
                $"an empty server takes its place: caspaxos cluster replace --slot {LostDatabase} --with ...",
                ReplaceAsync),
        ];

        DemoEvent At(int tenths, string says, Func<Task> cause) => new(settings.Seconds * tenths / 10, says, cause);
    }

    private async Task HealAsync(Task faultEnded)
    {
        await faultEnded;
        await cluster.HealAsync();
    }

    private async Task FreezeAsync()
    {
        cluster.Silos[FrozenSilo].Pause();
        await Task.Delay(Freeze);
        cluster.Silos[FrozenSilo].Resume();
    }

    private async Task ReplaceAsync()
    {
        var empty = scope.AddServer(await ReplicaServer.StartAsync(servers[LostDatabase].Product));
        await CommandAsync($"cluster replace --slot {LostDatabase} --with {empty.ConnectionString}");
        servers[LostDatabase] = empty;
    }

    /// <summary>The load has ended, so the backup must have everything that was acknowledged.</summary>
    private async Task<bool> RestoreAsync(IReadOnlyList<HistoryOperation> history)
    {
        DemoRun.Say("");
        DemoRun.Say("  ----- caspaxos backup ...");
        var (backup, began) = (scope.PathOf("backup.jsonl"), LoadMeter.Now());
        await CommandAsync($"backup {backup}");
        var ended = LoadMeter.Now();

        DemoRun.Say("  ----- kill -9 of all silos, and all three servers are deleted");
        await Task.WhenAll(cluster.Silos.Select(static silo => silo.KillAsync()));
        await Task.WhenAll(servers.Select(static server => server.DisposeAsync().AsTask()));

        DemoRun.Say("  ----- three empty servers get the backup: caspaxos restore ... --init");
        (await ReplicaServer.StartAllAsync(scope, ReplicaServer.TwoProducts)).CopyTo(servers, 0);
        await CommandAsync($"restore {backup} --init");

        DemoRun.Say("  ----- the silos start on the new servers");
        foreach (var silo in cluster.Silos)
        {
            foreach (var (replica, server) in servers.Index())
            {
                silo.Set(DatabaseSilos.SettingOf(replica), server.ConnectionString);
            }
        }

        await Task.WhenAll(cluster.Silos.Select(static silo => silo.RestartAsync()));
        await using var clients = await SiloClients.OfAllAsync(cluster, count: 1);
        var restored = new MixedLoad(clients.Registers, settings.Registers, workers: 0, settings.Seed);
        var reads = await BackupReads.ReadAsync(restored, began, ended);
        var kept = await orders.CountAsync();
        DemoRun.Say($"Registers       {reads.Length:N0} restored registers were read, and added to the history");
        return DemoRun.Judge([.. history, .. reads], restored.Meter.Figures, kept);
    }

    private Task<string> CommandAsync(string arguments) => cluster.RunCommandAsync(
        $"{arguments} {string.Join(' ', servers.Select(static server => $"--direct {server.ConnectionString}"))}");
}
