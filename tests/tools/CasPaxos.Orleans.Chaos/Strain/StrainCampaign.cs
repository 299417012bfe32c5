using System.CommandLine;
using System.Text.Json;
using System.Xml.Linq;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos.Strain;

/// <summary>Runs events on our providers and on the control, and judges them.</summary>
/// <param name="folder">It keeps the programs and the results.</param>
/// <param name="ours">Our providers.</param>
/// <param name="seed">Chooses the victims and the times.</param>
internal sealed class StrainCampaign(string folder, Backing ours, int seed)
{
    private enum Side
    {
        Ours,
        Control,
    }

    /// <summary>How often each event runs on each system, with the same seed.</summary>
    public int Runs { get; init; } = 1;

    public static Command CreateCommand()
    {
        var command = new CampaignCommand(
            "strain",
            "Runs one application with default settings on our packed packages and on Orleans' ADO.NET providers, " +
            "under the same events. Ours may lose no acknowledged write, and may not be clearly worse.");
        var events = command.Option("--events", "Each gets a new cluster.", Enum.GetValues<StrainEvent>());
        var only = command.Option<Side?>("--only", "Runs one system. The other one's results come from --keep.");
        var keep = command.Option<DirectoryInfo?>("--keep", "Keeps the application and the results for later runs.");
        var runs = command.Number("--runs", "The table has the medians of so many runs.", 1, 1, 100);
        var seed = command.Seed();
        var store = command.Store(ReplicaKind.Embedded, ReplicaKind.AdoNet);
        return command.Runs(async () =>
        {
            using var scratch = new TemporaryFolder("caspaxos-strain-");
            var ours = store() == ReplicaKind.AdoNet ? Backing.AdoNet : Backing.Nodes;
            Backing[] both = [ours, Backing.Control];
            return await new StrainCampaign(keep()?.FullName ?? scratch.PathOf(), ours, seed()) { Runs = runs() }
                .RunAsync([.. events().Distinct()], only() is { } side ? [both[(int)side]] : both);
        });
    }

    /// <returns>True if the judge has found no problem.</returns>
    private async Task<bool> RunAsync(StrainEvent[] events, Backing[] systems)
    {
        foreach (var what in events)
        {
            if (await FindSkipReasonAsync(what) is { } reason)
            {
                Console.WriteLine($"SKIPPED  {what}: {reason}");
                continue;
            }

            for (var run = 0; run < Runs; run++)
            {
                foreach (var system in systems)
                {
                    await RunAsync(what, system, run);
                }
            }
        }

        Console.WriteLine($"\nSeed {seed}. Each cell has the figure of {ours}, and then that of the control.");
        Console.WriteLine(
            "| event | lost writes | failed calls | answered calls | seconds to recover | its own seconds | ratio |");
        Console.WriteLine("| --- | --- | --- | --- | --- | --- | --- |");
        List<string> problems = [];
        foreach (var what in events)
        {
            var (own, control) = (Read(what, ours), Read(what, Backing.Control));
            PrintRow(what, [own, control]);
            problems.AddRange(own
                .SelectMany((result, run) => Judge.FindProblems(result, control.ElementAtOrDefault(run)))
                .Select(problem => $"{what}: {problem}"));
        }

        problems.ForEach(static problem => Console.WriteLine($"FAILED  {problem}."));
        Console.WriteLine($"{problems.Count} problems. The silos' logs are in artifacts/strain.");
        return problems is [];
    }

    /// <summary>Prints the medians of the runs, but the sum of the lost writes.</summary>
    private static void PrintRow(StrainEvent what, List<Result>[] both)
    {
        var seconds = Array.ConvertAll(both, runs => Median(runs, static one => one.Seconds));
        string[] cells =
        [
            Cell(runs => $"{runs.Sum(static one => one.Lost):N0}"),
            Cell(runs => $"{Median(runs, static one => one.Failed):N0}"),
            Cell(runs => $"{Median(runs, static one => one.Answered):N0}"),
            Cell(runs => Median(runs, static one => one.Recovery ?? double.PositiveInfinity) is var time
                && double.IsFinite(time) ? $"{time:F0}" : "never"),
            Cell(runs => $"{Median(runs, static one => one.Seconds):F0}"),
            seconds is [> 0, > 0] ? $"{seconds[0] / seconds[1]:F2}" : "–",
        ];
        Console.WriteLine($"| {what} | {string.Join(" | ", cells)} |");

        string Cell(Func<List<Result>, string> show) =>
            string.Join("; ", both.Select(runs => runs is [] ? "–" : show(runs)));
    }

    private static double Median(List<Result> runs, Func<Result, double> figure) =>
        runs.Select(figure).Order().ElementAtOrDefault(runs.Count / 2);

    private async Task<string?> FindSkipReasonAsync(StrainEvent what) => Events.MachinesOf(what) switch
    {
        { HasFirewalls: true } => await SiloNetwork.SkipReasonAsync(),
        { HasModelledDisks: true } when ours == Backing.AdoNet => "The model of a disk does not cover MariaDB.",
        { HasProxies: true } when ours == Backing.Nodes => "Nodes have no database servers. Use --store adonet.",
        _ => null,
    };

    private async Task RunAsync(StrainEvent what, Backing system, int run)
    {
        // The control runs the same program, but none of its code from our packages.
        var (program, machines) = (await BuildAsync(), Events.MachinesOf(what));
        Report.Line($"{what} on {system}");
        await using var network = machines.HasFirewalls ? await SiloNetwork.CreateAsync(StrainSite.Worker + 1) : null;
        var site = new StrainSite(system, machines, network, program);
        await using var cluster = site.Cluster;
        await site.StartAsync();
        var result = await new Trial(site, what, seed).RunAsync();
        var logs = Directory.CreateDirectory(Checkout.PathOf("artifacts", "strain")).FullName;
        site.Silos.ForEach(silo => File.Copy(silo.Log, $"{logs}/{what}-{system}-{silo.Number}.log", overwrite: true));
        Console.WriteLine(
            $"  {result.Answered} answered, {result.Failed} failed, {result.Lost} lost. " +
            (result.Recovery is { } seconds ? $"Recovered after {seconds:F1} s." : "Not recovered."));
        await File.WriteAllTextAsync(PathOf(what, system, run), JsonSerializer.Serialize(result));
    }

    private async Task<string> BuildAsync()
    {
        var output = Path.Combine(Directory.CreateDirectory(folder).FullName, "out");
        if (!Directory.Exists(output))
        {
            var mySql = XDocument.Load(Checkout.PathOf("Directory.Packages.props")).Descendants("PackageVersion")
                .Single(static one => one.Attribute("Include")!.Value == "MySqlConnector").Attribute("Version")!;
            Environment.SetEnvironmentVariable("MySqlVersion", mySql.Value); // The build takes it as a property.
            using var feed = new LocalFeed();
            await feed.PackAsync();
            var built = await feed.BuildAsync(Checkout.PathOf("tests/tools/CasPaxos.Orleans.Chaos/Consumers/Store"));
            await Processes.RunAsync(Processes.Command("mv", built, output));
        }

        return Path.Combine(output, "Store.dll");
    }

    private List<Result> Read(StrainEvent what, Backing system) =>
    [
        .. Enumerable.Range(0, Runs).Select(run => PathOf(what, system, run)).Where(File.Exists)
            .Select(static path => JsonSerializer.Deserialize<Result>(File.ReadAllText(path))!),
    ];

    private string PathOf(StrainEvent what, Backing system, int run) =>
        Path.Combine(folder, $"{what}-{system}-{seed}-{run}.json");
}
