using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Operators who write backups with the shipped code. Their commands are killed, and the next one resumes the file.
/// When the faults have ended, a backup of one moment must succeed.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="chosen">Knows the states that the cluster has had.</param>
/// <param name="listings">Judges the files that show no moment.</param>
internal sealed class BackupOperators(Cluster cluster, ChosenRecords chosen, Listings listings) : IClusterActor
{
    private readonly SimulationRandom _random = cluster.Random;
    private readonly int _count = cluster.Random.Between(1, 2);
    private readonly List<byte[]> _files = [];

    /// <summary>True to restore one of the files into a new cluster at the end.</summary>
    public bool Restores { get; init; }

    public override string ToString() => $"{_count} backups at a time{(Restores ? ", and a restore" : "")}";

    public Task RunAsync() => Task.WhenAll(Enumerable.Range(0, _count).Select(_ => OperateAsync()));

    public async Task JudgeAsync()
    {
        await cluster.StartProcess("backup", async process =>
        {
            using var file = new BackupFile(BackupMode.OneMoment);
            if (await WriteAsync(process, file) is { } failure)
            {
                cluster.World.Violate($"after the faults have ended, a backup fails: {failure}");
            }
        });
        if (Restores)
        {
            await Restorer.RunAsync(cluster.World, _random.Pick<byte[]>([.. _files]));
        }
    }

    private Task OperateAsync()
    {
        BackupFile? file = null;
        return cluster.KeepRunningAsync("backup", async process =>
        {
            for (; !cluster.IsCalm; await cluster.World.SleepAsync(_random.NextDouble()))
            {
                if (_random.Chance(0.15))
                {
                    cluster.World.After(Math.Pow(_random.NextDouble(), 2), () => cluster.Kill(process));
                }

                file ??= new(_random.Chance(0.5) ? BackupMode.OneMoment : _random.Pick(Enum.GetValues<BackupMode>()));
                if (await WriteAsync(process, file) is null || _random.Chance(0.3))
                {
                    file.Dispose();
                    file = null;
                }
            }
        });
    }

    /// <returns>Why it has failed; null if it has not.</returns>
    private async Task<string?> WriteAsync(ClusterProcess process, BackupFile file)
    {
        var (registers, world) = (process.Registers, cluster.World);
        var pace = new Pace(registers.Time, _random.Pick<int?>(null, 20, 100, 1000));
        var backup = new Registers.Maintenance.Backup(registers, file.Mode, pace, text => world.Note("note", text))
        {
            MayBeResumed = true,
        };
        try
        {
            var described = await Exporter.DescribeAsync(registers, ExportKind.Backup, "", default);
            await backup.WriteAsync(file.Continue(world.Stamp()), described, file.Header, default);
        }
        catch (Exception failure) when (failure is CutException or RegisterException or AcceptorUnavailableException)
        {
            world.Note("note", $"{process.Name} fails. {failure.Message}");
            return failure.Message;
        }

        Judge(process.Name, file);
        _files.Add(file.Bytes);
        return null;
    }

    private void Judge(string writer, BackupFile file)
    {
        var (header, page) = BackupFile.Read(file.Bytes);
        cluster.World.Note("note", $"{writer} has written {page.Registers.Count} registers. {header.Note}");
        if (header.OneMoment)
        {
            new MomentJudge(cluster.World, chosen).Judge("a backup", page, file.Began);
        }
        else if (file.Mode == BackupMode.OneMoment)
        {
            cluster.World.Violate("a backup that must show one moment shows none");
        }
        else
        {
            listings.Record(writer, new ListQuery("") { WithValues = true }, page, file.Began);
        }
    }
}
