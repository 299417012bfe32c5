using CasPaxos.Changes;
using CasPaxos.Logs;
using CasPaxos.Logs.Formats;
using CasPaxos.Logs.Rules;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Reconfiguration;
using CasPaxos.Simulation.Coordinating;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.Simulation.Queues;

/// <summary>
/// One seed in which a provider grows several times, under kills, second activations, imports, restores and broken
/// consumers. Each acknowledged event must arrive, and first in its order. Dead letters are resent at the end, and a
/// token from before the growth must still replay its stream.
/// </summary>
internal sealed class SplitRun
{
    public const long FirstSeed = 2_000_000_000;

    private const long Second = TimeSpan.TicksPerSecond;
    private const long Calm = 40 * Second;
    private const int Streams = 8;
    private const int Producers = 2;

    private readonly EventQueue _events = new();
    private readonly QueueWorld _world;
    private readonly QueueJudge _judge;
    private readonly RegisterStore _store;
    private readonly int _firstQueues;
    private readonly bool _mayUndo;
    private readonly List<GrowingSilo> _all = [];
    private readonly HashSet<int> _buried = [];
    private (List<KeyValuePair<RegisterKey, Snapshot>> Rows, long Time)? _backup;
    private (ConfigurationEvent? End, bool IsRunning) _import;
    private GrowingProducer[] _producers = [];
    private GrowingSilo _silo = null!;
    private GrowingSilo _other = null!;
    private int _records;

    public SplitRun(long seed)
    {
        _world = new QueueWorld(seed);
        _judge = new QueueJudge(_events, _world);
        _store = new RegisterStore(_events, Random) { Faults = _world.Faults / 2 };
        (_firstQueues, _mayUndo) = (Random.Between(1, 2), !_world.IsGentle && Random.Chance(0.6));
    }

    private SimulationRandom Random => _world.Random;

    public (QueueWorld, QueueJudge) Run()
    {
        for (var count = 0; count < Streams + 2; count++)
        {
            _judge.OwedFrom[AddConsumer(new((byte)(count % Streams)))] = -1;
        }

        StartAll();
        _events.After(0, Publish);
        _events.After(Second, Inject);
        RunFor(Calm + (10 * Second));
        Settle();
        if (!_mayUndo && _world.Options.RetentionBytes > 1000 && _judge.Violation is null)
        {
            Replay();
            Settle();
        }

        var disorder = _judge.FindDisorder(_buried, static id => id % Producers);
        _judge.Require(disorder is null, disorder!);
        return (_world, _judge);
    }

    private void Settle()
    {
        string? problem = "";
        for (var end = _events.Now + (5 * Calm); problem is not null && _events.Now < end && _judge.Violation is null;)
        {
            Call(ResendAsync);
            RunFor(5 * Second);
            problem = _judge.FindLoss([]) ?? (ReadQueues().Any(static queue => queue.Lag > 0)
                ? "the checkpoint stays behind although all is delivered"
                : null);
        }

        _judge.Require(problem is null, problem!);
    }

    private void RunFor(long ticks)
    {
        var isOver = false;
        _events.After(ticks, () => isOver = true);
        while (!isOver && _judge.Violation is null && _events.RunNext())
        {
        }
    }

    private ModelConsumer AddConsumer(StreamId stream)
    {
        _world.Consumers.Add(new(Random.NextGuid(), stream, _judge) { SavesToken = Random.Chance(0.3) });
        return _world.Consumers[^1];
    }

    private void StartAll()
    {
        (_silo, _other) = (StartSilo(delivers: true), StartSilo(delivers: false));
        _producers =
        [
            .. Enumerable.Range(0, Producers).Select(_ => new GrowingProducer(
                new SimulatedProcess(_events, rate: 1),
                _firstQueues,
                () => !_world.IsGentle && _events.Now < Calm && Random.Chance(0.05) ? _other : _silo)),
        ];
    }

    private GrowingSilo StartSilo(bool delivers)
    {
        var (threads, client, logs) = QueueRun.StartProcess(_events, _store, Random);
        var host = new StreamHost("blue", _world.Options with { Queues = _firstQueues }, logs, client.Time)
        {
            FindLastImportAsync = () => Task.FromResult(_import),
        };
        var silo = new GrowingSilo(threads, client, host, _world);
        _world.Watch(threads.Start(() => silo.RunAsync(delivers)));
        _all.Add(silo);
        return silo;
    }

    /// <summary>Producers do not wait, so several events of a stream are on their way when it moves.</summary>
    private void Publish()
    {
        var stream = new StreamId((byte)Random.Next(Streams));
        for (var count = Random.Between(1, 3); count > 0; count--)
        {
            _events.After(Random.NextInt64(Second / 10), () => Publish(stream));
        }

        if (_events.Now < Calm)
        {
            _events.After(Random.NextInt64(Second / 2), Publish);
        }
    }

    private void Publish(StreamId stream)
    {
        var (record, began) = (new EventRecord(stream, Random.Between(1, 2), ++_records), _events.Now);
        var producer = _producers[record.Id % Producers];
        Watch(producer.Threads, async () =>
        {
            await producer.PublishAsync(record);
            _judge.TakeAcknowledgement(record, began);
        });
    }

