using System.Collections.Concurrent;
using System.CommandLine;
using System.Text.Json.Nodes;
using CasPaxos.Orleans.Chaos.Application;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>
/// Backs up a bank with transactions, a journal and a stream, while its silos are killed and a replica is replaced.
/// The cluster is then destroyed. Each backup is restored into a database, and checked by a silo.
/// </summary>
internal sealed class BackupRun(ApplicationCluster cluster, BackupRun.Kind kind, int count, int seed)
{
    private const int Accounts = 32, Tellers = 6;

    private static readonly string[] Workloads = [Features.Transactions, Features.Receipts];

    private readonly ConcurrentQueue<(DateTimeOffset Time, long Number, bool IsReceipt)> _acknowledged = [];
    private readonly List<(DateTimeOffset Time, string Source)> _backups = [];
    private string _place = "";
    private long _numbers;

    internal enum Kind
    {
        /// <summary>Files that show one moment.</summary>
        Files,

        /// <summary>The control. Listings do not show one moment, so some have half a transfer.</summary>
        Listings,

        /// <summary>A continuous backup to S3.</summary>
        Continuous,
    }

    public static Command CreateCommand()
    {
        var command = new CampaignCommand(
            "backups",
            "Backs up a bank while its silos are killed, and restores each backup. It must have each transfer in " +
            "both accounts or in neither, and all that was acknowledged before it.");
        var count = command.Number("--count", "The number of backups or restore points.", 50, 1, 10_000);
        var kind = command.Option<Kind>("--kind", "Listings are the control, and must fail. Continuous needs S3.");
        var seed = command.Seed();
        var store = command.Store(ReplicaKind.Embedded, ReplicaKind.Postgres);
        return command.Runs(async () =>
        {
            var hasFiles = store() == ReplicaKind.Embedded;
            var isCut = hasFiles && kind() != Kind.Continuous; // Silos in namespaces would not reach S3.
            await using var network = isCut ? await SiloNetwork.TryCreateAsync(3) : null;
            var cluster = new ApplicationCluster(
                new() { Store = store(), Network = network, HasProxies = !hasFiles }, Workloads, isHurried: true);
            return await cluster.RunAsync(new BackupRun(cluster, kind(), count(), seed()).RunAsync);
        });
    }

    private async Task<bool> RunAsync()
    {
        await cluster.PrepareAsync();
        if (kind == Kind.Continuous)
        {
            Expect.That(ObjectServer.S3SkipReason is null, ObjectServer.S3SkipReason!);
            var s3 = cluster.Scope.AddServer(await ObjectServer.StartS3Async());
            ObjectServer.S3Credentials.ToList().ForEach(one => Environment.SetEnvironmentVariable(one.Key, one.Value));
            cluster.Set("CasPaxos:ContinuousBackup", _place = $"{ObjectServer.S3PlaceOf(s3.Port)}#unencrypted");
            cluster.Set("CasPaxos:ContinuousBackupInterval", "00:00:01");
        }

        await cluster.StartAsync();
        using var stop = new CancellationTokenSource();
        var load = Task.WhenAll(Enumerable.Range(0, Tellers + 1).Select(writer => WriteAsync(writer, stop.Token)));
        await WaitForAsync(writes: 100);
        var backingUp = kind == Kind.Continuous ? Task.CompletedTask : BackUpAsync();
        await BreakAsync(backingUp);
        await backingUp;
        await stop.CancelAsync();
        await load;
        await Task.WhenAll(cluster.Silos.Select(static silo => silo.HoldDownAsync()));
        await Task.WhenAll(cluster.Members.Select(static member => member.StopAsync()));
        if (kind == Kind.Continuous)
        {
            var all = await ListMomentsAsync();
            Expect.That(all.Count >= count, $"The backup has only {all.Count} restore points.");
            var chosen = Enumerable.Range(1, count).Select(i => all[((i * all.Count) - 1) / count]);
            _backups.AddRange(chosen.Select(moment => (moment, $"{_place} --at {moment:O}")));
        }

        var report = new Report();
        await Parallel.ForEachAsync(
            _backups,
            new ParallelOptions { MaxDegreeOfParallelism = 2 },
            async (backup, _) => report.Add(await FindProblemsAsync(backup.Time, backup.Source)));
        return report.IsClean;
    }

    private async Task WriteAsync(int writer, CancellationToken stop)
    {
        var (isReceipt, random) = (writer == Tellers, new Random((seed * Tellers) + writer));
        var silos = new Silos(cluster, isReceipt ? Features.Receipts : Features.Transactions);
        while (!stop.IsCancellationRequested)
        {
            var number = Interlocked.Increment(ref _numbers);
            var isDone = await silos.AskAsync($"add {random.Next(Accounts - 1)} {number}") is not null;
            if (isDone)
            {
                _acknowledged.Enqueue((DateTimeOffset.UtcNow, number, isReceipt));
            }

            await Task.Delay(isReceipt || !isDone ? 50 : 0, CancellationToken.None);
        }
    }

