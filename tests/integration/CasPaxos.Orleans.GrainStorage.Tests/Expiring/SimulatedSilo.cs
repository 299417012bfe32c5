using System.Text.Json;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Storage.Expiring;
using CasPaxos.Simulation;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Serialization;
using Orleans.Serialization.Serializers;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests.Expiring;

internal enum SiloKind
{
    Usual,

    /// <summary>It has no setting of expiry.</summary>
    Stranger,
    Moving,
}

internal sealed class Cart
{
    public long Number { get; set; }
}

/// <summary>A silo with the shipped storage and expiry. Its grains write, hold and read baskets.</summary>
internal sealed class SimulatedSilo : IExpirySilo
{
    public const int BasketsEach = 3;
    public const string State = "cart";

    private static readonly ServiceProvider Services =
        new ServiceCollection().AddLogging().AddSerializer().BuildServiceProvider();

    private static readonly ExemptStates Classes = ExemptStates.Of([("basket", typeof(Cart)), ("kept", typeof(Cart))]);

    private readonly ExpiryRun _run;
    private readonly SimulationRandom _random;
    private readonly Dictionary<GrainId, GrainState<Cart>> _active = [];
    private readonly List<GrainId> _held = [];
    private readonly SiloKind _kind;
    private readonly CasPaxosGrainStorage _storage;

    public SimulatedSilo(ExpiryRun run, ExpiryProcess process, string address, SiloKind kind)
    {
        (_run, _random, Process, Self, _kind) = (run, run.Random, process, address, kind);
        AgeRule[] rules = [new(null, null, process.Age), new("basket", State, process.Age)];
        _storage = NewStorage("Default", kind == SiloKind.Stranger ? [] : rules);
        HealthySince = run.Events.Now;
    }

    public ExpiryProcess Process { get; }

    public string Self { get; }

    /// <summary>The true time since which it can renew what it holds.</summary>
    public long HealthySince { get; set; }

    public static GrainId Basket(int number) => GrainId.Create("basket", $"{number}");

    public static RegisterKey KeyOf(GrainId grain) => GrainStateKey.Of("grains", "shop", grain, State).Register;

    public IReadOnlySet<string> ListLive() => _run.Silos.Select(static silo => silo.Self).Append(Self).ToHashSet();

    public IReadOnlySet<GrainId> ListActive() => _active.Keys.ToHashSet();

    public bool HasType(string type) => true;

    public bool IsCold(Registers.IRegisterClient registers) => _run.IsCold;

    /// <summary>The silos with the lowest names sweep one team each, so restarts hand the teams over.</summary>
    public SweepShare? FindShare(Registers.IRegisterClient registers)
    {
        SweptTeam[] teams = [new(Number: 0, Partitions: 1), new(Number: 1, Partitions: 1)];
        var live = ListLive().Order(StringComparer.Ordinal).ToList();
        return _run.SweepsByTeam ? new(teams, [.. teams.Where(team => live[team.Number % live.Count] == Self)]) : null;
    }

    public void Start(int place)
    {
        if (_kind != SiloKind.Stranger)
        {
            var expiry = _storage.Expiry!;
            new ExpiryWatch(expiry.Keeper, expiry.Sweep, Process.Time, NullLogger.Instance) { States = expiry }
                .AddJobs(
                    new JobRunner(Process.Time, Process.Threads, NullLogger.Instance).Add,
                    JobPlace.Caretaker(() => _run.SweepsByTeam || ExpiryHosting.IsSweeper(this, caretaker: null)))
                .ForEach(static job => job.Start());
        }

        foreach (var number in Enumerable.Range(place * BasketsEach, BasketsEach))
        {
            Start(() => ShopAsync(Basket(number)));
        }

        Start(BrowseAsync);
    }

    /// <summary>Writes states that must stay: a record of Orleans, and one of another storage.</summary>
    public void StartOthers() => Start(async () =>
    {
        var other = NewStorage("Other", [new(null, null, TimeSpan.FromDays(1))]);
        await InsistAsync(other, GrainId.Create("kept", "of-another-storage"), new Cart());
        await InsistAsync(_storage, GrainId.Create("kept", "of-orleans"), new GrainState<Cart>(new()));

        // Its grain changes to a storage without expiry.
        var moved = GrainId.Create("moved", "away");
        await InsistAsync(_storage, moved, new Cart());
        await PauseAsync(1);
        await TryAsync(NewStorage("Plain", []).ReadStateAsync, moved, new());
    });

