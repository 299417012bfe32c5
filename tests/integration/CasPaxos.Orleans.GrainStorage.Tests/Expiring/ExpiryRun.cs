using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Storage;
using CasPaxos.Roots;
using CasPaxos.Simulation;

namespace CasPaxos.Orleans.GrainStorage.Tests.Expiring;

/// <summary>
/// One seed: baskets expire on one or three silos, through incidents. No state may be deleted within its age, or while
/// expiry must rest. In the end, all baskets must be gone, and all states that no setting covers must be there.
/// </summary>
internal sealed class ExpiryRun
{
    /// <summary>From this seed on, each of two teams has a sweep of its own.</summary>
    public const int FirstByTeam = 1_000_000;

    /// <summary>From this seed on, sweeps keep candidates, and every second seed has sweeps by team.</summary>
    public const int FirstCold = 2_000_000;

    public static readonly TimeSpan ShortAge = TimeSpan.FromSeconds(10);

    private static readonly RegisterKey Large = SimulatedSilo.KeyOf(SimulatedSilo.Basket(-2));

    private readonly (double, double) _ratesOfFirst;
    private int _starts;

    private ExpiryRun(long seed)
    {
        Random = new(seed);
        IsCold = seed >= FirstCold;
        SweepsByTeam = IsCold ? seed % 2 == 0 : seed >= FirstByTeam;
        Judge = new(Events);
        Store = new(Events, Random, Judge);
        Operator = new(Events, Store, Judge, (1, 1)) { IsOperator = true };
        Silos = [.. new SimulatedSilo[Random.Chance(0.2) ? 1 : 3]];

        // A silo that is alone has only its two clocks to compare.
        _ratesOfFirst = Random.Chance(0.6) ? (1, 1) : (2.5, Silos.Count == 1 ? 1 : 2.5);
        Age = Random.Chance(0.2) ? 4 * ShortAge : ShortAge;
    }

    public bool IsCold { get; }

    public bool SweepsByTeam { get; }

    public EventQueue Events { get; } = new();

    public SimulationRandom Random { get; }

    public ExpiryJudge Judge { get; }

    public ExpiryStore Store { get; }

    public ExpiryProcess Operator { get; }

    public List<SimulatedSilo> Silos { get; }

    /// <summary>The setting of the silos that start from now on.</summary>
    public TimeSpan Age { get; set; }

    /// <summary>True when the grains must stop.</summary>
    public bool IsOver { get; private set; }

    public ExpiryRecord? Record => ExpiryProcess.Decode(Store.Inner.Registers.GetValueOrDefault(ExpiryProcess.ClockKey))
        ?.Storages[0];

    /// <returns>The violation, if any, and the numbers of deletions and of events.</returns>
    public static (string? Violation, int Deleted, long Events) Run(long seed)
    {
        var run = new ExpiryRun(seed);
        var violation = run.Operator.Threads.Play(run.PlayAsync, () => run.Judge.Violation);
        return (violation, run.Judge.Deleted, run.Events.Executed);
    }

    public void Watch(Task task) => task.ContinueWith(
        failed => Judge.Fail($"{failed.Exception!.InnerException}"),
        CancellationToken.None,
        TaskContinuationOptions.OnlyOnFaulted,
        Operator.Threads);

    /// <summary>Kills a silo, if there is one, and starts another in its place.</summary>
    public void Restart(int place, SiloKind kind = SiloKind.Usual)
    {
        Silos[place]?.Process.Threads.IsDead = true;
        var process = new ExpiryProcess(Events, Store, Judge, place == 0 ? _ratesOfFirst : (1, 1)) { Age = Age };
        Silos[place] = new(this, process, $"silo-{Random.Next(100)}-{_starts++}", kind);
        Silos[place].Start(place);
    }

    public void RestartAll(SiloKind kind = SiloKind.Usual) =>
        Enumerable.Range(0, Silos.Count).ToList().ForEach(place => Restart(place, kind));

    /// <summary>Lets time pass, and tells the judge meanwhile what the grains hold.</summary>
    public async Task WaitAsync(double ages, Func<bool>? until = null)
    {
        for (var end = Events.Now + (Age * ages).Ticks; Events.Now < end && until?.Invoke() != true;)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(Random.Between(100, 500)), Operator.Time);
            Silos.ForEach(static silo => silo.ReportHolds());
        }
    }

    private async Task<string?> PlayAsync()
    {
        var older = new GrainStateRecord(Cleared: false, FullName: null, "{}"u8.ToArray()).Encode();
        Store.Seed(SimulatedSilo.KeyOf(GrainId.Create("kept", "from-before")), older, inParts: false);
        Store.Seed(SimulatedSilo.KeyOf(SimulatedSilo.Basket(-1)), older, inParts: false);
        Store.Seed(Large, older, inParts: true);
        var fenced = SimulatedSilo.KeyOf(SimulatedSilo.Basket(-3));
        Store.Seed(fenced, older, inParts: false);
        Store.Fences[fenced] = new("lock", 7);
        if (SweepsByTeam)
        {
            Store.Seed(SimulatedSilo.KeyOf(GrainId.Create("basket", "far-from-before")), older, inParts: false);
        }

        RestartAll();
        Silos[^1].StartOthers();
        await WaitAsync(0.5, () => Keys("grains/shop/moved/").Count > 0);
        Store.Inner.Faults = Random.Pick([0, 0.005, 0.02]);
        var incidents = new ExpiryIncidents(this);
        for (var count = Random.Between(2, 5); count > 0; count--)
        {
            await WaitAsync(Random.NextDouble());
            await incidents.CauseAsync();
        }

        Store.Inner.Faults = 0;
        await WaitAsync(0.4); // For late messages.
        (IsOver, var hadLarge) = (true, Store.Inner.Registers.ContainsKey(Large));
        await incidents.SetPauseAsync(ExpiryPause.None);
        await WaitAsync(6, () => Keys("grains/shop/basket/").Count == 0);
        await WaitAsync(0.1);
        CheckEnd(hadLarge);
        return Judge.Violation;
    }

    private void CheckEnd(bool hadLarge)
    {
        if (Keys("grains/shop/basket/") is [var left, ..])
        {
            Judge.Fail($"{left} has not expired");
        }

        if (Keys("grains/shop/kept/") is { Count: < 3 } kept)
        {
            Judge.Fail($"a state that no setting covers is gone. Left are {string.Join(", ", kept)}");
        }

        // After a kill or a lost message, the parts wait for a sweep of the collector.
        if (hadLarge && Keys(PartKeys.Prefix).Count > 0)
        {
            Judge.Fail("the parts of a deleted state are left");
        }
    }

    private List<RegisterKey> Keys(string prefix) =>
        [.. Store.Inner.Registers.Keys.Where(key => key.Text.StartsWith(prefix, StringComparison.Ordinal))];
}
