using CasPaxos.Changes;
using CasPaxos.Logs;
using CasPaxos.Logs.Formats;
using CasPaxos.Logs.Rules;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Roots;
using CasPaxos.Simulation.Coordinating;
using CasPaxos.Simulation.Logs;
using Orleans.Providers.Streams.Common;

namespace CasPaxos.Simulation.Queues;

/// <summary>
/// One seed. Silos run the shipped queue, cache and cursors below a model of Orleans' agent, through kills, outages,
/// imports, deployments and broken consumers. At the end, each acknowledged event must be delivered or a dead letter,
/// and the checkpoint must have passed it.
/// </summary>
internal sealed class QueueRun
{
    /// <summary>From this seed up to those of the operator, no silo has the class of a broken consumer.</summary>
    public const long FirstAbsentSeed = 500_000_000;

    /// <summary>From this seed up to those of the operator, consumers are grains, which may ask for replays.</summary>
    public const long FirstGrainSeed = 250_000_000;

    /// <summary>From this seed on, the operator also skips and moves the consumers of absent classes.</summary>
    public const long FirstAbsentOperatedSeed = 1_500_000_000;

    /// <summary>The stream that never gets an event. The one before it gets some only at the beginning.</summary>
    public const int EmptyStream = Streams + 1;

    private const long Second = TimeSpan.TicksPerSecond;
    private const long Calm = 40 * Second;
    private const int Streams = 4;

    private static readonly RegisterKey Key = LogKeys.Of(QueueWorld.Name.Log);

    private readonly EventQueue _events = new();
    private readonly QueueWorld _world;
    private readonly QueueJudge _judge;
    private readonly RegisterStore _store;
    private readonly ModelOperator? _operator;
    private readonly bool _losesClasses;
    private readonly bool _hasGrains;

    /// <summary>The consumers that have asked for a replay, each with the silo that was told.</summary>
    private readonly List<(ModelConsumer Consumer, Silo Silo)> _replays = [];
    private (Snapshot Root, long Time)? _backup;
    private ConfigurationEvent? _import;
    private Silo _silo = null!;
    private Silo? _standby;
    private int _records;

    private QueueRun(long seed)
    {
        _world = new QueueWorld(seed);
        _judge = new QueueJudge(_events, _world);
        _store = new RegisterStore(_events, Random) { Faults = _world.Faults / 2 };
        _losesClasses = seed is (>= FirstAbsentSeed and < ModelOperator.FirstSeed) or >= FirstAbsentOperatedSeed;
        _hasGrains = _losesClasses || seed is >= FirstGrainSeed and < ModelOperator.FirstSeed;
        _operator = seed >= ModelOperator.FirstSeed ? new ModelOperator(_events, _world, _judge, _store) : null;
    }

    private SimulationRandom Random => _world.Random;

    /// <summary>Runs a seed. Mutants call this by reflection, so it returns only built-in types.</summary>
    public static (string? Violation, long Events, long Deliveries) Run(long seed)
    {
        var context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        var (world, judge) = seed >= SplitRun.FirstSeed ? new SplitRun(seed).Run() : new QueueRun(seed).Run();
        SynchronizationContext.SetSynchronizationContext(context);
        return (world.Failure?.ToString() ?? judge.Violation, judge.Acknowledged, judge.Deliveries);
    }

    public static HashSet<int> ReadLetters(RegisterStore store) =>
    [
        .. from row in store.Registers
           where row.Key.Text.StartsWith(LogKeys.Prefix + ProviderName.AllLetters, StringComparison.Ordinal)
           from batch in LogRootFormat.Decode(row.Value.Payload).Batches
           select EventRecord.TryRead(batch.Content.Inline[^4..].ToArray())!.Value.Id,
    ];

    public static (SimulatedProcess Threads, StoreClient Client, LogClient Logs) StartProcess(
        EventQueue events, RegisterStore store, SimulationRandom random)
    {
        var threads = new SimulatedProcess(events, rate: 1);
        var client = new StoreClient(store, new WallClock(threads, TimeSpan.TicksPerDay));

        // All entries stay in the root, so that a backup is one register.
        var options = new LogOptions { Timeout = TimeSpan.FromSeconds(0.6), TailBytes = 60_000 };
        var logs = new LogClient(new(client, new PartStore(client, client), options, threads, random.NextGuid), null);
        return (threads, client, logs);
    }

