using System.Text;
using CasPaxos.Changes;
using CasPaxos.Registers;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// A silo that creates, changes and deletes many registers in quick succession. So the jobs have several pages,
/// tombstones and lone promises to handle, and meet writes in flight.
/// </summary>
internal sealed class ShortLives(Cluster cluster) : IClusterActor
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly SimulationRandom _random = cluster.Random;
    private readonly double _pauseMax = cluster.Random.Pick(0.03, 0.1, 0.5);
    private int _values;

    public RegisterKey[] Keys { get; } =
        [.. Enumerable.Range(0, cluster.Random.Pick(4, 12, 30)).Select(static i => new RegisterKey($"short/{i:00}"))];

    public override string ToString() => $"{Keys.Length} short lives, with pauses up to {_pauseMax} s";

    public Task RunAsync() => cluster.KeepRunningAsync("silo", silo => Task.WhenAll(CallAsync(silo), CallAsync(silo)));

    public Task JudgeAsync() => cluster.StartProcess("silo", silo => Task.WhenAll(Keys.Select(
        key => silo.Client.ExecuteAsync(key, RegisterClient.NewOperation(new Change.Read()), Patience))));

    private async Task CallAsync(ClusterProcess silo)
    {
        while (!cluster.IsCalm)
        {
            var value = Encoding.ASCII.GetBytes($"s{_values++};");
            var change = _random.Pick<Change>(
                new Change.Put(value), new Change.Put(value), new Change.Create(value), new Change.Delete(null));
            await silo.Client.ExecuteAsync(
                _random.Pick<RegisterKey>(Keys),
                RegisterClient.NewOperation(change),
                TimeSpan.FromSeconds(1),
                retries: _random.Pick(0, 3));
            await cluster.World.SleepAsync(_pauseMax * _random.NextDouble());
        }
    }
}
