using System.Collections.Concurrent;
using System.Diagnostics;
using CasPaxos.Coordination;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Medallion.Threading.Postgres;

namespace CasPaxos.Bench;

/// <summary>Compares locks and watches with those of etcd, and with DistributedLock on one PostgreSQL server.</summary>
internal static class CoordinationBench
{
    private const int Contenders = 4;
    private const int WarmUpRounds = 16;

    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(0.5);

    /// <summary>Acquires a lock for a contender, and returns the function that releases it.</summary>
    private delegate Task<Func<Task>> Acquire(int contender, string name);

    /// <summary>Runs one turn, and reports the start time of each thing that has just ended.</summary>
    private delegate Task Load(Action<long> ended);

    public static async Task RunAsync(TimeSpan duration, JsonLines json)
    {
        await using var silos = await SiloProcessCluster.StartNodesAsync();
        await using var clients = await SiloClients.OfAllAsync(silos, 1);
        await using var server = await PostgresServer.StartAsync();
        await using var etcd = await EtcdCluster.TryStartAsync();
        List<(string Name, Load Run)> loads =
        [
            .. OfRegisters(clients.Registers[0]),
            .. etcd is null ? [] : await OfEtcdAsync(etcd),
            .. OfLocks("DistributedLock.Postgres", async (_, name) =>
            {
                var mutex = new PostgresDistributedLock(new(name, allowHashing: true), server.ConnectionString());
                var handle = await mutex.AcquireAsync();
                return () => handle.DisposeAsync().AsTask();
            }),
        ];
        var times = loads.ConvertAll(static _ => new ConcurrentBag<double>());
        for (var round = -WarmUpRounds; round * Turn < duration; round++)
        {
            await (round == 0 && etcd is not null ? etcd.MoveLeaderAsync(0) : Task.CompletedTask);
            foreach (var (load, all) in loads.Zip(times))
            {
                var kept = round < 0 ? [] : all;
                await load.Run(began => kept.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds));
            }
        }

        foreach (var (load, sorted) in loads.Zip(times.Select(static all => all.Order().ToList())))
        {
            var (p50, p99) = (sorted[sorted.Count / 2], sorted[sorted.Count * 99 / 100]);
            Console.WriteLine($"{load.Name,-60}{sorted.Count,8:N0} times  p50 {p50,6:N2} ms  p99 {p99,6:N2} ms");
            json.Add(new { bench = "coordination", op = load.Name, count = sorted.Count, p50, p99 });
        }