    /// <summary>Writes a basket that nobody else uses, and keeps its grain active until it is released.</summary>
    /// <param name="name">"far" for a basket on team 1.</param>
    public Task HoldAsync(string name) => Process.Threads.Start(() =>
    {
        var (basket, state) = (NewBasket(name), new GrainState<Cart>(new()));
        _active[basket] = state;
        _held.Add(basket);
        return RetryAsync(_storage.WriteStateAsync, basket, state);
    });

    /// <summary>Writes a basket with a far longer age, and reads it shortly before that would renew it.</summary>
    public Task UseWithLongAgeAsync() => Process.Threads.Start(async () =>
    {
        var (storage, basket) = (NewStorage("Default", [new(null, null, 8 * ExpiryRun.ShortAge)]), NewBasket("long"));
        await RetryAsync(storage.WriteStateAsync, basket, new(new()));
        await Task.Delay(0.7 * ExpiryRun.ShortAge, Process.Time);
        await RetryAsync(storage.ReadStateAsync, basket, new());
    });

    /// <summary>Activates so many grains on team 1 that their renewals need five rounds.</summary>
    public void HoldCrowd()
    {
        var expiry = _storage.Expiry!;
        foreach (var basket in Enumerable.Range(0, 260).Select(number => NewBasket($"far{number}x")))
        {
            _active[basket] = new();
            _held.Add(basket);
            expiry.Held.Add(basket, new(State, expiry.FindRule(basket.Type, State)!, Stamp: 0), keepsStamp: false);
        }
    }

    public void Release()
    {
        _held.ForEach(basket => _active.Remove(basket));
        _held.Clear();
    }

    /// <summary>
    /// Loses the answer to a write. Then another activation overwrites the state, or a read gets no answer. The
    /// repetition must still report neither a conflict nor that nothing was changed.
    /// </summary>
    public Task RepeatWriteAsync() => Process.Threads.Start(async () =>
    {
        var (basket, state, other) = (NewBasket("lost"), new GrainState<Cart>(new()), new GrainState<Cart>(new()));
        var key = KeyOf(basket);
        Process.LosesAnswer = (one, _) => one == key;
        await TryAsync(_storage.WriteStateAsync, basket, state);
        Process.LosesAnswer = null;
        if (!_run.Store.Inner.Registers.ContainsKey(key))
        {
            return;
        }

        if (_random.Chance(0.5))
        {
            await RetryAsync(_storage.ReadStateAsync, basket, other);
            other.State!.Number++;
            await RetryAsync(_storage.WriteStateAsync, basket, other);
        }
        else
        {
            Process.LosesAnswer = (one, change) => one == key && change.IsRead;
        }

        for (var isInDoubt = true; isInDoubt; Process.LosesAnswer = null)
        {
            var write = _storage.WriteStateAsync(State, basket, state);
            await write.ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            isInDoubt = write.Exception?.InnerException is GrainStateOutcomeUnknownException;
            if (write.Exception?.InnerException is { } failure && !isInDoubt)
            {
                _run.Judge.Fail($"the write of {key} was applied, but its repetition says: {failure.Message}");
            }
        }
    });

    /// <summary>Holding a state is a use. A renewal may need some tries, so it has a quarter of the age.</summary>
    public void ReportHolds()
    {
        var allowed = Process.Age.Ticks / 4;
        foreach (var state in _active.Values.Where(
            _ => _kind != SiloKind.Stranger && _run.Events.Now - HealthySince > allowed))
        {
            _run.Judge.Hold(state.ETag, _run.Judge.Now - allowed);
        }
    }

    private GrainId NewBasket(string name) => GrainId.Create("basket", $"{name}{_run.Events.Executed}");

    private void Start(Func<Task> work) => _run.Watch(Process.Threads.Start(work));

