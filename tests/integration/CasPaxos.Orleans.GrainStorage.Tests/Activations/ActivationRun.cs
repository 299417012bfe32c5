using CasPaxos.Orleans.GrainStorage.Tests.Versioning;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Clients;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests.Activations;

/// <summary>Each write appends an entry that no other one has.</summary>
internal sealed class Diary
{
    public string Text { get; set; } = "";
}

/// <summary>
/// Two silos activate one grain, often at the same time. The shipped storage runs on the shipped register client, over
/// modelled stores. Messages are lost, late and repeated, calls are cancelled, and silos pause and are killed.
/// </summary>
internal sealed class ActivationRun
{
    private const double FaultSeconds = 15;

    private static readonly GrainId Grain = GrainId.Create("diary", "one");

    private readonly ClientWorld _world;
    private readonly SimulationRandom _random;
    private readonly Type _storageClass;
    private readonly ModelledStore[] _stores;
    private readonly ActivationJudge _judge;
    private int _entries;

    private ActivationRun(long seed, Type storageClass)
    {
        _world = new(seed);
        _random = _world.Random;
        _storageClass = storageClass;
        _judge = new(_world);
        _stores = [.. Enumerable.Range(0, 3).Select(NewStore)];
    }

    /// <param name="storageClass">The class of the storage, or a mutant's copy of it.</param>
    public static (string? Violation, int Conflicts, int Unknown, ulong TraceHash) Run(long seed, Type storageClass)
    {
        var run = new ActivationRun(seed, storageClass);
        run._world.Play(run.RunAsync);
        return (run._world.Violation, run._judge.Conflicts, run._judge.Unknown, run._world.TraceHash);
    }

    private ModelledStore NewStore(int slot) =>
        new(_world, slot, new(_random.Pick(0.002, 0.02, 0.1), Commit: 0.002, Write: 0) { Jitter = 0.5 })
        {
            FaultRate = _random.Pick(0, 0.1, 0.3),
        };

    private async Task RunAsync()
    {
        await Task.WhenAll(KeepSiloAsync(pauseMax: 0.1), KeepSiloAsync(pauseMax: _random.Pick(0.1, 2, 10)));
        Array.ForEach(_stores, static store => store.FaultRate = 0);
        await _world.SleepAsync(5);
        var (silo, storage) = NewSilo();
        await silo.RunAsync(() => ReadAsync(storage, new(new()), CancellationToken.None));
    }

    private (ClientProcess Process, IGrainStorage Storage) NewSilo()
    {
        var client = new JudgedClient(_world, "silo", _stores, JudgedClient.OptionsFor(8L << 30, hasGrains: false));
        return (client.Process, Build.Plain.Open(client.Registers, storage: _storageClass));
    }

    private async Task KeepSiloAsync(double pauseMax)
    {
        while (_world.Now < FaultSeconds)
        {
            var (silo, storage) = NewSilo();
            _world.Start(silo, async () =>
            {
                while (true)
                {
                    await _world.SleepAsync(pauseMax * _random.NextDouble());
                    await ActivateAsync(silo, storage);
                }
            });
            _world.After(5 * _random.NextDouble(), () => silo.Pause(2 * _random.NextDouble()));
            await _world.SleepAsync(8 * _random.NextDouble());
            silo.IsDead = true;
            _judge.OnKilled(silo);
        }
    }

    /// <summary>After a failure, the grain repeats its write, writes a later state, clears it or reads it.</summary>
    private async Task ActivateAsync(ClientProcess silo, IGrainStorage storage)
    {
        var state = new GrainState<Diary>(new());
        for (long? readAt = null; _random.Chance(0.9); await _world.SleepAsync(0.1 * _random.NextDouble()))
        {
            using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(_random.Pick(0.03, 0.3, 3)), silo.Clock);
            try
            {
                if (readAt is null || _random.Chance(0.15))
                {
                    readAt = await ReadAsync(storage, state, limit.Token);
                }
                else if (_random.Chance(0.05))
                {
                    await _judge.ChangeAsync(
                        silo, state, isClear: true, () => storage.ClearStateAsync("s", Grain, state, limit.Token));
                }
                else
                {
                    state.State!.Text += _random.Chance(0.7) ? $"{_entries++};" : "";
                    await _judge.ChangeAsync(
                        silo, state, isClear: false, () => storage.WriteStateAsync("s", Grain, state, limit.Token));
                }
            }
            catch (InconsistentStateException)
            {
                _judge.JudgeConflict(state, readAt!.Value);
                return;
            }
            catch (Exception failure) when (
                failure is OperationCanceledException or GrainStateUnavailableException
                    or GrainStateOutcomeUnknownException)
            {
                // The activation goes on.
            }
        }
    }

    /// <returns>The stamp at which the read began.</returns>
    private async Task<long> ReadAsync(IGrainStorage storage, GrainState<Diary> state, CancellationToken limit)
    {
        var began = _world.Stamp();
        await storage.ReadStateAsync("s", Grain, state, limit);
        _judge.JudgeRead(state.State!.Text, began);
        return began;
    }
}
