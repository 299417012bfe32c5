using System.Text;
using CasPaxos.Changes;
using CasPaxos.Registers;
using CasPaxos.Registers.Proposers;

namespace CasPaxos.Simulation.Clients;

internal enum CallKind
{
    /// <summary>An Orleans call that activates grains, and perhaps writes them.</summary>
    Visit,

    /// <summary>The write of an active grain.</summary>
    Write,

    /// <summary>An application's own read of a register, with the default timeout.</summary>
    Read,

    /// <summary>The write of a session, with the default timeout.</summary>
    Heartbeat,
}

/// <summary>A call as its caller has seen it.</summary>
/// <param name="Kind">What it does.</param>
/// <param name="Key">Its first register.</param>
/// <param name="Began">Its start.</param>
/// <param name="Ended">Its end. That of a visit may be after its caller has left.</param>
/// <param name="Failure">Null if it was answered.</param>
internal sealed record SiloCall(CallKind Kind, RegisterKey Key, double Began, double Ended, string? Failure)
{
    /// <summary>When the grains of a visit were activated.</summary>
    public IReadOnlyList<double> Activations { get; init; } = [];

    public double Seconds => Ended - Began;

    public bool IsOfGrain => Kind is CallKind.Visit or CallKind.Write;
}

/// <summary>A model of a silo's grains and their callers. It marks its operations as the grain storage does.</summary>
internal sealed class SiloLoad
{
    public const string CallerHasLeft = "The caller has left.";

    /// <summary>Then Orleans' caller leaves, and a message that still waits for its grain is dropped.</summary>
    private const double CallerSeconds = 30;

    private readonly ClientWorld _world;
    private readonly Mix _mix;
    private readonly string _prefix;
    private readonly ModelledStore[] _stores;
    private readonly JudgedClient _client;
    private readonly Stack<RegisterKey> _idleGrains = [];
    private int _numbers;
    private int _open;
    private bool _isOver;

    /// <param name="world">The run.</param>
    /// <param name="mix">The load.</param>
    /// <param name="isControl">
    /// True to serve first come, first served. All keys are then those of sessions, which share one plain queue.
    /// </param>
    public SiloLoad(ClientWorld world, Mix mix, bool isControl = false)
    {
        (_world, _mix, _prefix) = (world, mix, isControl ? SessionKeys.Prefix : "");
        _stores = [.. Enumerable.Range(0, 3).Select(slot => new ModelledStore(world, slot, mix.Costs))];
        var options = JudgedClient.OptionsFor(mix.MemoryBytes, mix.HasGrains) with { AttemptsMax = mix.AttemptsMax };
        _client = new JudgedClient(world, "silo", _stores, options);
    }

    /// <summary>In the order of their ends.</summary>
    public List<SiloCall> Calls { get; } = [];

    /// <summary>Returns how many visits a second enough callers get, who each wait for their answer.</summary>
    public static double MeasureCapacity(Mix mix, long seed)
    {
        const double Seconds = 15;
        var world = new ClientWorld(seed);
        var silo = new SiloLoad(world, mix, isControl: true);
        var callers = Math.Min(64, mix.AttemptsMax);
        for (var i = 0; i < callers; i++)
        {
            silo.Repeat(() => silo.VisitAsync(world.Random), pause: 0);
        }

        silo.StartCallers();
        world.Play(() => silo.OfferAsync(Seconds, mix.WriteRate, world.Random, silo.WriteAnyAsync));
        var visits = silo.Calls.Where(static call => call.Kind == CallKind.Visit);
        return callers / visits.Average(static call => call.Seconds); // Little's law.
    }

    public async Task RunAsync()
    {
        ScheduleFaults();
        StartCallers();

        // The arrivals have random numbers of their own, so that the control gets the same.
        var (visits, writes) = (new SimulationRandom(-_world.Seed), new SimulationRandom(_world.Seed << 20));
        var writing = OfferAsync(_mix.Phases.Sum(static phase => phase.Seconds), _mix.WriteRate, writes, WriteAnyAsync);
        foreach (var (at, count) in _mix.Bursts)
        {
            _world.After(at, () => Enumerable.Range(0, count).ToList().ForEach(_ => Start(() => VisitAsync(visits))));
        }

        foreach (var (seconds, rate) in _mix.Phases)
        {
            await OfferAsync(seconds, rate, visits, () => VisitAsync(visits));
        }

        await writing;
        for (_isOver = true; _open > 0;)
        {
            await _world.SleepAsync(0.5);
        }

        await _client.CheckLeftoversAsync();
    }

