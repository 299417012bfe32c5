using System.CommandLine;
using System.Net;
using System.Text.Json.Nodes;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Transactions;

/// <summary>
/// A bank with transactions, a journal and a stream backs up to S3 while its silos are killed and a node is replaced.
/// All nodes are then destroyed. Chosen moments are restored into databases, and a silo in this process checks each.
/// </summary>
internal sealed class MomentCampaign(TemporaryFolder folder, string place, int moments, int seed)
{
    private readonly List<(DateTimeOffset Time, long Transfers, int Receipts)> _acknowledged = [];
    private readonly Uri[] _nodes =
        [.. Enumerable.Range(0, 3).Select(_ => new Uri($"http://127.0.0.1:{FreePorts.Next()}"))];

    public static Command CreateCommand(Option<int> seed)
    {
        var moments = new Option<int>("--moments")
        {
            Description = "The number of moments to restore.",
            DefaultValueFactory = static _ => 50,
        };
        var command = new Command(
            "moments",
            "Backs up a bank to S3 while silos are killed and a node is replaced, and restores chosen moments. " +
            "The exit status is 1 if a sum is wrong, or if a moment lacks something that was acknowledged before it.")
        {
            moments, seed,
        };
        command.SetAction(async parsed =>
        {
            using var folder = new TemporaryFolder("caspaxos-moments-");
            await using var s3 = ObjectServer.S3SkipReason is { } missing
                ? throw new InvalidOperationException(missing)
                : await ObjectServer.StartS3Async();
            ObjectServer.S3Credentials.ToList().ForEach(one => Environment.SetEnvironmentVariable(one.Key, one.Value));
            var campaign = new MomentCampaign(
                folder,
                $"{ObjectServer.S3PlaceOf(s3.Port)}#unencrypted",
                Math.Max(1, parsed.GetValue(moments)),
                parsed.GetValue(seed));
            await campaign.RunAsync();
            return await campaign.RestoreAsync() ? 0 : 1;
        });
        return command;
    }

    private async Task RunAsync()
    {
        List<SiloUnderTest> silos = [.. _nodes.Select((_, i) => SiloUnderTest.Start(
            folder.PathOf($"silo-{i}.log"),
            IPAddress.Loopback,
            launcher: [],
            new Dictionary<string, string>(TestNodes.SettingsOf(_nodes, i, folder.PathOf($"node-{i}")))
            {
                ["CasPaxos:ContinuousBackup"] = place,
                ["CasPaxos:ContinuousBackupInterval"] = "00:00:01",
            }))];
        await TestNodes.InitializeAsync(_nodes);
        using var client = await RecoveryCampaign.ConnectAsync(silos);
        var grains = client.Services.GetRequiredService<IGrainFactory>();
        var bank = new Bank(grains);
        using var stop = new CancellationTokenSource();
        var working = Task.WhenAll(bank.TransferAsync(seed, stop.Token), AddReceiptsAsync(grains, bank, stop.Token));
        try
        {
            await BreakAsync(silos, bank);
        }
        finally
        {
            await stop.CancelAsync();
            await working;
            await Task.WhenAll(silos.Select(static silo => silo.DisposeAsync().AsTask()));
            Array.ForEach(Directory.GetDirectories(folder.PathOf(), "node-*"), path => Directory.Delete(path, true));
        }
    }

    /// <summary>Kills each silo twice, so the one that writes the backup too. One of them loses its store.</summary>
    private async Task BreakAsync(List<SiloUnderTest> silos, Bank bank)
    {
        var random = new Random(seed);
        int[] victims = [.. Enumerable.Range(0, 2).SelectMany(_ => Enumerable.Range(0, 3).OrderBy(_ => random.Next()))];
        foreach (var (round, victim) in victims.Index())
        {
            await WaitForMomentsAsync(Math.Max(2, moments / 6));
            await bank.WaitForAsync(transfers: 50);
            await silos[victim].KillAsync();
            if (round == 3)
            {
                Directory.Delete(folder.PathOf($"node-{victim}"), recursive: true);
            }

            silos[victim].Start();
            if (round == 3)
            {
                await Eventually.HoldsAsync(async () => await Operator.RunAsync(
                    folder,
                    ["cluster", "replace", "--slot", $"{victim}", "--with", _nodes[victim].OriginalString],
                    _nodes.Where((_, i) => i != victim).Select(static node => node.OriginalString)) is (0, _)
                    || await BackupCampaign.AcceptsAsync(silos[victim]));
            }

            await Eventually.HoldsAsync(() => BackupCampaign.AcceptsAsync(silos[victim]));
            Console.WriteLine($"silo {victim} was {(round == 3 ? "replaced" : "killed")}, {bank.Committed} transfers");
        }

        await WaitForMomentsAsync(Math.Max(2, moments / 6));
    }