    private Task WaitForAsync(int writes)
    {
        var wanted = _acknowledged.Count + writes;
        return Eventually.HoldsAsync(() => Task.FromResult(_acknowledged.Count >= wanted));
    }

    /// <summary>A backup may fail, if two of its stores restart. One that succeeds must be right.</summary>
    private async Task BackUpAsync()
    {
        for (var attempt = 0; _backups.Count < count; attempt++)
        {
            Expect.That(attempt <= (2 * count) + 3, "Most backups fail.");
            await WaitForAsync(writes: 10);

            // A low rate makes small pages, so that transfers and kills happen between them.
            var (began, file) = (DateTimeOffset.UtcNow, cluster.Scope.PathOf($"backup-{attempt}.jsonl"));
            var (exitCode, output) = await cluster.TryCommandAsync(
                $"backup {file} {(kind == Kind.Listings ? "--listing" : "--one-moment")} --rate 100");
            _backups.AddRange(exitCode == 0 ? [(began, kind == Kind.Listings ? $"{file} --accept-loss" : file)] : []);
            Report.Line(exitCode == 0 ? $"Backup {_backups.Count} is made." : $"A backup has failed: {output}");
        }
    }

    /// <summary>A continuous backup sees each silo die twice, so its writer too. One of them loses its store.</summary>
    private async Task BreakAsync(Task backingUp)
    {
        var (random, victims) = (new Random(seed), cluster.Hosts);
        for (var kills = 0; kind == Kind.Continuous ? kills < 6 : !backingUp.IsCompleted; kills++)
        {
            random.Shuffle(kills % victims.Length == 0 ? victims : []);
            var (victim, isLost) = (victims[kills % victims.Length], kind == Kind.Continuous && kills == 3);
            await Task.WhenAll(Task.Delay(random.Next(1000)), WaitForMomentsAsync());
            await cluster.CutAndKillAsync(victim, random);
            await (isLost ? cluster.WipeAsync(victim, takesNewAddress: false) : Task.CompletedTask);
            victim.Release();
            var replace = $"cluster replace --slot {victim.Number} --with {cluster.Members[victim.Number].Seed}";
            await Eventually.HoldsAsync(
                async () => !isLost || victim.IsReady || (await cluster.TryCommandAsync(replace)).ExitCode == 0);
            await cluster.WaitUntilReadyAsync([victim]);
            await WaitForAsync(writes: kind == Kind.Continuous ? 50 : 300);
            Report.Line($"Silo {victim.Number} was {(isLost ? "replaced" : "killed")}; {_acknowledged.Count} writes.");
        }

        await WaitForMomentsAsync();
    }

    private Task WaitForMomentsAsync()
    {
        var (now, wanted) = (DateTimeOffset.UtcNow, Math.Max(2, count / 6));
        return kind != Kind.Continuous ? Task.CompletedTask : Eventually.HoldsAsync(async () =>
        {
            await Task.Delay(TimeSpan.FromSeconds(wanted / 2.0));
            return (await ListMomentsAsync()).Count(moment => moment > now) >= wanted;
        });
    }

    private async Task<List<DateTimeOffset>> ListMomentsAsync() =>
    [
        .. JsonNode.Parse((await cluster.TryCommandAsync($"backups {_place} --all --json", seeds: [])).Output)!
            ["ranges"]!.AsArray().Select(static range => (DateTimeOffset)range!["to"]!),
    ];

    private async Task<IEnumerable<string>> FindProblemsAsync(DateTimeOffset time, string source)
    {
        await using var restored = new ApplicationCluster(
            new() { Store = ReplicaKind.Postgres, Replicas = 1, Silos = 1 }, Workloads, isHurried: true);
        await restored.StartAsync(() => restored.RunCommandAsync($"restore {source} --init"));
        var (bank, receipts) = (new Silos(restored, Features.Transactions), new Silos(restored, Features.Receipts));
        var books = await Task.WhenAll(Enumerable.Range(0, Accounts).Select(book => bank.ReadAsync($"read {book}")));
        var booked = books.SelectMany(static book => book).ToList();
        var before = _acknowledged.Where(one => one.Time < time).ToLookup(one => one.IsReceipt, one => one.Number);
        long[] undelivered = [];
        await receipts.WaitAsync(
            async () => (undelivered = [.. before[true].Except(await receipts.ReadAsync("archive"))]).Length);
        string[] problems =
        [
            .. Ledger.Name("not booked twice", from one in booked.CountBy(n => n) where one.Value != 2 select one.Key),
            .. Ledger.Name("lost transfers", before[false].Except(booked)),
            .. Ledger.Name("lost receipts", before[true].Except(await receipts.ReadAsync("journal"))),
            .. Ledger.Name("undelivered receipts", undelivered),
        ];
        Report.Line($"{source}: {booked.Count / 2} transfers, of which {before[false].Count()} were acknowledged.");
        return problems.Select(problem => $"{source}: {problem}");
    }
}
