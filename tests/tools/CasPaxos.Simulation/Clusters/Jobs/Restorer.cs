using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Restores a backup into a new cluster with the shipped <see cref="Importer"/>, and repeats the command until it has
/// finished. The cluster must then have chosen exactly the values of the file, with higher versions (rule 30).
/// </summary>
internal sealed class Restorer(Cluster cluster, ChosenRecords chosen, byte[] file) : IClusterActor
{
    private const double SecondsMax = 60;

    private readonly RegisterPage _page = BackupFile.Read(file).Page;

    public static Task RunAsync(ClientWorld world, byte[] file)
    {
        var target = new Cluster(world, members: world.Random.Pick(3, 3, 5), hasNodes: world.Random.Chance(0.5));
        var chosen = new ChosenRecords(world, new StoreEngines(target));
        world.Note("note", "A restore into a new cluster begins.");
        return target.RunAsync([new ClusterFaults(target) { LosesData = false }, new Restorer(target, chosen, file)]);
    }

    public async Task RunAsync()
    {
        var end = cluster.World.Now + SecondsMax;
        await cluster.World.SleepAsync(Cluster.FaultSeconds * cluster.Random.NextDouble() / 2);
        await cluster.KeepRunningAsync("restore", async process =>
        {
            if (!cluster.IsCalm && cluster.Random.Chance(0.4))
            {
                cluster.World.After(2 * cluster.Random.NextDouble(), () => cluster.Kill(process));
            }

            while (await RestoreAsync(process.Registers) is { } failure)
            {
                if (cluster.World.Now > end)
                {
                    cluster.World.Violate($"after the faults have ended, a restore fails: {failure}");
                }

                await cluster.World.SleepAsync(1);
            }

            JudgeStores();
        });
    }

    /// <returns>Why it has failed; null if the restore has finished.</returns>
    private async Task<string?> RestoreAsync(RegisterClient registers)
    {
        var options = new ImportOptions("an operator", LeftOut: []) { IsRestore = true, AcceptLoss = true };
        using var stream = new MemoryStream(file);
        try
        {
            var survey = new ExportSurvey(stream, options.Wants, logs: null, default);
            var importer = await Importer.CheckAsync(registers, stream, survey, options, default);
            var pace = new Pace(registers.Time, cluster.Random.Pick<int?>(null, 20, 100));
            await foreach (var problems in importer.RunAsync(pace, default))
            {
                foreach (var problem in problems.Where(static one => one.Result != ImportResult.Unreadable))
                {
                    cluster.World.Violate($"a restore into an unused cluster reports {problem}");
                }
            }

            return null;
        }
        catch (Exception failure) when (failure is RegisterException or AcceptorUnavailableException)
        {
            return failure.Message;
        }
        catch (InvalidOperationException refusal) when (refusal.GetType() == typeof(InvalidOperationException))
        {
            // Only the answer to the end of an earlier run was lost.
            return refusal.Message.Contains("already restored", StringComparison.Ordinal) ? null : refusal.Message;
        }
    }

    private void JudgeStores()
    {
        var (now, wanted) = (cluster.World.Stamp(), _page.Registers.ToDictionary(static one => one.Key));
        foreach (var key in chosen.Keys.Union(wanted.Keys))
        {
            var record = chosen.FindChosen(key, now)?.Record;
            if (!wanted.TryGetValue(key, out var line) || record is not { IsTombstone: false }
                || !record.Payload.Span.SequenceEqual(line.Value.Span) || record.Version <= line.ETag.Version)
            {
                cluster.World.Violate($"a restore has ended, but {key} is at {record?.View}, and the file has {line}");
            }
        }
    }
}
