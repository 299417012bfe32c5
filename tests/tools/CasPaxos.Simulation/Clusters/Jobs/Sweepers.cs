using CasPaxos.Acceptors;
using CasPaxos.Partitions;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Processes that run the shipped sweeps. The checker sees a register that returns, or a retry that is applied twice.
/// No tombstone may be erased before its age. After the faults, a few sweeps must leave equal stores without garbage.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="chosen">Knows the tombstones.</param>
/// <param name="isEager">True if a further process erases each tombstone at once, without the pace of a sweep.</param>
internal sealed class Sweepers(Cluster cluster, ChosenRecords chosen, bool isEager = false) : IClusterActor
{
    /// <summary>One sees a tombstone, and one erases it. A repair takes two too, and may write one.</summary>
    private const int SweepsMax = 6;

    private readonly int _count = cluster.Random.Between(1, 2);
    private readonly TimeSpan _age = TimeSpan.FromSeconds(isEager ? 0 : cluster.Random.Pick(0, 0, 1, 4));
    private readonly TimeSpan _interval = TimeSpan.FromSeconds(cluster.Random.Pick(0.3, 2));

    public override string ToString() => $"{_count} sweepers keep tombstones for {_age.TotalSeconds} s";

    public Task RunAsync()
    {
        chosen.Erased += JudgeErasure;
        return Task.WhenAll(Enumerable.Range(0, _count).Select(_ => cluster.KeepRunningAsync("sweeper", SweepAsync))
            .Append(isEager ? cluster.KeepRunningAsync("eraser", EraseAsync) : Task.CompletedTask));
    }

    /// <summary>Erasing needs every store.</summary>
    public Task JudgeAsync() => cluster.Lost.Count > 0 ? Task.CompletedTask : cluster.StartProcess(
        "sweeper",
        async process =>
        {
            for (var sweeps = 0; FindGarbage() is var (key, garbage); sweeps++)
            {
                if (sweeps == SweepsMax)
                {
                    cluster.World.Violate($"after {sweeps} sweeps without faults, {key} {garbage}", key.Text);
                }

                await process.Registers.EraseDeletedAsync("", _age);
                await cluster.World.SleepAsync(_age.TotalSeconds + 0.5);
            }
        });

    private async Task SweepAsync(ClusterProcess process)
    {
        using var stop = new CancellationTokenSource();
        var sweeps = process.Registers.EraseInBackgroundAsync(_age, _interval, OnSwept, stop.Token, OnFailed);
        while (!cluster.IsCalm)
        {
            await cluster.World.SleepAsync(1);
        }

        await Surroundings.CancelAsync(stop);
        await sweeps;

        void OnSwept(ErasureCounts counts) =>
            cluster.World.Note("note", $"{process.Name}: {counts}, {process.Registers.Sweeper.Backlog}");

        void OnFailed(Exception failure)
        {
            if (failure is not AcceptorUnavailableException)
            {
                cluster.World.Violate($"a sweep has got {failure}");
            }
        }
    }

    private async Task EraseAsync(ClusterProcess process)
    {
        for (; !cluster.IsCalm; await cluster.World.SleepAsync(0.3 * cluster.Random.NextDouble()))
        {
            var deleted = chosen.Keys.Where(
                key => chosen.FindChosen(key, cluster.World.Stamp()) is { Record.IsTombstone: true, IsErased: false });
            await Task.WhenAll(deleted.ToList().Select(
                key => process.Registers.Sweeper.EraseOneAsync(key, tombstone: null, default)));
        }
    }

    private void JudgeErasure(RegisterKey key, Vote erased)
    {
        var since = chosen.VotesOf(key).Find(vote => vote.Record.Position == erased.Record.Position)!.ProposedAt;

        // A sweep counts in whole milliseconds.
        var age = TimeSpan.FromTicks((cluster.World.Stamp() - since) / TimeSpan.NanosecondsPerTick);
        if (!erased.Record.IsTombstone || age + TimeSpan.FromMilliseconds(1) < _age)
        {
            cluster.World.Violate($"{erased.Record.View} of {key} is erased after {age.TotalSeconds} s", key.Text);
        }
    }

    private (RegisterKey Key, string Garbage)? FindGarbage()
    {
        var members = cluster.Newest;
        foreach (var key in members.All.ToList().SelectMany(slot => cluster.ServerOf(slot).Disk.Rows.Keys).Distinct())
        {
            var rows = members.For(key).All.ToList()
                .ConvertAll(slot => cluster.ServerOf(slot).Disk.Rows.GetValueOrDefault(key));
            var garbage = rows.Exists(static row => ReferenceEquals(row, AcceptorRow.Lost)) ? null
                : rows.Exists(static row => row is { Accepted.IsZero: true }) ? "has a lone promise"
                : rows.DistinctBy(static row => row?.Accepted).Count() > 1 ? "differs between the stores"
                : chosen.VotesOf(key).Find(vote => vote.Ballot == rows[0]?.Accepted) is { Record.IsTombstone: true }
                    ? "has a tombstone"
                : null;
            if (garbage is not null)
            {
                return (key, garbage);
            }
        }

        return null;
    }
}
