using System.CommandLine;
using CasPaxos.Orleans.Chaos.Application;
using CasPaxos.Orleans.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Runs rounds on one cluster. It begins a new cluster for an upgrade, and after a problem.</summary>
/// <param name="ClockHours">How far a clock jumps.</param>
/// <param name="Cold">So many further states are stored, on modelled network disks.</param>
internal sealed record EventCampaign(
    ReplicaKind Store, string[] Workloads, int Teams, int Seed, int Patience, int ClockHours, int Cold)
{
    public static Command CreateCommand()
    {
        var command = new CampaignCommand(
            "events",
            "Runs an application that numbers everything, through pairs of events that overlap. Nothing acknowledged " +
            "may be lost or reordered, each journaled state must be the sum of its events, and it must recover.");
        var pairs = command.Option<string[]>("--pairs", $"Runs pairs such as kill+undo, or events: {Round.Names}.");
        var count = command.Number("--count", "So many pairs of the seed; 10 if nothing else is chosen.", 0, 1, 120);
        var faults = command.Number("--faults", "So many single faults, a replacement and a restore.", 0, 1, 10_000);
        var control = command.Option<bool>("--control", "Hides a restore from the judge, who must report losses.");

        // By default, Orleans looks for reminders and for shards of jobs every five minutes.
        var patience = command.Number(
            "--patience", "The most seconds without progress.", Defaults.AreKept ? 400 : 120, 1, 86_400);
        var hours = command.Number("--clock-hours", "How far the clock jumps, ahead or back.", 3, 1, 100_000);
        var cold = command.Number("--cold", "Stores so many states first, on modelled disks.", 0, 0, 50_000_000);
        var teams = command.Number("--teams", "With 2, six nodes hand partitions over meanwhile.", 1, 1, 2);
        var workloads = command.Option("--workloads", "What the application does.", Workload.Names);
        var seed = command.Seed();
        var store = command.Store(ReplicaKind.Embedded, ReplicaKind.AdoNet);
        return command.Runs(async () =>
        {
            var unknown = string.Join(' ', workloads().Except(Workload.Names));
            Expect.That(unknown is "", $"--workloads has '{unknown}'. Choose of: {string.Join(' ', Workload.Names)}.");
            Expect.That(teams() == 1 || store() == ReplicaKind.Embedded, "Databases run one shard. Leave out --teams.");
            List<Round> rounds = [.. faults() > 0 ? Round.Faults(faults(), seed()) : [], .. pairs().Select(Parse)];
            rounds.AddRange(Round.Pairs(seed()).Take(count() == 0 && rounds is [] && !control() ? 10 : count()));
            var campaign = new EventCampaign(
                store(), [.. workloads().Distinct()], teams(), seed(), patience(), hours(), cold());
            var isJudgeSound = !control() || await campaign.RunClusterAsync([new(Incident.Restore)], null);
            return await campaign.RunAsync(rounds) && isJudgeSound;
        });
    }

    private static Round Parse(string text) => Round.Parse(text) ?? throw new InvalidOperationException(
        $"--pairs has '{text}'. Name one event, or two different ones as in kill+undo, of: {Round.Names}.");

    private static void Skip(List<Round> rounds, Incident incident, string? reason)
    {
        foreach (var round in rounds.FindAll(round => reason is not null && round.Has(incident)))
        {
            Console.WriteLine($"SKIPPED  {round}: {reason}");
            rounds.Remove(round);
        }
    }

    private async Task<string?> FindWhyNoDisksAsync() => Cold > 0 ? "A modelled disk is never full."
        : Store != ReplicaKind.Embedded ? "It fills only the disks of nodes."
        : await NodeDisk.SkipReasonAsync();

    private async Task<bool> RunAsync(List<Round> rounds)
    {
        Skip(rounds, Incident.Clock, FakeClock.SkipReason);
        Skip(rounds, Incident.FullDisk, await FindWhyNoDisksAsync());
        var failed = new List<Round>();
        for (var next = 0; next < rounds.Count;)
        {
            List<Round> planned =
                [rounds[next], .. rounds.Skip(next + 1).TakeWhile(static round => !round.Has(Incident.Upgrade))];
            var begun = 1;
            if (!await RunClusterAsync(planned, number => begun = number))
            {
                failed.Add(planned[begun - 1]);
                Report.Line($"This repeats it, with CAMPAIGN_DEFAULTS as before: events --seed {Seed} --pairs " +
                    $"{string.Join(' ', planned.Take(begun))} --patience {Patience} --clock-hours {ClockHours} " +
                    $"--teams {Teams} --cold {Cold} --store {$"{Store}".ToLowerInvariant()} " +
                    $"--workloads {string.Join(' ', Workloads)}");
            }

            next += begun;
        }

        Report.Line($"{failed.Count} of {rounds.Count} rounds have failed. {string.Join(' ', failed)}");
        return failed is [];
    }

    /// <summary>Runs until the first problem.</summary>
    /// <param name="begins">Gets the number of each round. Null for the control, which must lose data.</param>
    private async Task<bool> RunClusterAsync(List<Round> rounds, Action<int>? begins)
    {
        var silos = Teams * ApplicationCluster.TeamSize;
        await using var network = await SiloNetwork.TryCreateAsync(silos + 1); // One is for a second cluster.
        var hasDisks = Has(Incident.FullDisk, Incident.Outage) && await FindWhyNoDisksAsync() is null;
        var options = new SiloProcessClusterOptions
        {
            Silos = silos,
            Replicas = silos,
            Store = Store,
            Network = network,
            Disks = Cold > 0 ? DiskKind.Modelled : hasDisks ? DiskKind.Small : DiskKind.Ordinary,
            Program = rounds[0].Has(Incident.Upgrade) ? await ApplicationCluster.BuildReleasedAsync() : null,
            Settings = new Dictionary<string, string> { ["Silo:IsCrowded"] = $"{Teams > 1}" },
        };
        var cluster = new ApplicationCluster(
            options, Cold > 0 ? [.. Workloads, Features.Archive] : Workloads, isHurried: true)
        {
            Patience = TimeSpan.FromSeconds(Patience),

            // A silo may have to wait for the end of another event, and to start twice.
            StartTimeout = 2 * (TimeSpan.FromSeconds(Patience) + Timeouts.Outage),
        };
        return await cluster.RunAsync(async () =>
        {
            var (run, report) = (new EventRun(cluster, Workloads, Cold), new Report());
            try
            {
                await run.StartAsync(Has(Incident.Clock) ? ClockHours : 0);
                for (var round = 0; round < rounds.Count && report.IsClean; round++)
                {
                    begins?.Invoke(round + 1);
                    var problems = await run.RunAsync(rounds[round], Seed, isControl: begins is null);
                    report.Add(begins is null ? FindMissedLosses(problems) : problems);
                }
            }
            catch (Exception failure)
                when (failure is InvalidOperationException or TimeoutException or OperationCanceledException)
            {
                report.Add(failure.Message);
            }

            return report.IsClean;
        });

        bool Has(params Incident[] some) => rounds.Exists(round => round.Has(some));
    }

    private IEnumerable<string> FindMissedLosses(List<string> problems)
    {
        problems.ForEach(static problem => Report.Line($"  As it must: {problem}"));
        return from name in Workloads
               where !problems.Exists(one => one.StartsWith($"{name}: {Ledger.Lost}", StringComparison.Ordinal))
               select $"The judge has missed the loss in {name}.";
    }
}
