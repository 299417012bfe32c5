using System.CommandLine;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos.Deployments;

/// <summary>Deploys the changes of a page of the manual, and checks its table.</summary>
internal static class DeploymentCampaign
{
    private const string Page = "docs/reference/state-changes.md";

    public static Command CreateCommand() => new CampaignCommand(
        "deployments",
        $"Deploys three builds on the packed packages. Each change must end as {Page} says.").Runs(RunAsync);

    private static async Task<bool> RunAsync()
    {
        var trials = CodeChange.All.SelectMany(change => change.Storages.Select(one => new Trial(change, one)))
            .ToList();
        using var feed = new LocalFeed();
        await feed.PackAsync();
        var programs = new Dictionary<int, string>();
        for (var build = 1; build <= 3; build++)
        {
            Console.WriteLine($"Compiling build {build}.");
            programs[build] = await Rollouts.BuildAsync(feed, build, trials);
        }

        var cluster = new SiloProcessCluster(new());
        var site = new DeployedSite(cluster);
        var verdicts = new Verdicts(site);
        return await cluster.RunAsync(async () =>
        {
            await new Rollouts(site, trials, programs, verdicts).RunAsync();
            await verdicts.RunAsync(programs[3]);
            var report = new Report();
            report.Add([.. verdicts.Problems, .. await JudgeAsync(trials)]);
            Report.Line($"{trials.Count} grains, {trials.Sum(static one => one.Count)} writes");
            return report.IsClean;
        });
    }

    private static async Task<List<string>> JudgeAsync(List<Trial> trials)
    {
        foreach (var lost in trials.Where(trial => trial.IsLost && trial.Storage != Storage.AdoNet))
        {
            // A JSON state without a version behaves as with any provider.
            if (lost.Storage != Storage.JsonState || Find(lost.Change, Storage.AdoNet) is not { IsLost: true })
            {
                lost.Problems.Add($"its data is not whole at the end. {lost.Failure}");
            }
            else if (!lost.IsLossPredicted)
            {
                lost.Problems.Add("it has lost data, which no rehearsal has predicted");
            }
        }

        var rows = CodeChange.All.Select(change => $"| {change.Text} | " +
            $"{string.Join(" | ", Enum.GetValues<Storage>().Select(one => Find(change, one)?.Outcome ?? "–"))} |");
        rows.ToList().ForEach(Console.WriteLine);
        var table = (await File.ReadAllLinesAsync(Checkout.PathOf(Page)))
            .Select(line => line.Split('|', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
            .ToList();
        return
        [
            .. trials.SelectMany(trial => trial.Problems.Select(problem => $"{trial.GrainType}: {problem}")),
            .. from trial in trials
               let row = table.Find(cells => cells.FirstOrDefault() == trial.Change.Text)
               let documented = row?[1 + (int)trial.Storage]
               where !trial.Matches(documented)
               select $"{trial.GrainType}: it is {trial.Outcome}, but {Page} says {documented ?? "nothing"}",
        ];

        Trial? Find(CodeChange change, Storage storage) =>
            trials.Find(one => one.Change == change && one.Storage == storage);
    }
}