    /// <summary>The activations of one basket, one after the other. Nobody else writes it.</summary>
    private async Task ShopAsync(GrainId basket)
    {
        await PauseAsync(1);
        for (; !_run.IsOver; await PauseAsync(_random.Pick([0.2, 1.6, 1.6, 2.5])))
        {
            var (state, began) = (_active[basket] = new(), _run.Events.Now);
            try
            {
                for (var isUsable = await TryAsync(_storage.ReadStateAsync, basket, state);
                    isUsable && !_run.IsOver && _random.Chance(0.6);)
                {
                    await (_random.Chance(0.3) ? PauseAsync(2) : WriteAsync(basket, state));
                }
            }
            catch (InconsistentStateException) when (_run.Store.ReplacedAt.GetValueOrDefault(KeyOf(basket)) >= began)
            {
                // Its silo could not renew the state in time, or an import has replaced it.
            }
            finally
            {
                _active.Remove(basket);
            }
        }
    }

    private async Task WriteAsync(GrainId basket, GrainState<Cart> state)
    {
        state.State!.Number = _run.Events.Executed;
        while (!await TryAsync(_storage.WriteStateAsync, basket, state) && !_run.IsOver)
        {
            await PauseAsync(_random.Pick([0.02, 1]));
        }
    }

    /// <summary>Reads the baskets of all silos, and the older ones, as a stateless worker may.</summary>
    private async Task BrowseAsync()
    {
        await PauseAsync(0.3);
        for (; !_run.IsOver; await PauseAsync(0.5))
        {
            await TryAsync(_storage.ReadStateAsync, Basket(_random.Between(-2, _run.Silos.Count * BasketsEach)), new());
        }
    }

    private async Task RetryAsync(
        Func<string, GrainId, IGrainState<Cart>, Task> call, GrainId grain, GrainState<Cart> state)
    {
        while (!await TryAsync(call, grain, state))
        {
            await PauseAsync(0.01);
        }
    }

    private async Task<bool> TryAsync(
        Func<string, GrainId, IGrainState<Cart>, Task> call, GrainId grain, GrainState<Cart> state)
    {
        var began = _run.Judge.Now;
        try
        {
            await call(State, grain, state);
            _run.Judge.Use(state.ETag, began);
            return true;
        }
        catch (OrleansException failure)
            when (failure is GrainStateUnavailableException or GrainStateOutcomeUnknownException)
        {
            return false;
        }
    }

    private async Task InsistAsync<T>(CasPaxosGrainStorage storage, GrainId grain, T value)
    {
        for (var state = new GrainState<T>(value); !state.RecordExists; await PauseAsync(0.01))
        {
            await storage.WriteStateAsync(State, grain, state).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    private Task PauseAsync(double agesMax) =>
        Task.Delay(TimeSpan.FromMilliseconds(1) + (Process.Age * agesMax * _random.NextDouble()), Process.Time);

    private CasPaxosGrainStorage NewStorage(string name, AgeRule[] rules)
    {
        var options = new CasPaxosGrainStorageOptions
        {
            GrainStorageSerializer = new Json(),
            Timeout = TimeSpan.FromSeconds(1),
        };
        var settings = new ExpirySettings("shop", name, "grains", IsMoving: _kind == SiloKind.Moving, rules);
        var keeper = new ExpiryKeeper(settings, Process.UpdateAsync, Process, this, Process.Time);
        return new(
            name,
            "shop",
            options,
            Process,
            new StateCodec(options, Process, Services),
            Services.GetRequiredService<IActivatorProvider>(),
            NullLogger<CasPaxosGrainStorage>.Instance)
        {
            Expiry = new(keeper, Process, new(Process, static () => null), Classes)
            {
                TeamOf = ExpiryProcess.TeamOf,
            },
            Background = new(Process.Threads),
        };
    }

    private sealed class Json : IGrainStorageSerializer
    {
        public BinaryData Serialize<T>(T? input) => new(JsonSerializer.SerializeToUtf8Bytes(input));

        public T? Deserialize<T>(BinaryData input) => JsonSerializer.Deserialize<T>(input.ToMemory().Span);
    }
}
