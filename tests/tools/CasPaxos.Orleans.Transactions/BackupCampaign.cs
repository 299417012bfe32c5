using System.CommandLine;
using System.Net.Sockets;
using CasPaxos.Postgres;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Transactions;

/// <summary>
/// Backs up a running bank while its silos are killed. Then restores each backup into a database, starts a silo on it
/// in this process, and adds the accounts up.
/// </summary>
internal sealed class BackupCampaign(TemporaryFolder folder, int backups, int seed, bool isListing)
{
    /// <summary>A low rate makes small pages, so that transfers and kills happen between them.</summary>
    private const int Rate = 100;

    private readonly List<(string File, long Committed)> _files = [];
    private int _kills;
    private int _failures;

    public static Command CreateCommand(Option<int> seed, Option<CampaignStore> store)
    {
        var backups = new Option<int>("--backups")
        {
            Description = "The number of backups to make and to restore.",
            DefaultValueFactory = static _ => 50,
        };
        var listing = new Option<bool>("--listing")
        {
            Description = "The control: makes listings, which do not show one moment. Some sums are then wrong.",
        };
        var command = new Command(
            "backups",
            "Backs up a bank with Orleans transactions while its silos are killed, and restores each backup. The " +
            "exit status is 1 if a sum is wrong, or if a backup lacks a transfer that was acknowledged before it.")
        {
            backups, seed, store, listing,
        };
        command.SetAction(async parsed =>
        {
            using var folder = new TemporaryFolder("caspaxos-backups-");
            var campaign = new BackupCampaign(
                folder, Math.Max(1, parsed.GetValue(backups)), parsed.GetValue(seed), parsed.GetValue(listing));
            await campaign.BackUpAsync(parsed.GetValue(store));
            return await campaign.RestoreAsync() ? 0 : 1;
        });
        return command;
    }

    public static async Task<bool> AcceptsAsync(SiloUnderTest silo)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(silo.Gateway).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return client.Connected;
    }

    private static async Task<(long Sum, long Transfers)> AddUpAsync(string database)
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Logging.ClearProviders();
        builder.UseOrleans(silo =>
        {
            silo.UseLocalhostClustering(
                FreePorts.Next(), FreePorts.Next(), null, SiloHost.ClusterId, SiloHost.ClusterId);
            silo.AddCasPaxosGrainStorageAsDefault(options => options.ConnectionStrings.Add(database));
            SiloHost.AddTransactions(silo);
        });
        using var host = builder.Build();
        await host.StartAsync();
        var result = await new Bank(host.Services.GetRequiredService<IGrainFactory>()).AddUpAsync();
        await host.StopAsync();
        return result;
    }

    private async Task BackUpAsync(CampaignStore store)
    {
        await using ICampaignCluster cluster = store == CampaignStore.Postgres
            ? new PostgresCampaignCluster(folder)
            : new NodeCampaignCluster(folder, Console.WriteLine);
        await cluster.StartAsync();
        using var client = await RecoveryCampaign.ConnectAsync(cluster.Silos);
        var bank = new Bank(client.Services.GetRequiredService<IGrainFactory>());
        using var stop = new CancellationTokenSource();
        var transferring = bank.TransferAsync(seed, stop.Token);
        await bank.WaitForAsync(transfers: 100);
        var killing = KillAsync(cluster, bank, stop.Token);
        try
        {
            while (_files.Count < backups && !killing.IsCompleted)
            {
                await bank.WaitForAsync(transfers: 10);
                await TryBackUpAsync(cluster, bank.Committed);
            }
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(killing, transferring);
        }
    }

    /// <summary>A backup may fail, if two of its stores restart. One that succeeds must be right.</summary>
    private async Task TryBackUpAsync(ICampaignCluster cluster, long committed)
    {
        var file = folder.PathOf($"backup-{_files.Count + _failures}.jsonl");
        var kind = isListing ? "--listing" : "--one-moment";
        if (await RunAsync(["backup", file, kind, "--rate", $"{Rate}"], cluster.Slots) is not { } failure)
        {
            _files.Add((file, committed));
            Console.WriteLine($"backup {_files.Count}: after {committed} transfers and {_kills} kills");
            return;
        }

        Console.WriteLine($"A backup has failed: {failure}");
        if (++_failures > backups + 3)
        {
            throw new InvalidOperationException("Most backups fail.");
        }
    }

    private async Task KillAsync(ICampaignCluster cluster, Bank bank, CancellationToken stop)
    {
        for (var random = new Random(seed); !stop.IsCancellationRequested;)
        {
            var victim = random.Next(cluster.Silos.Count);
            await Task.Delay(random.Next(1000), CancellationToken.None);
            await cluster.CutAsync(victim, random);
            await Task.Delay(random.Next(1, 30), CancellationToken.None);
            await cluster.Silos[victim].KillAsync();
            _kills++;
            await cluster.JoinAsync(victim);
            cluster.Silos[victim].Start();
            await Eventually.HoldsAsync(
                async () => stop.IsCancellationRequested || await AcceptsAsync(cluster.Silos[victim]));
            var wanted = bank.Committed + 300;
            await Eventually.HoldsAsync(
                () => Task.FromResult(stop.IsCancellationRequested || bank.Committed >= wanted));
        }
    }

    /// <returns>True if all backups are right.</returns>
    private async Task<bool> RestoreAsync()
    {
        await using var server = await PostgresServer.StartAsync();
        var wrong = 0;
        await Parallel.ForAsync(0, _files.Count, new ParallelOptions { MaxDegreeOfParallelism = 3 }, async (i, token) =>
        {
            var (file, committed) = _files[i];
            var database = await server.CreateDatabaseAsync($"restored_{i}");
            await PostgresCluster.InitializeAsync([database], cancellationToken: token);
            string[] restore = isListing ? ["restore", file, "--accept-loss"] : ["restore", file];
            if (await RunAsync(restore, [database]) is { } failure)
            {
                throw new InvalidOperationException($"Backup {i + 1} cannot be restored: {failure}");
            }

            var (sum, transfers) = await AddUpAsync(database);
            var isRight = sum == 0 && transfers >= committed;
            Interlocked.Add(ref wrong, isRight ? 0 : 1);
            var verdict = isRight ? "right" : "WRONG";
            Console.WriteLine($"restore {i + 1}: {verdict}, sum {sum}, {transfers} transfers of at least {committed}");
        });
        Console.WriteLine($"{_files.Count} backups, {_kills} kills, {_failures} failed backups, {wrong} wrong");
        return wrong == 0;
    }

    /// <summary>Runs <c>caspaxos</c>. Returns its output if it fails, and otherwise null.</summary>
    private async Task<string?> RunAsync(string[] arguments, IEnumerable<string> slots) =>
        await Operator.RunAsync(folder, arguments, slots) is (not 0, var output) ? output : null;
}
