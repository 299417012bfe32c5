using CasPaxos.Acceptors;
using CasPaxos.Partitions;
using CasPaxos.Records;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Compares and repairs the stores with the shipped <see cref="Verifier"/>. It may report damage only where there is
/// some. After the faults, a repair must leave the stores equal, except for lost rows and orphans.
/// </summary>
internal sealed class Verifications(Cluster cluster, ChosenRecords chosen) : IClusterActor
{
    private readonly SimulationRandom _random = cluster.Random;
    private readonly HashSet<string> _orphans = [];

    public override string ToString() => "verifications";

    public Task RunAsync() => cluster.KeepRunningAsync("verifier", async process =>
    {
        while (!cluster.IsCalm)
        {
            await cluster.World.SleepAsync(8 * _random.NextDouble());
            await VerifyAsync(process, repairs: _random.Chance(0.5));
        }
    });

    public Task JudgeAsync() => cluster.StartProcess("verifier", async process =>
    {
        _orphans.Clear();
        if (await VerifyAsync(process, repairs: true) is { } failure)
        {
            cluster.World.Violate($"after the faults have ended, a verification fails: {failure}");
        }

        await cluster.World.SleepAsync(1); // The slowest store gets its last repair.
        foreach (var key in chosen.Keys.Where(key => cluster.Lost.Count == 0 && Differs(key) && !IsOrphan(key)))
        {
            cluster.World.Violate($"after a repair without faults, the copies of {key} differ", key.Text);
        }
    });

    /// <summary>A repair reports a creation that was never chosen, and must neither spread nor delete it.</summary>
    private bool IsOrphan(RegisterKey key) => _orphans.Contains(key.Text)
        && chosen.FindChosen(key, long.MaxValue - 1) is null or { Record.IsTombstone: true };

    /// <summary>To a reader, a tombstone is the same as no row.</summary>
    private bool Differs(RegisterKey key)
    {
        var rows = cluster.Newest.For(key).All.ToList()
            .ConvertAll(slot => cluster.ServerOf(slot).Disk.Rows.GetValueOrDefault(key));
        return !rows.Exists(static row => ReferenceEquals(row, AcceptorRow.Lost)) && rows
            .Select(static row => row?.Value ?? default)
            .DistinctBy(static value => RecordCodec.IsTombstone(value.Span) ? "" : Convert.ToHexString(value.Span))
            .Count() > 1;
    }

    /// <returns>Why it has failed; null if it has not.</returns>
    private async Task<string?> VerifyAsync(ClusterProcess process, bool repairs)
    {
        var pace = new Pace(process.Registers.Time, _random.Pick<int?>(null, 50, 1000));
        try
        {
            await foreach (var findings in new Verifier(process.Registers, pace, repairs).RunAsync(new(), default))
            {
                _orphans.UnionWith(from one in findings where one.State == CopyState.Orphan select one.Key);
                foreach (var finding in findings.Where(one => !chosen.Damaged.Contains(new(one.Key))
                    && one.State is not (CopyState.Missing or CopyState.Behind or CopyState.Orphan)))
                {
                    cluster.World.Violate($"a verification reports {finding}, but nothing is damaged", finding.Key);
                }
            }

            return null;
        }
        catch (Exception failure) when (failure is AcceptorUnavailableException or RegisterException)
        {
            return failure.Message;
        }
    }
}
