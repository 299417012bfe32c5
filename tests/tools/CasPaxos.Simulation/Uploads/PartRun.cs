using CasPaxos.Changes;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;
using CasPaxos.Simulation.Coordinating;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.Simulation.Uploads;

/// <summary>
/// One seed. Processes run the shipped writers, readers and collectors of large values, and announce uploads as logs
/// do. They are killed and paused, their messages are lost and late, and old backups are imported meanwhile.
/// </summary>
internal sealed class PartRun
{
    private const long Second = TimeSpan.TicksPerSecond;
    private const long Calm = 8 * Second;

    private static readonly RegisterKey[] Values = [new("value"), new(new string('v', 1000))];
    private static readonly RegisterKey Announced = new("announced");

    /// <summary>Each value is another slice of this, so that all differ and none is allocated.</summary>
    private static readonly byte[] Noise = NewNoise();

    private readonly EventQueue _events = new();
    private readonly SimulationRandom _random;
    private readonly RegisterStore _store;
    private readonly PartJudge _judge;
    private readonly List<(Member Member, Task Work)> _started = [];
    private readonly RegisterKey _key;
    private int _values;

    private PartRun(long seed)
    {
        _random = new SimulationRandom(seed);
        _store = new RegisterStore(_events, _random) { Faults = _random.Pick([0, 0.01, 0.04]) };
        _judge = new PartJudge(_store);
        _key = Values[_random.Chance(0.1) ? 1 : 0];
    }

    /// <summary>Runs a seed. Mutants call this by reflection, so it returns only built-in types.</summary>
    public static (string? Violation, long Commits, long Deletions) Run(long seed)
    {
        var (run, context) = (new PartRun(seed), SynchronizationContext.Current);
        SynchronizationContext.SetSynchronizationContext(null);
        run.RunAll();
        SynchronizationContext.SetSynchronizationContext(context);
        var failure = run._started.Find(static one => one.Work.IsFaulted).Work?.Exception?.InnerException;
        return (run._judge.Violation ?? failure?.Message, run._judge.Commits, run._judge.Deletions);
    }

    private static byte[] NewNoise()
    {
        var bytes = new byte[LargeValues.InlineBytes + 10_000];
        new SimulationRandom(0).NextBytes(bytes);
        return bytes;
    }

    private void RunAll()
    {
        Array.ForEach<Func<Member, Task>>([WriteAsync, WriteAsync, AnnounceAsync, SweepAsync, SweepAsync], Repeat);
        Inject();
        _events.After(_random.NextInt64(Calm / 2), _random.Chance(0.5) ? BackUp : static () => { });
        RunToEnd();

        // The first sweep sees the abandoned uploads, and the second one ends them.
        var last = new Member(this);
        _started.Add((last, last.Threads.Start(async () =>
        {
            await last.Parts.Collector.SweepAsync("", TimeSpan.FromSeconds(1), default);
            await Task.Delay(TimeSpan.FromSeconds(2), last.Time);
            await last.Parts.Collector.SweepAsync("", TimeSpan.FromSeconds(1), default);
        })));
        RunToEnd();
        _judge.RequireNoGarbage();
    }

    private void RunToEnd()
    {
        while (_judge.Violation is null && _events.Now < long.MaxValue / 4 && _events.RunNext())
        {
        }
    }

