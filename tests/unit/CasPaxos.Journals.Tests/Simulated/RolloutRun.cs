using System.Text.Json;
using CasPaxos.Logs;
using CasPaxos.Logs.Formats;
using CasPaxos.Orleans.EventSourcing;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.Journals.Tests.Simulated;

/// <summary>
/// One seed. Up to three processes activate one journaled grain at once, each time with the right build or a faulty
/// one, while they pause, die and lose messages. Afterwards the right build must have the sum of all events, and trim.
/// It may lack only refunds that were trimmed before it had applied any, since these looked ignored on purpose.
/// </summary>
internal sealed class RolloutRun
{
    /// <summary>From here on, seeds begin with a trim that overtakes an activation. That is rare by chance.</summary>
    public const long FirstOvertakenSeed = 1_000_000;

    private const long Second = TimeSpan.TicksPerSecond;

    private readonly EventQueue _events = new();
    private readonly SimulationRandom _random;
    private readonly RegisterStore _store;
    private readonly HistoryJudge _history;
    private readonly Process _operator;
    private readonly Build[] _builds;
    private readonly double _trimming;

    /// <summary>The events before this index were in a lasting snapshot before the right build first wrote.</summary>
    private long? _pointsFrom;

    /// <summary>The same for its first refund.</summary>
    private long? _refundsFrom;
    private long _lasting;
    private long _first;
    private int _trims;
    private string? _violation;

    private RolloutRun(long seed)
    {
        _random = new SimulationRandom(seed);
        _store = new RegisterStore(_events, _random);
        _history = new(Activation.Read, violation => _violation ??= violation);
        _operator = new Process(_events, _store, _random);
        var all = Enum.GetValues<Build>();
        var faulty = all[_random.Next(all.Length)];
        _builds = [Build.Right, faulty, _random.Chance(0.7) ? faulty : all[_random.Next(all.Length)]];
        _trimming = _random.Pick([0, 0.5, 1, 1]);
        _store.Changed += (key, state) =>
        {
            if (key == LogKeys.Of(Activation.LogName))
            {
                _history.TakeRoot(state);
                var root = LogRootFormat.Decode(state.Payload);
                (_trims, _first) = (_trims + (root.First > _first ? 1 : 0), root.First);
                _lasting = root.First > 0 ? root.Snapshot!.Value.Index : 0;
            }
        };
    }

    /// <summary>Runs a seed. Mutants call this by reflection, so it returns only built-in types.</summary>
    public static (string? Violation, int Events, int Trims) Run(long seed)
    {
        var run = new RolloutRun(seed);
        var violation = run._operator.Threads.Play(() => run.PlayAsync(seed), () => run._violation);
        return (violation, run._history.Entries.Count, run._trims);
    }

    private async Task<string?> PlayAsync(long seed)
    {
        var hasWrongCache = seed < FirstOvertakenSeed && _random.Chance(0.3) && await BeginOnFormerReleaseAsync();
        await (seed < FirstOvertakenSeed ? Task.CompletedTask : OvertakeAsync());
        _store.Faults = _random.Pick([0, 0.02]);
        var silos = Enumerable.Range(0, _random.Between(1, 3)).Select(_ => StartSilo()).ToList();
        for (var step = 0; step < 10; step++)
        {
            await _operator.PauseAsync(0.5);
            var place = _random.Next(silos.Count);
            if (_random.Chance(0.2))
            {
                (silos[place].Threads.IsDead, silos[place]) = (true, StartSilo());
            }
            else
            {
                silos[place].Threads.Pause(_random.NextInt64(Second / 2), stopsClock: false);
            }
        }

        silos.ForEach(static silo => silo.Threads.IsDead = true);
        _store.Faults = 0;
        await Task.Delay(TimeSpan.FromMinutes(1), _operator.Time);

        // Nothing shows whether a cache or the code is wrong, so the developer has to say it.
        return await CheckAsync(hasWrongCache ? Builds.Version + 1 : Builds.Version);
    }

    /// <summary>Release 0.4 left no marks, and saved a cache even after a transition had thrown.</summary>
    /// <returns>True for such a cache, and false for a trimmed journal.</returns>
    private async Task<bool> BeginOnFormerReleaseAsync()
    {
        var (log, hasWrongCache) = (_operator.OpenLog(Activation.LogName), _random.Chance(0.5));
        var (json, sales) = (new PlainJson(), new[] { NewSale(), NewSale(), NewSale() });
        var state = (await log.AppendAsync(
            new LogBatch(_random.NextGuid(), [.. sales.Select(new EventRecords(json).OfEvent)]), 0)).State!;
        var at = new EventPosition(sales.Length, 0, 0);
        var snapshot = hasWrongCache
            ? new SnapshotCodec<Ledger>(Builds.Binary, Builds.Version).Encode(at, new())
            : new LastingCodec<Ledger>(json, [], Builds.Version)
                .Encode(at, new() { Sum = sales.Sum(Builds.ValueOf), Points = sales.Length });
        await log.SaveSnapshotAsync(state, at.Next, snapshot, trim: !hasWrongCache);
        _pointsFrom = hasWrongCache ? null : 0;
        return hasWrongCache;
    }