    /// <summary>Repeats each number until it is acknowledged, and notes what was acknowledged when.</summary>
    private async Task AddReceiptsAsync(IGrainFactory grains, Bank bank, CancellationToken stop)
    {
        for (var receipts = 0; !stop.IsCancellationRequested;)
        {
            var adding = grains.GetGrain<IReceiptGrain>(0).AddAsync(receipts + 1);
            await Task.WhenAll(adding, Task.Delay(50, stop)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var (transfers, added) = (bank.Committed, receipts += adding.IsCompletedSuccessfully ? 1 : 0);
            _acknowledged.Add((DateTimeOffset.UtcNow, transfers, added));
        }
    }

    private async Task WaitForMomentsAsync(int count)
    {
        var now = DateTimeOffset.UtcNow;
        await Eventually.HoldsAsync(async () =>
        {
            await Task.Delay(TimeSpan.FromSeconds(count / 2.0));
            return (await ListAsync()).Count(moment => moment > now) >= count;
        });
    }

    private async Task<List<DateTimeOffset>> ListAsync() =>
        JsonNode.Parse((await Operator.RunAsync(folder, ["backups", place, "--all", "--json"], slots: [])).Output)!
            ["ranges"]!.AsArray().Select(static range => (DateTimeOffset)range!["to"]!).ToList();

    private async Task<bool> RestoreAsync()
    {
        var (all, wrong) = (await ListAsync(), 0);
        await using var server = await PostgresServer.StartAsync();
        await Parallel.ForAsync(0, moments, new ParallelOptions { MaxDegreeOfParallelism = 3 }, async (i, _) =>
        {
            var moment = all[(((i + 1) * all.Count) - 1) / moments];
            var (_, transfers, receipts) = _acknowledged.FindLast(one => one.Time < moment);
            var database = await server.CreateDatabaseAsync($"restored_{i}");
            var (exitCode, output) =
                await Operator.RunAsync(folder, ["restore", place, "--init", "--at", $"{moment:O}"], [database]);
            var problem = exitCode != 0 ? output : await FindProblemAsync(database, transfers, receipts);
            Interlocked.Add(ref wrong, problem is null ? 0 : 1);
            Console.WriteLine($"{moment:O}: {transfers} transfers, {receipts} receipts: {problem ?? "right"}");
        });
        Console.WriteLine($"{moments} of {all.Count} moments restored, {wrong} wrong");
        return wrong == 0 && all.Count >= moments;
    }

    private static async Task<string?> FindProblemAsync(string database, long transfers, int receipts)
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Logging.ClearProviders();
        builder.UseOrleans(silo =>
        {
            silo.UseLocalhostClustering(
                FreePorts.Next(), FreePorts.Next(), null, SiloHost.ClusterId, SiloHost.ClusterId);
            silo.AddCasPaxos(options => options.Slots.Add(new() { ConnectionString = database }));
            silo.AddCasPaxosGrainStorageAsDefault();
            SiloHost.AddTransactions(silo);
            SiloHost.AddReceipts(silo);
        });
        using var host = builder.Build();
        await host.StartAsync();
        var grains = host.Services.GetRequiredService<IGrainFactory>();
        var (sum, found) = await new Bank(grains).AddUpAsync();
        var lacking = Enumerable.Range(1, receipts).Except(await grains.GetGrain<IReceiptGrain>(0).ListAsync()).Count();
        var delivery = Eventually.HoldsAsync(
            async () => !Enumerable.Range(1, receipts)
                .Except(await grains.GetGrain<IArchiveGrain>(0).ListAsync()).Any());
        await delivery.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await host.StopAsync();
        return sum == 0 && found >= transfers && lacking == 0 && delivery.IsCompletedSuccessfully ? null
            : $"WRONG: sum {sum}, {found} transfers, {lacking} receipts lost, " +
            $"all delivered: {delivery.IsCompletedSuccessfully}";
    }
}
