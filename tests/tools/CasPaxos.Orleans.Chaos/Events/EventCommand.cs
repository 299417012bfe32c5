using System.CommandLine;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>The command line of the campaign <c>events</c>.</summary>
internal static class EventCommand
{
    private const int CountDefault = 10;
    private const string AdoNet = "adonet";

    private static readonly Option<string[]> Pairs = new("--pairs")
    {
        Description = "Runs these pairs, such as kill+undo, or single events. The first of a pair begins first. The " +
            $"events are: {Round.Names}.",
        AllowMultipleArgumentsPerToken = true,
    };

    private static readonly Option<int?> Count = new("--count")
    {
        Description = $"The number of different pairs that the seed chooses; at most 120, which is all. " +
            $"{CountDefault} unless --pairs, --faults or --control is given.",
    };

    private static readonly Option<int?> Faults = new("--faults")
    {
        Description = "Runs this number of single faults, a replacement and a restore. Each five faults have one of " +
            "each kind: kill, pause, cut, stop and kill-all.",
    };

    private static readonly Option<bool> Control = new("--control")
    {
        Description = "Restores a backup without telling the judge, who must report a loss in each workload.",
    };

    private static readonly Option<int> Patience = new("--patience")
    {
        Description = "The seconds without progress after which pending work counts as lost.",

        // By default, Orleans looks for reminders and for shards of jobs every five minutes.
        DefaultValueFactory = _ => CampaignDefaults.AreKept ? 400 : 120,
    };

    private static readonly Option<int> ClockHours = new("--clock-hours")
    {
        Description = "How far the clock jumps in the event clock, ahead or back.",
        DefaultValueFactory = _ => 3,
    };

    private static readonly Option<int> Cold = new("--cold")
    {
        Description = "Stores so many further states of 1 KiB first, and puts the nodes on modelled network disks " +
            "that cache a tenth of them. 30000 exceed a node's own cache.",
    };

    private static readonly Option<int> Teams = new Option<int>("--teams")
    {
        Description = "With 2, there are six nodes, and the events begin during a hand-over of partitions.",
        DefaultValueFactory = _ => 1,
    }.AcceptOnlyFromAmong("1", "2");

    private static readonly Option<string> Store = new Option<string>("--store")
    {
        Description = "Where the replicas are: in the nodes' files, or in servers of MariaDB, PostgreSQL and MySQL.",
        DefaultValueFactory = _ => "embedded",
    }.AcceptOnlyFromAmong("embedded", AdoNet);

    private static readonly Option<string[]> Workloads = new Option<string[]>("--workloads")
    {
        Description = "What the application does.",
        DefaultValueFactory = _ => Workload.Names,
        AllowMultipleArgumentsPerToken = true,
    }.AcceptOnlyFromAmong(Workload.Names);

    public static Command Create(Option<int> seed)
    {
        var command = new Command(
            "events",
            "Runs an application that numbers everything on three nodes, through pairs of events that overlap. The " +
            "exit status is 1 if anything acknowledged is lost or reordered, if a journaled state is not the sum of " +
            "its events, or if the application does not recover.")
        {
            Pairs, Count, Faults, Control, Patience, ClockHours, Cold, Teams, Store, Workloads, seed,
        };
        command.SetAction(async parsed =>
        {
            var problem = FindProblem(parsed);
            await Console.Error.WriteAsync(problem is null ? "" : $"{problem}\n");
            return problem is null && await RunAsync(parsed, parsed.GetValue(seed)) ? 0 : 1;
        });
        return command;
    }

    private static string? FindProblem(ParseResult parsed) =>
        parsed.GetValue(Pairs)?.FirstOrDefault(static text => Round.Parse(text) is null) is { } wrong
            ? $"--pairs has '{wrong}'. Name one event, or two different ones as in kill+undo, of: {Round.Names}."
        : parsed.GetValue(Count) is < 1 or > 120 ? $"--count is {parsed.GetValue(Count)}, but must be 1 to 120."
        : parsed.GetValue(Faults) < 0 ? $"--faults is {parsed.GetValue(Faults)}, but must be 0 or more."
        : parsed.GetValue(Cold) < 0 ? $"--cold is {parsed.GetValue(Cold)}, but must be 0 or more."
        : parsed.GetValue(ClockHours) is < 1 or > 100_000
            ? $"--clock-hours is {parsed.GetValue(ClockHours)}, but must be 1 to 100000."
        : parsed.GetValue(Patience) is < 1 or > 86_400
            ? $"--patience is {parsed.GetValue(Patience)}, but must be 1 to 86400."
        : parsed.GetValue(Store) != AdoNet ? null
        : parsed.GetValue(Teams) > 1 ? "--store adonet runs one shard. Leave out --teams."
        : ReplicaServer.SkipReason;

    private static async Task<bool> RunAsync(ParseResult parsed, int seed)
    {
        var reason = await SiloNetwork.SkipReasonAsync();
        EventRun.Report($"Seed {seed}." + (reason is null ? "" : $" Silos are paused instead of cut off. {reason}"));
        List<Round> rounds =
        [
            .. parsed.GetValue(Faults) is { } faults ? Round.Faults(faults, seed) : [],
            .. (parsed.GetValue(Pairs) ?? []).Select(static text => Round.Parse(text)!),
        ];
        var count = parsed.GetValue(Count) ?? (rounds.Count > 0 || parsed.GetValue(Control) ? 0 : CountDefault);
        rounds.AddRange(Round.Pairs(seed).Take(count));
        Skip(rounds, Incident.Clock, FakeClock.SkipReason);
        Skip(rounds, Incident.FullDisk, parsed.GetValue(Cold) > 0 ? "A modelled disk is never full." : null);
        var hasDatabases = parsed.GetValue(Store) == AdoNet;
        Skip(rounds, Incident.FullDisk, hasDatabases ? "It fills only the disks of nodes." : null);
        if (rounds.Exists(static round => round.Has(Incident.FullDisk)))
        {
            Skip(rounds, Incident.FullDisk, await NodeDisk.SkipReasonAsync());
        }

        await using var network = reason is null ? await SiloNetwork.CreateAsync(EventCluster.Places) : null;
        string[] workloads = [.. parsed.GetValue(Workloads)!.Distinct()];
        var campaign = new EventCampaign(network, workloads, parsed.GetValue(Teams), seed, parsed.GetValue(Patience))
        {
            ClockHours = parsed.GetValue(ClockHours),
            Cold = parsed.GetValue(Cold),
            HasDatabases = hasDatabases,
        };
        var isJudgeSound = !parsed.GetValue(Control) || await campaign.ControlAsync();
        return (rounds.Count == 0 || await campaign.RunAsync(rounds)) && isJudgeSound;
    }

    private static void Skip(List<Round> rounds, Incident incident, string? reason)
    {
        foreach (var round in rounds.FindAll(round => reason is not null && round.Has(incident)))
        {
            Console.WriteLine($"SKIPPED  {round}: {reason}");
            rounds.Remove(round);
        }
    }
}