    /// <summary>A faulty build has read an event, which is trimmed before that build has checked it.</summary>
    private async Task OvertakeAsync()
    {
        var (log, json) = (_operator.OpenLog(Activation.LogName), new PlainJson());
        var sale = NewSale() with { Kind = "sale", Tip = 1 };
        await log.AppendAsync(new LogBatch(_random.NextGuid(), [new EventRecords(json).OfEvent(sale)]), 0);
        var parts = Builds.Assemble<Ledger, ShortSale>(_operator, Build.LacksTip, keepEvents: 1);
        var journal = parts.Open();
        journal.View = new();
        await journal.RefreshAsync();
        await parts.Snapshots.Saving;

        var snapshot = new LastingCodec<Ledger>(json, [], Builds.Version)
            .Encode(new EventPosition(1, 0, 0), new() { Sum = Builds.ValueOf(sale), Points = 1 });
        await log.SaveSnapshotAsync((await log.GetStateAsync())!, 1, snapshot, trim: true);
        ShortSale[] later = [new(_random.NextInt64(), "sale", 1), new(_random.NextInt64(), "sale", 2)];
        await journal.TryAppendAsync(journal.NewBatch([.. later.Select(journal.Encode)]), later);
        await parts.Snapshots.Saving;
    }

    private Process StartSilo()
    {
        var silo = new Process(_events, _store, _random);
        _ = silo.Threads.Start(async () =>
        {
            while (true)
            {
                var build = _builds[_random.Next(_builds.Length)];
                await silo.PauseAsync(0.2);
                await (build switch
                {
                    Build.LacksTip => ActivateAsync<Ledger, ShortSale>(silo, build),
                    Build.LacksPoints => ActivateAsync<ShortLedger, Sale>(silo, build),
                    _ => ActivateAsync<Ledger, Sale>(silo, build),
                });
            }
        });
        return silo;
    }

    private async Task ActivateAsync<TView, TEvent>(Process silo, Build build)
        where TView : ShortLedger, new()
        where TEvent : ShortSale
    {
        var parts = Builds.Assemble<TView, TEvent>(silo, build, _random.Chance(_trimming) ? 1 : null);
        var journal = parts.Open();
        journal.View = new();
        try
        {
            await journal.RefreshAsync();
            for (var left = _random.Next(8); left > 0; left--)
            {
                await silo.PauseAsync(0.1);
                var sale = JsonSerializer.Deserialize<TEvent>(JsonSerializer.Serialize(NewSale()))!;
                if (!await journal.TryAppendAsync(journal.NewBatch([journal.Encode(sale)]), [sale]))
                {
                    await journal.RefreshAsync();
                }
                else if (build == Build.Right && journal.Confirmed.Log is { } state)
                {
                    _pointsFrom ??= state.First > 0 ? state.SnapshotIndex : 0;
                    if (sale.Kind == "refund" && _refundsFrom is null)
                    {
                        await parts.Snapshots.Marking;
                        _refundsFrom ??= _lasting;
                    }
                }
            }
        }
        catch (LogException)
        {
            // The next activation goes on.
        }
        catch (Exception failure)
        {
            _violation ??= $"{failure}";
        }
    }

    private Sale NewSale() => new(
        _random.NextInt64(), _random.Chance(0.3) ? "refund" : "sale", _random.Between(1, 1000), _random.Next(3));

    private async Task<string?> CheckAsync(int version)
    {
        var excused = _builds.Contains(Build.IgnoresRefunds) ? (int)(_refundsFrom ?? _lasting) : 0;
        var parts = Builds.Assemble<Ledger, Sale>(_operator, Build.Right, keepEvents: 1, version);
        var journal = parts.Open();
        journal.View = new();
        await journal.RefreshAsync();
        await parts.Snapshots.Saving;
        var sales = _history.Entries.Select(static text => JsonSerializer.Deserialize<Sale>(text)!).ToList();
        var refunds = sales.Take(excused).Where(static sale => sale.Kind == "refund").ToList();
        var surplus = journal.View.Sum - sales.Sum(Builds.ValueOf);
        return surplus < 0 || surplus > refunds.Sum(static sale => sale.Amount)
            ? "the right build does not have the sum of all events"
            : journal.View.Points + refunds.Count < sales.Count - _pointsFrom ? "the right build has lost points"
            : sales.Count - _first > 2 ? "the right build does not trim"
            : null;
    }
}