    /// <summary>Starts a process that does something again and again. If it is killed, another one follows.</summary>
    private void Repeat(Func<Member, Task> work)
    {
        var member = new Member(this) { Work = work };
        _started.Add((member, member.Threads.Start(async () =>
        {
            while (_events.Now < Calm)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(_random.Between(1, 400)), member.Time);
                try
                {
                    await work(member);
                }
                catch (TimeoutException)
                {
                    // The next attempt follows.
                }
            }
        })));
    }

    private void Inject()
    {
        if (_events.Now >= Calm)
        {
            _store.Faults = 0;
            return;
        }

        var live = _started.FindAll(static one => !one.Member.Client.IsCutOff);
        var member = live[_random.Next(live.Count)].Member;
        switch (_random.Next(4))
        {
            case 0:
                member.Client.IsCutOff = true;
                Repeat(member.Work!);
                break;
            case 1:
                member.Client.ChangesAreLate = true;
                _events.After(_random.NextInt64(Second / 4), () => member.Client.ChangesAreLate = false);
                break;
            default:
                member.Threads.Pause(_random.NextInt64(2 * Second), stopsClock: false);
                break;
        }

        _events.After(_random.NextInt64(Second / 2), Inject);
    }

    private async Task WriteAsync(Member member)
    {
        var read = await member.GetAsync(_key);
        read = read is Outcome.Applied got ? await LargeValues.TryReadAsync(member, _key, got.Current, default) : read;
        if (read is not Outcome.Applied { Current: var found })
        {
            return;
        }

        _judge.TakeRead(found);
        var value = _random.Next(8) switch
        {
            0 when found.Exists => default(ReadOnlyMemory<byte>?),
            1 or 2 => Noise.AsMemory(++_values, 16),
            _ => Noise.AsMemory(++_values, LargeValues.InlineBytes + 1),
        };
        await new LargeWrite(member, _key, default).RunAsync(found.ETag, value);
        member.Parts.CollectSoon(_key);
    }

    /// <summary>Announces an upload in the header of its root, uploads it, and commits it if it is pending.</summary>
    private async Task AnnounceAsync(Member member)
    {
        var id = _random.NextGuid();
        if (await TryChangeAsync(root => root with { Pending = [id] }))
        {
            var manifest = await member.Parts.UploadAsync(Announced, id, 0, Noise.AsMemory(0, 16), default);
            await TryChangeAsync(
                root => root.Pending.Contains(id) ? root with { Named = [manifest.Range], Pending = [] } : null);
        }

        async Task<bool> TryChangeAsync(Func<Root, Root?> change) =>
            await member.GetAsync(Announced) is Outcome.Applied { Current: var found }
            && change(found.Exists ? Root.Decode(found.Payload) : new(RootKind.Log, [], [], default)) is { } next
            && await member.CompareAndSwapAsync(Announced, found.ETag, next.Encode()) is Outcome.Applied;
    }

    /// <summary>Its age is often far too short, as with a wrong clock.</summary>
    private Task<CollectionCounts> SweepAsync(Member member) =>
        member.Parts.Collector.SweepAsync("", TimeSpan.FromSeconds(_random.Pick([0, 1, 100])), default);

    /// <summary>Saves the value, and later imports it under the same ids: the rest, the parts, and the root.</summary>
    private void BackUp()
    {
        var root = _store.Registers.GetValueOrDefault(_key);
        var steps = new Queue<(RegisterKey Key, ReadOnlyMemory<byte> Value)>(
        [
            (SystemKeys.Rests, "restore"u8.ToArray()),
            .. PartJudge.PartsOf(_key, root).Select(part => (part, _store.Registers[part].Payload)),
            (_key, root.Payload),
            (SystemKeys.Rests, default),
        ]);
        _events.After(_random.NextInt64(2 * Second), root.Exists ? Step : static () => { });

        void Step()
        {
            var (key, value) = steps.Dequeue();
            _judge.IsRestoring = true;
            _store.Execute(key, new Change.Put(value));
            _judge.IsRestoring = false;
            _events.After(_random.NextInt64(Second / 10), steps.Count > 0 ? Step : static () => { });
        }
    }

    /// <summary>A process. A killed one is cut off for good: its messages in flight may still arrive.</summary>
    private sealed class Member : TimeProvider, IRegisterClient, IHasParts
    {
        public Member(PartRun run)
        {
            Threads = new SimulatedProcess(run._events, rate: 1);
            Client = new StoreClient(run._store, Threads.Clock);
            Parts = new PartStore(this, this) { NextRandom = run._random.NextInt64 };
        }

        public SimulatedProcess Threads { get; }

        public StoreClient Client { get; }

        public PartStore Parts { get; }

        public Func<Member, Task>? Work { get; init; }

        public TimeProvider Time => this;

        public override long TimestampFrequency => Second;

        public override long GetTimestamp() => Client.Time.GetTimestamp();

        /// <summary>What a timer starts stays on the threads of the process.</summary>
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            Client.Time.CreateTimer(
                _ => Threads.Start(() =>
                {
                    callback(state);
                    return Task.CompletedTask;
                }),
                state: null,
                dueTime,
                period);

        public Task<Outcome> ExecuteAsync(
            RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default) =>
            Client.ExecuteAsync(key, operation, timeout, cancellationToken);

        public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
            Client.ReadPossiblyStaleAsync(key, cancellationToken);

        public Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default) =>
            Client.ListAsync(query, cancellationToken);

        public Exception ToException(RegisterKey key, Outcome outcome) => Client.ToException(key, outcome);
    }
}