    private void Call(Func<StreamHost, Task> call)
    {
        var silo = _silo;
        Watch(silo.Threads, () => call(silo.Host));
    }

    private void Watch(SimulatedProcess threads, Func<Task> call) => _world.Watch(threads.Start(async () =>
    {
        try
        {
            await call();
        }
        catch (Exception failure) when (GrowingSilo.IsOutage(failure))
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

        var (silo, consumer) = (Random.Chance(0.7) ? _silo : _other, _world.Consumers[Random.Next(Streams + 2)]);
        var mayBreak = !_world.IsGentle || consumer.Stream.Number == 0;
        Action fault = Random.Next(_world.IsGentle ? 10 : 24) switch
        {
            < 3 when mayBreak => () => ForAWhile(isOn => consumer.Throws = isOn),
            3 or 4 when mayBreak => () => ForAWhile(isOn => consumer.CannotActivate = isOn),
            5 or 6 or 7 => consumer.Reactivate,
            8 or 9 when _events.Now > 8 * Second => () => Call(GrowAsync),
            10 or 11 => () => ForAWhile(isOn => silo.Client.IsCutOff = isOn),
            12 or 13 => () => silo.Threads.Pause(Random.NextInt64(4 * Second), stopsClock: false),
            14 or 15 or 16 => () => Replace(isKilled: Random.Chance(0.6)),
            17 or 18 or 19 when _mayUndo && !_import.IsRunning && (_backup is null || Random.Chance(0.3)) =>
                () => _backup = ([.. _store.Registers], _events.Now),
            20 or 21 or 22 when _backup is not null && !_import.IsRunning => Import,
            23 when _backup is not null && !_import.IsRunning => Restore,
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

    private async Task GrowAsync(StreamHost host)
    {
        var counts = new QueueCounts(host.Logs, host.Provider);
        if (await counts.ReadAsync(CancellationToken.None) is [.., var before]
            && before * Random.Pick([2, 2, 3]) is <= Streams and var after)
        {
            await counts.RaiseAsync(before, after, CancellationToken.None);
        }
    }

    private async Task ResendAsync(StreamHost host)
    {
        _buried.UnionWith(QueueRun.ReadLetters(_store));
        var letters = new List<LetterName>();
        await foreach (var letter in host.Catalog.ListLettersAsync(host.Provider, CancellationToken.None))
        {
            letters.Add(letter.Name);
        }

        foreach (var letter in letters)
        {
            await host.Catalog.ResendOneAsync(letter, CancellationToken.None);
        }
    }

    private void Replace(bool isKilled)
    {
        _silo.Threads.IsDead |= isKilled;
        _silo.Stop();
        _silo = StartSilo(delivers: true);
    }

    /// <summary>Replaces the queues of the backup one after the other, as the importer does.</summary>
    private void Import()
    {
        var (rows, time) = _backup!.Value;
        var delay = 0L;
        _import.IsRunning = true;
        foreach (var (key, row) in rows.Where(static row => IsQueue(row.Key)))
        {
            var root = WriterRules.Renew(LogRootFormat.Decode(row.Payload), Random.NextGuid());
            delay += 1 + Random.NextInt64(Random.Chance(0.3) ? 4 * Second : Second / 20);
            _events.After(delay, () => _store.Execute(key, new Change.Put(LogRootFormat.Encode(root))));
        }

        _events.After(delay + 1, () =>
        {
            _import = (new ConfigurationEvent(Epoch: 1, new(_events.Now, TimeSpan.Zero), "somebody", "ended"), false);
            _judge.TakeImport(time);
        });
    }

    /// <summary>All processes start again, and consumers discard their tokens, as the manual asks.</summary>
    private void Restore()
    {
        _all.ForEach(static silo => silo.Threads.IsDead = true);
        Array.ForEach(_producers, static producer => producer.Threads.IsDead = true);
        _all.Clear();
        _buried.UnionWith(QueueRun.ReadLetters(_store));
        _store.Registers.Clear();
        _store.Restore(_backup!.Value.Rows, keepsIds: false);
        _world.Consumers.ForEach(static consumer => consumer.ResumeAfter(null));
        _judge.TakeImport(_backup.Value.Time);
        StartAll();
    }

    /// <summary>Subscribes to each stream again, after the first event that a consumer has got.</summary>
    private void Replay()
    {
        foreach (var earlier in _world.Consumers.Take(Streams).Where(static one => one.First is not null).ToList())
        {
            var consumer = AddConsumer(earlier.Stream);
            consumer.ResumeAfter(earlier.First);
            _judge.OwedFrom[consumer] = _judge.FindFirstDelivery(earlier);
            _events.After(0, () => Publish(consumer.Stream));
        }

        _judge.Replaying.UnionWith(_world.Consumers);
        Replace(isKilled: true);
    }

    private static bool IsQueue(RegisterKey key) =>
        key.Text.StartsWith(LogKeys.Prefix + ProviderName.AllQueues, StringComparison.Ordinal);

    private IEnumerable<StoredQueue> ReadQueues() => _store.Registers.Where(static row => IsQueue(row.Key))
        .Select(static row => new StoredQueue(default, new LogState(LogRootFormat.Decode(row.Value.Payload))));
}