    private (QueueWorld, QueueJudge) Run()
    {
        // The last stream has no subscriber at first.
        for (var count = Random.Between(Streams - 1, Streams + 1); count > 0; count--)
        {
            _judge.OwedFrom[AddConsumer(count % (Streams - 1))] = -1;
        }

        _silo = StartSilo("blue");
        _judge.Cluster = _world.IsGentle ? "blue" : null;
        _events.After(5 * Second, () => _standby = _world.HasStandby ? StartSilo("green") : null);
        _events.After(2 * Calm, WakeReplays);
        _events.After(0, Publish);
        _events.After(Second, Inject);
        if (_operator is not null)
        {
            var (threads, client, logs) = StartProcess(_events, _store, Random);
            _world.Watch(threads.Start(() => _operator.RunAsync(new StuckCatalog(logs), client.Time, until: Calm)));
        }

        string? problem = "";
        while (problem is not null && _events.Now < 10 * Calm && _judge.Violation is null)
        {
            RunFor(_events.Now == 0 ? Calm + (10 * Second) : 5 * Second);
            problem = _judge.FindLoss(ReadLetters(_store))
                ?? (ReadQueue()?.Lag > 0 ? "the checkpoint stays behind although all is delivered" : null);
        }

        _judge.Require(problem is null, problem!);
        return (_world, _judge);
    }

    private void RunFor(long ticks)
    {
        var isOver = false;
        _events.After(ticks, () => isOver = true);
        while (!isOver && _judge.Violation is null && _events.RunNext())
        {
        }
    }

    private ModelConsumer AddConsumer(int stream, bool savesToken = false)
    {
        _world.Consumers.Add(new(Random.NextGuid(), new((byte)stream), _judge)
        {
            SavesToken = Random.Chance(0.3) || savesToken,
            IsGrain = _hasGrains,
        });
        return _world.Consumers[^1];
    }

    private Silo StartSilo(string cluster)
    {
        var (threads, client, logs) = StartProcess(_events, _store, Random);
        var host = new StreamHost(cluster, _world.Options, logs, client.Time)
        {
            NewSubscriptions = _world.BeginsEarliest ? new(logs, QueueWorld.Name.Provider) : null,
            FindLastImportAsync = () => Task.FromResult((_import, false)),
        };
        var queue = new ModelQueue(host, _world);
        var cache = new QueueCache(host, QueueWorld.Name, queue, new())
        {
            CombinesBatches = _world.CombinesBatches,
            ClientPatience = ModelAgent.DeliveryTime / 2,
        };
        cache.Absent.Judge = JudgeClass;
        var filter = _operator is null ? null : new ModelFilter(host, _world, _operator);
        cache.Absent.List = (cursor, index) => filter?.List(cursor, index);
        _world.Watch(filter is null ? Task.CompletedTask : threads.Start(filter.ReportAsync));
        var silo = new Silo(threads, client, host, queue, new(cache, _world, () => client.IsCutOff, filter));
        _world.Watch(threads.Start(async () =>
        {
            using var agent = silo.Agent;
            await agent.RunAsync();
            threads.IsDead = true;
        }));
        return silo;
    }

    /// <summary>The wait for a class ends at times that no cursor can foresee.</summary>
    private Attendance JudgeClass(GrainId grain) =>
        !_losesClasses || !_world.Consumers.Exists(one => one.CannotActivate && one.Id == grain) ? Attendance.Present
        : _events.Now / (4 * Second) % 3 == 0 ? Attendance.GivenUp
        : Attendance.Awaited;

    private void Publish()
    {
        var silo = _standby is not null && !_world.IsGentle && Random.Chance(0.02) ? _standby : _silo;
        Publish(silo, new((byte)Random.Next(_hasGrains && _events.Now < 3 * Second ? EmptyStream : Streams)));
        if (_events.Now < Calm)
        {
            _events.After(Random.NextInt64(Random.Chance(0.03) ? 6 * Second : Second / 2), Publish);
        }
    }

    /// <summary>A replay whose silo has died before it was stored begins with the next event of its stream.</summary>
    private void WakeReplays()
    {
        var waiting = _world.Consumers.Where(one => _world.BeginsEarliest && _judge.Replaying.Contains(one))
            .Union(_replays.Where(one => !_world.IsGentle || one.Silo != _silo).Select(static one => one.Consumer));
        foreach (var consumer in waiting.Where(static one => one.Stream.Number != EmptyStream))
        {
            Publish(_silo, consumer.Stream);
        }
    }

    private void Publish(Silo silo, StreamId stream)
    {
        var record = new EventRecord(stream, Random.Between(1, 2), ++_records);
        var began = _events.Now;
        Call(silo, async () =>
        {
            var reply = await silo.Queue.AppendAsync(new(default, default, 0, [record.Encode()]));
            _judge.Require(reply.Refusals is null || !_judge.IsProtected(record), "a healthy stream is refused");
            if (reply.Refusals is null)
            {
                _judge.TakeAcknowledgement(record, began);
            }
        });
    }

    private void Call(Silo silo, Func<Task> call) => _world.Watch(silo.Threads.Start(async () =>
    {
        try
        {
            await call();
        }
        catch (Exception failure) when (failure is LogException or OrleansException or InvalidOperationException)
        {
            // Nothing was acknowledged.
        }
    }));

