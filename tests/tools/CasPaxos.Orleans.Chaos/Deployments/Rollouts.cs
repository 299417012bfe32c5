using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos.Deployments;

/// <summary>Deploys the builds in turn, silo by silo and under load. Each is rehearsed first.</summary>
internal sealed class Rollouts(
    DeployedSite cluster, IReadOnlyList<Trial> trials, IReadOnlyDictionary<int, string> programs, Verdicts verdicts)
{
    /// <summary>Enough for a build to save several snapshots, and to trim all events of the build before it.</summary>
    private const int WritesMin = 10;

    /// <summary>A journal that has not trimmed after so many further writes is held back.</summary>
    private const int WritesMax = 200;

    private const int FailuresMax = 3;

    private static readonly ParallelOptions Callers = new() { MaxDegreeOfParallelism = 8 };

    public static async Task<string> BuildAsync(LocalFeed feed, int build, IEnumerable<Trial> trials)
    {
        using var folder = new TemporaryFolder("caspaxos-application-");
        var source = Directory.CreateDirectory(folder.PathOf($"v{build}")).FullName;
        var application = Checkout.PathOf("tests/tools/CasPaxos.Orleans.Chaos/Consumers/Deployed");
        foreach (var file in Directory.GetFiles(application))
        {
            File.Copy(file, Path.Combine(source, Path.GetFileName(file)));
        }

        await File.WriteAllLinesAsync(
            Path.Combine(source, "Grains.cs"), ["namespace Application;", .. trials.Select(one => one.GrainClass)]);
        return Path.Combine(await feed.BuildAsync(source), "Application.dll");
    }

    public async Task RunAsync()
    {
        await cluster.StartAsync(programs[1]);
        await cluster.VisitAsync();
        await WriteAsync(build: 1, mustTrim: true);
        foreach (var build in new[] { 2, 1, 3 })
        {
            await Task.WhenAll(trials.Where(trial => trial.IsJournal).Select(LeaveEventAsync));
            var findings = await cluster.RehearseAsync(programs[build]);
            Console.WriteLine($"Deploying build {build}, whose rehearsal has {findings.Length} findings.");
            verdicts.TakeRehearsal(build, findings);
            foreach (var trial in trials)
            {
                trial.TakeRehearsal(findings);
            }

            var rollout = RollOutAsync(build);
            for (var turn = 0; !rollout.IsCompleted; turn++)
            {
                await Task.WhenAll(cluster.StepAsync(trials[turn % trials.Count], build), Task.Delay(50));
            }

            await rollout;
            await WriteAsync(build, mustTrim: build == 3);
        }
    }

    /// <summary>
    /// A rehearsal applies only the events after a snapshot. Among many grains some have such events, but here each
    /// class has one grain.
    /// </summary>
    private async Task LeaveEventAsync(Trial trial)
    {
        await Task.Delay(TimeSpan.FromSeconds(2)); // Snapshots are saved in the background.
        await cluster.StepAsync(trial, trial.Build, onlyReads: true);
        await Task.Delay(TimeSpan.FromSeconds(2)); // That call may have begun one.
        await cluster.StepAsync(trial, trial.Build, onlyReads: true);
        if (!trial.HasEventAfterSnapshot)
        {
            await cluster.StepAsync(trial, trial.Build);
        }
    }

    private async Task RollOutAsync(int build)
    {
        for (var place = 0; place < DeployedSite.Size; place++)
        {
            await cluster.ReplaceAsync(place, programs[build]);
        }
    }

    /// <summary>Writes to each grain while all silos run one build.</summary>
    private Task WriteAsync(int build, bool mustTrim) => Parallel.ForEachAsync(trials, Callers, async (trial, _) =>
    {
        var (first, failures) = (trial.Count, 0);
        var writes = trial.IsJournal ? WritesMin : 2;
        for (var step = 0; step < WritesMax && failures < FailuresMax && !IsDone(); step++)
        {
            await cluster.StepAsync(trial, build);
            failures = trial.Failure is null ? 0 : failures + 1;
        }

        if (failures == FailuresMax)
        {
            trial.TakeRefusal(build);
        }
        else if (!IsDone())
        {
            trial.Problems.Add($"build {build} does not trim. {string.Concat(cluster.FindLogged(trial.GrainType))}");
        }

        bool IsDone() => trial.Count >= first + writes && (!mustTrim || trial.HasTrimmed(first));
    });
}