    private void ScheduleFaults()
    {
        foreach (var (at, seconds) in _mix.Spells)
        {
            At(at, "The replicas answer late.", () => Array.ForEach(_stores, one => one.AnswerDelay = _mix.Lateness));
            At(at + seconds, "The spell ends.", () => Array.ForEach(_stores, static one => one.AnswerDelay = 0));
        }

        foreach (var at in _mix.Losses)
        {
            At(at, "Connections are lost.", () => Array.ForEach(_stores, static one => one.IsConnectionLost = true));
        }

        foreach (var (at, seconds) in _mix.Stalls)
        {
            At(at, $"The disks stall for {seconds} s.", () => Array.ForEach(_stores, store => store.Stall(seconds)));
        }

        foreach (var (at, seconds) in _mix.Pauses)
        {
            At(at, $"The silo pauses for {seconds} s.", () => _client.Process.Pause(seconds));
        }

        void At(double time, string text, Action cause) => _world.After(time, () =>
        {
            _world.Note("fault", text);
            cause();
        });
    }

    private void StartCallers()
    {
        var session = new RegisterKey($"{SessionKeys.Prefix}own");
        Repeat(() => CallAsync(CallKind.Heartbeat, session, key => AskAsync(key, NewPut())), pause: 2);
        Repeat(() => CallAsync(CallKind.Read, NewKey(), key => AskAsync(key, new Change.Read())), pause: 2);
        for (var i = 0; i < _mix.BusyWriters; i++)
        {
            var grain = NewKey();
            Repeat(() => CallAsync(CallKind.Write, grain, key => StoreAsync(key, NewPut())), pause: 0);
        }
    }

    private void Start(Func<Task> work)
    {
        _open++;
        _world.Start(_client.Process, async () =>
        {
            await work();
            _open--;
        });
    }

    private void Repeat(Func<Task> call, double pause) => Start(async () =>
    {
        while (!_isOver)
        {
            await call();
            await _world.SleepAsync(pause);
        }
    });

    /// <summary>Starts calls at random times, whether or not the earlier ones are answered.</summary>
    private async Task OfferAsync(double seconds, double rate, SimulationRandom random, Func<Task> call)
    {
        var end = _world.Now + seconds;
        while (rate > 0 && -Math.Log(1 - random.NextDouble()) / rate is var gap && _world.Now + gap < end)
        {
            await _world.SleepAsync(gap);
            Start(call);
        }

        await _world.SleepAsync(end - _world.Now);
    }

    private async Task CallAsync(
        CallKind kind, RegisterKey key, Func<RegisterKey, Task<string?>> call, List<double>? activations = null)
    {
        var began = _world.Now;
        var failure = await call(key) ?? (_world.Now - began > CallerSeconds ? CallerHasLeft : null);
        Calls.Add(new(kind, key, began, _world.Now, failure) { Activations = activations ?? [] });
    }

    private Task VisitAsync(SimulationRandom random)
    {
        var grains = random.Chance(_mix.TwoGrainShare) ? 2 : 1;
        List<double> activations = [];
        return CallAsync(CallKind.Visit, NewKey(), key => ActivateAsync(key, grains, activations), activations);
    }

    /// <summary>Activates so many grains in a row. The innermost one writes first.</summary>
    private async Task<string?> ActivateAsync(RegisterKey grain, int grains, List<double> activations)
    {
        var sent = _world.Now;
        var failure = await StoreAsync(grain, new Change.SealedRead());
        if (failure is null)
        {
            activations.Add(_world.Now);
        }

        failure ??= (_world.Now - sent > CallerSeconds ? CallerHasLeft : null)
            ?? (grains > 1 ? await ActivateAsync(NewKey(), grains - 1, activations) : null);
        for (var i = 0; i < _mix.Writes; i++)
        {
            failure ??= await StoreAsync(grain, NewPut());
        }

        return failure;
    }

    private async Task WriteAnyAsync()
    {
        var grain = _idleGrains.TryPop(out var idle) ? idle : NewKey();
        await CallAsync(CallKind.Write, grain, key => StoreAsync(key, NewPut()));
        _idleGrains.Push(grain);
    }

    private Task<string?> StoreAsync(RegisterKey key, Change change) => ExecuteAsync(
        key,
        RegisterClient.NewOperation(change) with
        {
            IsSoleWriter = true,
            KeepsPacked = true,
            OfStorage = change,
            IsActivation = change.IsRead,
        },
        _mix.Timeout is { } seconds ? TimeSpan.FromSeconds(seconds) : Deadline.PatientArgument);

    private Task<string?> AskAsync(RegisterKey key, Change change) =>
        ExecuteAsync(key, RegisterClient.NewOperation(change), TimeSpan.FromSeconds(5));

    private async Task<string?> ExecuteAsync(RegisterKey key, Operation operation, TimeSpan timeout) =>
        await _client.ExecuteAsync(key, operation, timeout) switch
        {
            Outcome.Applied => null,
            Outcome.Unavailable failure => failure.Reason,
            var other => $"{other}",
        };

    private RegisterKey NewKey() => new($"{_prefix}grain/{_numbers++}");

    private Change.Put NewPut() => new(Encoding.ASCII.GetBytes($"state {_numbers++}"));
}