    private void Inject()
    {
        if (_events.Now >= Calm)
        {
            _store.Faults = _world.Faults = 0;
            return;
        }

        var (silo, consumer) = (_silo, _world.Consumers[Random.Next(_world.Consumers.Count)]);
        var mayBreak = !_world.IsGentle || consumer.Stream.Number == 0;
        Action fault = Random.Next(_world.IsGentle ? 12 : 26) switch
        {
            < 3 when mayBreak => () => ForAWhile(isOn => consumer.Throws = isOn),
            3 or 4 when mayBreak => () => ForAWhile(isOn => consumer.CannotActivate = isOn),
            5 when mayBreak => () => ForAWhile(isOn => consumer.IsAbsent = isOn),
            6 or 7 or 8 => consumer.Reactivate,
            9 when _world.Consumers.Count < 7 => () => Call(silo, () => SubscribeAsync(silo)),
            10 when _world.IsGentle && !_world.HasStandby => () => Replace(isKilled: false, silo.Host.Cluster),
            10 or 11 when _world is { IsGentle: true, HasStandby: true, Options.RetentionBytes: > 1000 }
                && _world.Consumers.Count < 7 => ImportSubscription,
            12 or 13 or 14 => () => ForAWhile(isOn => silo.Client.IsCutOff = isOn),
            15 => () => silo.Threads.Pause(Random.NextInt64(8 * Second), stopsClock: false),
            16 or 17 => () => Replace(Random.Chance(0.6), silo.Host.Cluster),
            18 when Random.Chance(0.3) => () => Replace(Random.Chance(0.5), $"c{_events.Now}"),
            19 or 20 when _store.Registers.TryGetValue(Key, out var root) => () => _backup = (root, _events.Now),
            21 or 22 when _backup is not null => Import,
            23 => () => Call(silo, () => consumer.IsSubscribed ? silo.Agent.AddAsync(consumer) : Task.CompletedTask),
            _ => static () => { },
        };
        fault();
        _events.After(Random.NextInt64(2 * Second), Inject);
    }

    private void ForAWhile(Action<bool> set)
    {
        set(true);
        _events.After(Random.NextInt64((_world.IsGentle ? 30 : 10) * Second), () => set(false));
    }

    /// <summary>A new silo starts at once, as it does when a queue moves.</summary>
    private void Replace(bool isKilled, string cluster)
    {
        var old = _silo;
        old.Threads.IsDead |= isKilled;
        _ = old.Threads.Start(() =>
        {
            old.Agent.Stop();
            return Task.CompletedTask;
        });
        _silo = StartSilo(cluster);
    }

    /// <summary>Puts the backup's root in place in one step, as the importer does.</summary>
    private void Import()
    {
        var root = WriterRules.Renew(LogRootFormat.Decode(_backup!.Value.Root.Payload), Random.NextGuid());
        _store.Execute(Key, new Change.Put(LogRootFormat.Encode(root)));
        _judge.TakeImport(_backup.Value.Time);
    }

    /// <summary>No agent is told of it. Its events are safe only while the queue stays and retains them.</summary>
    private void ImportSubscription()
    {
        _judge.OwedFrom[AddConsumer(Random.Next(Streams))] = _events.Now;
        _judge.Replaying.Add(_world.Consumers[^1]);
        _import = new ConfigurationEvent(Epoch: 1, new(_events.Now, TimeSpan.Zero), "an operator", "finished");
    }

    private async Task SubscribeAsync(Silo silo)
    {
        // The start of an activation that has failed is not announced.
        var isAnnounced = _hasGrains && Random.Chance(0.8);
        var replays = isAnnounced && _world.Options.RetentionBytes > 1000 && Random.Chance(0.7);
        var stream = _hasGrains ? Random.Between(Streams - 2, EmptyStream) : Random.Next(Streams);
        var consumer = AddConsumer(stream, savesToken: replays);
        consumer.Start = replays ? Answer.Earliest with { Original = new EventSequenceTokenV2(-1, 0) } : null;
        consumer.IsSubscribed = false;
        await (silo.Host.NewSubscriptions?.AddAsync(consumer.Subscription) ?? Task.CompletedTask);

        // Orleans tells all agents of the stream before the call returns. A silo that is paused would hold that up.
        if (silo == _silo && _standby is null && _events.Now < Calm)
        {
            consumer.IsSubscribed = true;
            _judge.Replaying.Add(consumer);
            _replays.AddRange(replays ? [(consumer, silo)] : []);
            var start = new SubscriptionStart(consumer.Stream, consumer.Subscription);
            var isNamed = replays || (isAnnounced && _world.BeginsEarliest);
            await silo.Queue.SubscribedAsync(consumer.Stream, start with { IsNamed = isNamed, IsEarliest = isNamed });
            _judge.OwedFrom[consumer] = _world.BeginsEarliest || replays ? -1 : _events.Now;
            await silo.Agent.AddAsync(consumer);
        }
    }

    private StoredQueue? ReadQueue() => _store.Registers.TryGetValue(Key, out var root)
        ? new StoredQueue(QueueWorld.Name, new LogState(LogRootFormat.Decode(root.Payload)))
        : null;

    private sealed record Silo(
        SimulatedProcess Threads, StoreClient Client, StreamHost Host, ModelQueue Queue, ModelAgent Agent);
}
