using CasPaxos.Acceptors;

namespace CasPaxos.Simulation.Clusters;

/// <summary>The disk of one store flips bits of values, and loses rows. No other store may lose data then.</summary>
internal sealed class Decay(Cluster cluster, ChosenRecords chosen) : IClusterActor
{
    private readonly SimulationRandom _random = cluster.Random;
    private readonly ModelServer _server = cluster.Random.Pick<ModelServer>([.. cluster.Servers]);

    public override string ToString() => $"the disk of {_server.Name} decays";

    public async Task RunAsync()
    {
        for (; !cluster.IsCalm; await cluster.World.SleepAsync(3 * _random.NextDouble()))
        {
            var keys = chosen.Keys.Where(key => _server.Disk.Rows.GetValueOrDefault(key)?.Value.Length > 0).ToArray();
            if (keys.Length > 0)
            {
                Damage(_random.Pick<RegisterKey>(keys));
            }
        }
    }

    private void Damage(RegisterKey key)
    {
        var row = _server.Disk.Rows[key];
        var bytes = row.Value.ToArray();
        bytes[_random.Next(bytes.Length)] ^= (byte)(1 << _random.Next(8));
        row = _random.Chance(0.2) ? AcceptorRow.Lost : row with { Value = bytes };
        _server.Disk = _server.Disk with { Rows = _server.Disk.Rows.SetItem(key, row) };
        chosen.Damaged.Add(key);
        cluster.World.Note("fault", $"The row of {key} at {_server.Name} is damaged.", key);
    }
}
