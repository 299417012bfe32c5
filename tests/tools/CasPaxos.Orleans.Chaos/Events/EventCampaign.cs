using CasPaxos.Orleans.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Runs rounds on one cluster. It begins a new cluster for an upgrade, and after a problem.</summary>
internal sealed class EventCampaign(SiloNetwork? network, string[] workloads, int teams, int seed, int patience)
{
    public required int ClockHours { get; init; }

    public required int Cold { get; init; }

    public required bool HasDatabases { get; init; }

    /// <returns>True if no round had a problem.</returns>
    public async Task<bool> RunAsync(IReadOnlyList<Round> rounds)
    {
        var failed = new List<Round>();
        for (var next = 0; next < rounds.Count;)
        {
            List<Round> planned =
                [rounds[next], .. rounds.Skip(next + 1).TakeWhile(static round => !round.Has(Incident.Upgrade))];
            var (begun, problems, logs) = await RunClusterAsync(planned, isControl: false);
            next += begun;
            if (problems.Count > 0)
            {
                failed.Add(planned[begun - 1]);
                Report(problems, logs, $"--pairs {string.Join(' ', planned.Take(begun))}");
            }
        }

        EventRun.Report($"{rounds.Count - failed.Count} of {rounds.Count} rounds passed." +
            (failed.Count > 0 ? $" Failed: {string.Join(' ', failed)}" : ""));
        return failed.Count == 0;
    }

    /// <summary>Restores a backup without telling the judge.</summary>
    /// <returns>True if the judge has reported a loss for each workload.</returns>
    public async Task<bool> ControlAsync()
    {
        var (_, problems, logs) = await RunClusterAsync([new(Incident.Restore)], isControl: true);
        var blind = Array.FindAll(workloads, name =>
            !problems.Exists(problem => problem.StartsWith($"{name}: {Ledger.Lost}", StringComparison.Ordinal)));
        if (blind.Length > 0)
        {
            Report([.. problems, $"The judge has missed the loss in: {string.Join(", ", blind)}"], logs, "--control");
            return false;
        }

        problems.ForEach(static problem => EventRun.Report($"  As it must: {problem}"));
        EventRun.Report("The control passed: the judge has reported the loss in each workload.");
        logs.Delete(recursive: true);
        return true;
    }

    private void Report(List<string> problems, DirectoryInfo logs, string arguments)
    {
        problems.ForEach(static problem => EventRun.Report($"PROBLEM {problem}"));
        EventRun.Report($"The logs are in {logs}. This command repeats it:\n" +
            (Application.Defaults.AreKept ? $"{Application.Defaults.Variable}=1 " : "") +
            $"dotnet run -c Release --project tests/tools/CasPaxos.Orleans.Chaos -- events --seed {seed} {arguments} " +
            $"--patience {patience} --clock-hours {ClockHours}" + (teams == 1 ? "" : $" --teams {teams}") +
            (Cold == 0 ? "" : $" --cold {Cold}") + (HasDatabases ? " --store adonet" : "") +
            (workloads.SequenceEqual(Workload.Names) ? "" : $" --workloads {string.Join(' ', workloads)}"));
    }

    /// <summary>Runs until the first problem.</summary>
    private async Task<(int Begun, List<string> Problems, DirectoryInfo Logs)> RunClusterAsync(
        List<Round> rounds, bool isControl)
    {
        var (begun, problems) = (0, new List<string>());
        var run = new EventRun(network, workloads, TimeSpan.FromSeconds(patience), Cold);
        run.Cluster.ClockHours = ClockHours;
        if (HasDatabases)
        {
            run.Cluster.UseDatabases();
        }

        try
        {
            await run.StartAsync(rounds, teams);
            while (begun < rounds.Count && problems.Count == 0)
            {
                problems = await run.RunAsync(rounds[begun++], seed, isControl);
            }
        }
        catch (Exception failure)
            when (failure is InvalidOperationException or TimeoutException or OperationCanceledException)
        {
            problems.Add(failure.Message);
        }
        finally
        {
            await run.DisposeAsync();
        }

        if (problems.Count == 0 && !isControl)
        {
            run.Cluster.Folder.Delete(recursive: true);
        }

        return (Math.Max(begun, 1), problems, run.Cluster.Folder);
    }
}
