using System.Text;
using CasPaxos.Changes;
using CasPaxos.Registers;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Silos whose callers compete for a few registers. At the end, each silo and a new one must read and write them all,
/// so the checker sees any acknowledged write that was lost.
/// </summary>
internal sealed class Callers(Cluster cluster) : IClusterActor
{
    private readonly SimulationRandom _random = cluster.Random;
    private readonly int _silos = cluster.Random.Between(1, 3);
    private readonly List<ClusterProcess> _started = [];
    private int _values;

    /// <summary>The first ones are used most, so that some are not written for a long time.</summary>
    public RegisterKey[] Keys { get; } =
        [.. Enumerable.Range(0, cluster.Random.Between(2, 16)).Select(static i => new RegisterKey($"register/{i}"))];

    /// <summary>The longest pause of a caller, in seconds.</summary>
    public double PauseMax { get; init; } = 2;

    /// <summary>False if the faults may leave no quorum.</summary>
    public bool NeedsProgress { get; init; } = true;

    public override string ToString() => $"{_silos} silos, {Keys.Length} registers";

    public Task RunAsync() => Task.WhenAll(Enumerable.Range(0, _silos).Select(_ => cluster.KeepRunningAsync(
        "silo",
        silo =>
        {
            _started.Add(silo);
            return Task.WhenAll(Enumerable.Range(0, _random.Between(1, 3)).Select(_ => CallAsync(silo)));
        })));

    public async Task JudgeAsync()
    {
        if (!NeedsProgress)
        {
            return;
        }

        await cluster.StartProcess("silo", CheckProgressAsync);
        foreach (var silo in _started.Where(static one => one.IsOpen))
        {
            await silo.Process.RunAsync(() => CheckProgressAsync(silo));
        }
    }

    private async Task CallAsync(ClusterProcess silo)
    {
        var (seen, pause) = (new ETag[Keys.Length], PauseMax / _random.Pick(1, 4));
        while (!cluster.IsCalm)
        {
            var number = (int)(Keys.Length * Math.Pow(_random.NextDouble(), 2));
            var operation = RegisterClient.NewOperation(DrawChange(seen[number]));
            var outcome = await silo.Client.ExecuteAsync(
                Keys[number], operation, TimeSpan.FromSeconds(_random.Pick(0.5, 3)), _random.Pick(0, 3));
            if (((outcome as Outcome.Applied)?.Current ?? (outcome as Outcome.Refused)?.Current) is { } current)
            {
                seen[number] = current.ETag;
            }

            await cluster.World.SleepAsync(pause * _random.NextDouble());
        }
    }

    /// <summary>Each value is unique, so the checker can tell the writers apart.</summary>
    private byte[] NewValue() => Encoding.ASCII.GetBytes($"v{_values++};");

    private Change DrawChange(ETag seen) => _random.Next(10) switch
    {
        0 or 1 => new Change.Read(),
        2 => new Change.SealedRead(),
        3 or 4 => new Change.Put(NewValue()),
        5 => new Change.Create(NewValue()),
        6 => new Change.Delete(seen.IsAbsent || _random.Chance(0.5) ? null : seen),
        7 => new Change.Append(NewValue()),
        _ => new Change.CompareAndSwap(seen, NewValue()),
    };

    private async Task CheckProgressAsync(ClusterProcess silo)
    {
        foreach (var key in Keys)
        {
            foreach (var change in new Change[] { new Change.Read(), new Change.Put(NewValue()) })
            {
                var operation = RegisterClient.NewOperation(change);
                if (await silo.Client.ExecuteAsync(key, operation, TimeSpan.FromSeconds(5)) is not Outcome.Applied
                    and var outcome)
                {
                    cluster.World.Violate($"after the faults have ended, a call of {silo.Name} is {outcome}", key.Text);
                }
            }
        }
    }
}
