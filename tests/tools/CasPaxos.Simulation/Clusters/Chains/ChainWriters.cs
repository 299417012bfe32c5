using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Cuts;
using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// One or two processes that run the shipped <see cref="ChainKeeper"/> without knowing of each other. They pause, are
/// killed, and their clocks jump, while files are lost and damaged. Each step moves the time of day on by a minute, so
/// that files expire.
/// </summary>
internal sealed class ChainWriters : IClusterActor
{
    /// <summary>The first seed of their workload.</summary>
    public const long FirstSeed = 700_000_000;

    private const double StepSeconds = 0.4;
    private const int StepsMax = 200;

    private readonly SortedDictionary<string, byte[]> _files = new(StringComparer.Ordinal);
    private readonly Cluster _cluster;
    private readonly SimulationRandom _random;
    private readonly ChainSettings _settings;
    private readonly ChainJudge _judge;
    private readonly int _count;
    private readonly double _faultRate;
    private readonly double _damageRate;
    private ChainState _record = new(); // What one writer hands over to the next.
    private int _minutes;

    public ChainWriters(Cluster cluster, ChosenRecords chosen)
    {
        _cluster = cluster;
        _random = cluster.Random;
        _count = _random.Between(1, 2);
        _faultRate = _random.Pick(0, 0.002, 0.01);
        _damageRate = _random.Pick(0, 0, 0.03, 0.15);
        var kept = TimeSpan.FromMinutes(_random.Pick(4, 4, 12));
        _settings = new(TimeSpan.FromSeconds(StepSeconds), TimeSpan.FromMinutes(1), kept, Rate: 5000, () => null);
        _judge = new(cluster.World, chosen, _files, kept);
    }

    public static void Play(ClientWorld world)
    {
        var (cluster, actors) = JobWorkloads.DrawChains(world);
        world.Note("note", $"Chains: {cluster.Servers.Count} servers; {string.Join<IClusterActor>("; ", actors)}");
        world.Play(() => cluster.RunAsync(actors));
        world.CheckHistory();
    }

    public override string ToString() => $"{_count} writers keep {_settings.Kept.TotalMinutes} minutes";

    public Task RunAsync()
    {
        for (var mishaps = _random.Between(0, 2); mishaps > 0; mishaps--)
        {
            _cluster.World.After(Cluster.FaultSeconds * Math.Sqrt(_random.NextDouble()), SpoilFile);
        }

        return Task.WhenAll(Enumerable.Range(0, _count).Select(
            _ => _cluster.KeepRunningAsync("writer", process => WriteAsync(process, () => _cluster.IsCalm))));
    }

    /// <summary>Restores what the faults have left, and again after one writer has renewed all files.</summary>
    public Task JudgeAsync() => _cluster.StartProcess("writer", async process =>
    {
        using var store = new ChainStore(new ModelPlace(_cluster, _files, _judge));
        await _judge.JudgeRestoresAsync(store);

        // Beyond the kept time and the overhang, a merge, its reading and the deletions take a step each.
        var count = (int)(1.25 * _settings.Kept.TotalMinutes) + 6;
        var (last, minutesMax) = (_judge.Newest + count + _random.Next(4), _minutes + StepsMax);
        await WriteAsync(process, () => _judge.Newest >= last || _minutes > minutesMax);
        if (_judge.Newest < last)
        {
            _cluster.World.Violate("after the faults have ended, the continuous backup does not go on");
        }

        _judge.JudgeRetention(count);
        await _judge.JudgeRestoresAsync(store);
    });

    private static bool IsExpected(Exception? failure) => failure
        is null or CutException or RegisterException or AcceptorUnavailableException or IOException
        or InvalidDataException;

    private void SpoilFile()
    {
        if (_files.Count == 0)
        {
            return;
        }

        var name = _random.Pick<string>([.. _files.Keys]);
        if (_damageRate > 0)
        {
            _judge.Damage(name, isNew: false);
        }
        else
        {
            _cluster.World.Note("fault", $"{name} is lost.");
            _files.Remove(name);
        }
    }

    private async Task WriteAsync(ClusterProcess process, Func<bool> isOver)
    {
        var world = _cluster.World;
        var place = new ModelPlace(_cluster, _files, _judge) { FaultRate = _faultRate, DamageRate = _damageRate };
        using var store = new ChainStore(place);
        await using var keeper = new ChainKeeper(process.Registers, store, _settings, _record) { Warn = Note };
        for (var jump = 0.0; !isOver(); await world.SleepAsync(StepSeconds))
        {
            switch (_cluster.IsCalm ? -1 : _random.Next(40))
            {
                case 0:
                    world.After(StepSeconds * Math.Pow(_random.NextDouble(), 2), () => _cluster.Kill(process));
                    break;
                case 1:
                    world.After(0.1 * _random.NextDouble(), () => process.Process.Pause(4 * _random.NextDouble()));
                    break;
                case 2:
                    jump = TimeSpan.FromDays(_random.Pick(-365, -1, 0, 1, 365)).TotalSeconds;
                    break;
            }

            process.Process.Skew = (60 * ++_minutes) + jump;
            place.StepBegan = world.Stamp();
            place.BaseBegan = keeper.Base is { IsCompleted: false } ? place.BaseBegan : place.StepBegan;
            try
            {
                Note(await keeper.StepAsync(static () => null, default) ?? "A step has ended.", null);
                _record = keeper.State;
            }
            catch (Exception failure) when (IsExpected(failure))
            {
                Note(failure.Message, failure);
            }
        }

        void Note(string text, Exception? failure)
        {
            world.Note("note", $"{process.Name}: {text}");
            if (!IsExpected(failure))
            {
                world.Violate($"{process.Name} has got {failure}");
            }
        }
    }
}
