using CasPaxos.Acceptors;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// The disk of one store flips bits of values and ballots, and loses rows. No other store may lose data then.
/// </summary>
internal sealed class Decay(Cluster cluster, StoreEngines engines, ChosenRecords chosen) : IClusterActor
{
    private readonly SimulationRandom _random = cluster.Random;
    private readonly ModelServer _server = cluster.Random.Pick<ModelServer>([.. cluster.Servers]);

    public override string ToString() => $"the disk of {_server.Name} decays";

    public async Task RunAsync()
    {
        var (members, slot) = (cluster.Newest, cluster.Servers.IndexOf(_server));
        if (!members.TeamOf(slot).IsReadQuorum(members.All.Except(SlotSet.Of([slot]))))
        {
            return;
        }

        // A follower leaves out a row that it has found lost. So only a later loss meets an install.
        engines.Of(_server).Offered += key =>
        {
            if (!cluster.IsCalm && chosen.Keys.Contains(key) && HasValue(key) && _random.Chance(0.2))
            {
                Damage(key, AcceptorRow.Lost);
            }
        };
        for (; !cluster.IsCalm; await cluster.World.SleepAsync(3 * _random.NextDouble()))
        {
            var keys = chosen.Keys.Append(ConfigurationRecord.Key).Where(HasValue).ToArray();
            if (keys.Length > 0 && _random.Pick<RegisterKey>(keys) is var key)
            {
                Damage(key, DrawDamaged(_server.Disk.Rows[key]));
            }
        }
    }

    private bool HasValue(RegisterKey key) => _server.Disk.Rows.GetValueOrDefault(key)?.Value.Length > 0;

    private AcceptorRow DrawDamaged(AcceptorRow row)
    {
        var (bytes, bit) = (row.Value.ToArray(), 1 << _random.Next(8));
        bytes[_random.Next(bytes.Length)] ^= (byte)bit;
        return _random.NextDouble() switch
        {
            < 0.2 => AcceptorRow.Lost,

            // Upwards only. The promise that came with the accept prevents a lower ballot from being accepted again.
            < 0.4 => row with { Accepted = row.Accepted with { Counter = row.Accepted.Counter + bit } },
            _ => row with { Value = bytes },
        };
    }

    private void Damage(RegisterKey key, AcceptorRow row)
    {
        _server.Disk = _server.Disk with { Rows = _server.Disk.Rows.SetItem(key, row) };
        chosen.Damaged.Add(key);
        cluster.HasDamage = true;
        cluster.World.Note("fault", $"The row of {key} at {_server.Name} is damaged.", key);
    }
}
