using CasPaxos.Orleans;
using CasPaxos.Orleans.EventSourcing;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.Journals.Tests.Simulated;

/// <summary>
/// One seed. A build counts the few sales that have a tip. It is replaced by one without that case, and then returns.
/// It must have counted all tips, although both builds trim.
/// </summary>
internal sealed class RareEffectRun
{
    private readonly SimulationRandom _random;
    private readonly Process _process;
    private int _tips;

    private RareEffectRun(long seed)
    {
        var events = new EventQueue();
        _random = new SimulationRandom(seed);
        _process = new Process(events, new RegisterStore(events, _random), _random);
    }

    /// <summary>Runs a seed. Mutants call this by reflection, so it returns only built-in types.</summary>
    public static (string? Violation, int Tips) Run(long seed)
    {
        var run = new RareEffectRun(seed);
        return (run._process.Threads.Play(run.PlayAsync), run._tips);
    }

    private async Task<string?> PlayAsync()
    {
        await ActivateAsync(hasCase: true);
        if (_random.Chance(0.5))
        {
            // The faulty build meets only a new journal.
            await _process.OpenLog(Activation.LogName).DeleteAsync();
            _tips = 0;
        }

        await ActivateAsync(hasCase: false);
        return await ActivateAsync(hasCase: true) == _tips ? null : "the right build has lost tips";
    }

    /// <summary>Raises sales until at least one has had a tip, and returns the count in the state.</summary>
    private async Task<int> ActivateAsync(bool hasCase)
    {
        var options = new CasPaxosLogConsistencyOptions
        {
            GrainStorageSerializer = new PlainJson(),
            SnapshotEvents = _random.Between(2, 20),
            KeepEvents = 1,
        };
        var parts = new JournalParts<Ledger, Sale>(
            _process.OpenLog(Activation.LogName),
            options,
            Builds.Binary,
            new(typeof(Builds), typeof(Ledger), typeof(Sale), options, Builds.Services)
            {
                Id = $"{hasCase}",
                Shared = new(() => _process.OpenRecord<AppliedKinds>("effects")),
            },
            (ledger, sale) => ledger.Sum += hasCase ? sale.Tip : 0,
            new AgeClock(_process.Time, static () => Task.FromResult<DateTimeOffset?[]>([])),
            Deployment.NewReports(),
            default);
        var journal = parts.Open();
        journal.View = new();
        await journal.RefreshAsync();
        for (var before = _tips; _tips == before || _random.Chance(0.5);)
        {
            var sales = Enumerable.Range(0, _random.Between(1, 30))
                .Select(_ => new Sale(0, "sale", 1, Tip: _random.Chance(0.01) ? 1 : 0)).ToList();
            var isAppended = await journal.TryAppendAsync(journal.NewBatch([.. sales.Select(journal.Encode)]), sales);
            _tips += isAppended ? sales.Sum(static sale => sale.Tip) : 0;
            await parts.Snapshots.Saving;
            await parts.Snapshots.Marking;
        }

        return journal.View.Sum;
    }
}