        await CountReadsAsync(silos, clients.Registers[0]);
    }

    private static (string, Load)[] OfRegisters(IRegisterClient registers)
    {
        var each = Enumerable.Range(0, Contenders).Select(_ => new Coordinator(registers)).ToList();
        return
        [
            ("registers: write", ended => RepeatAsync(() => WriteAsync("key", new byte[100]), ended)),
            .. OfLocks("registers", async (i, name) => (await each[i].AcquireAsync(name)).ReleaseAsync),
            ("registers: write to watcher, 1,000 a second", OfWatch(
                value => WriteAsync("watched", value),
                each[0].WatchAsync(new("watched")).Select(static next => next.State.Payload))),
        ];

        Task WriteAsync(string key, byte[] value) => Operations.AppliedAsync(registers.PutAsync(new(key), value));
    }

    private static async Task<(string, Load)[]> OfEtcdAsync(EtcdCluster etcd)
    {
        var (values, locks) = (new EtcdSubject(etcd, node: 0), new V3Lockpb.Lock.LockClient(etcd.Channels[0]));
        var leases = await Task.WhenAll(Enumerable.Range(0, Contenders).Select(
            _ => new Lease.LeaseClient(etcd.Channels[0]).LeaseGrantAsync(new() { TTL = 86_400 }).ResponseAsync));
        var watch = new Watch.WatchClient(etcd.Channels[0]).Watch();
        await watch.RequestStream.WriteAsync(
            new() { CreateRequest = new() { Key = ByteString.CopyFromUtf8("key/0001") } });
        return
        [
            ($"{etcd.Name}: write", ended => RepeatAsync(() => values.WriteAsync(0, new byte[100]), ended)),
            .. OfLocks(etcd.Name, async (i, name) =>
            {
                var held = await locks.LockAsync(new() { Name = ByteString.CopyFromUtf8(name), Lease = leases[i].ID });
                return () => locks.UnlockAsync(new() { Key = held.Key }).ResponseAsync;
            }),
            ($"{etcd.Name}: write to watcher, 1,000 a second", OfWatch(
                value => values.WriteAsync(1, value),
                watch.ResponseStream.ReadAllAsync().SelectMany(one => one.Events).Select(one => one.Kv.Value.Memory))),
        ];
    }

    private static (string, Load)[] OfLocks(string system, Acquire acquire) =>
    [
        ($"{system}: acquire and release", ended => RepeatAsync(async () => await (await acquire(0, "free"))(), ended)),
        ($"{system}: hand-over among {Contenders}", ended => HandOverAsync(acquire, ended)),
    ];

    /// <summary>Measures from the call that releases a lock until the next contender has it.</summary>
    private static Task HandOverAsync(Acquire acquire, Action<long> ended)
    {
        var releasedAt = 0L;
        return Task.WhenAll(Enumerable.Range(0, Contenders).Select(i => RepeatAsync(() => HoldAsync(i), _ => { })));

        async Task HoldAsync(int contender)
        {
            var release = await acquire(contender, "contended");
            if (releasedAt != 0)
            {
                ended(releasedAt);
            }

            await Task.Delay(1);
            releasedAt = Stopwatch.GetTimestamp();
            await release();
        }
    }

    /// <summary>Measures from the start of each write until the watcher has its value, or a later one.</summary>
    private static Load OfWatch(Func<byte[], Task> write, IAsyncEnumerable<ReadOnlyMemory<byte>> values)
    {
        var unseen = new ConcurrentQueue<(long Began, Action<long> Ended)>();
        _ = Task.Run(async () =>
        {
            await foreach (var value in values.Where(static value => !value.IsEmpty))
            {
                while (unseen.TryPeek(out var one) && one.Began <= BitConverter.ToInt64(value.Span))
                {
                    one.Ended(one.Began);
                    unseen.TryDequeue(out _);
                }
            }
        });
        return ended => new Measurement(new Dictionary<string, string[]>()).RunAtRateAsync(1000, Turn, () =>
        {
            lock (unseen)
            {
                var now = Stopwatch.GetTimestamp();
                unseen.Enqueue((now, ended));
                return write(BitConverter.GetBytes(now));
            }
        });
    }

    /// <summary>Runs 10,000 watchers on a fourth silo in this process. It learns of changes only by notices.</summary>
    private static async Task CountReadsAsync(SiloProcessCluster silos, IRegisterClient writer)
    {
        const int Changes = 200;
        var settings = SiloProcessCluster.CommonSettings(3).Concat(TestNodes.SettingsOf(silos.Nodes, node: null, ""));
        await using var silo = Silo.SiloApplication.Build(
            ["--Logging:LogLevel:Default=None", .. settings.Select(static one => $"--{one.Key}={one.Value}")]);
        await silo.StartAsync();
        var (coordinator, key) = ((Coordinator)silo.Services.GetService(typeof(Coordinator))!, new RegisterKey("many"));
        var watchers =
            Enumerable.Range(0, 10_000).Select(_ => coordinator.WatchAsync(key).GetAsyncEnumerator()).ToList();
        await NextAsync();
        var before = 0L;
        for (var i = -10; i < Changes; i++)
        {
            before = i == 0 ? coordinator.Hub.Reads : before;
            await Task.WhenAll(NextAsync(), Operations.AppliedAsync(writer.IncrementAsync(key)));
        }

        Console.WriteLine(
            $"10,000 watchers on one silo: {coordinator.Hub.Reads - before} reads for {Changes} changes.");
        await silo.StopAsync();

        Task NextAsync() => Task.WhenAll(watchers.Select(static watcher => watcher.MoveNextAsync().AsTask()));
    }

    private static async Task RepeatAsync(Func<Task> operation, Action<long> ended)
    {
        for (var turn = Stopwatch.StartNew(); turn.Elapsed < Turn;)
        {
            var began = Stopwatch.GetTimestamp();
            await operation();
            ended(began);
        }
    }
}
