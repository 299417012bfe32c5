using System.CommandLine;

namespace CasPaxos.Bench;

/// <summary>Measures for how long an application notices the end of a silo.</summary>
internal static class FailoverBench
{
    private static readonly Option<FailoverSystem[]> Systems = new("--systems")
    {
        Description = "Registers is Nodes with the directory in registers. Tuned is AdoNet with probes of 1 s.",
        DefaultValueFactory = _ => [FailoverSystem.Nodes, FailoverSystem.AdoNet, FailoverSystem.Tuned],
        AllowMultipleArgumentsPerToken = true,
    };

    private static readonly Option<FailoverEvent[]> Events = new("--events")
    {
        Description = "SIGKILL, also in a commit, SIGSTOP or SIGTERM of one silo, or a restart of each in turn.",
        DefaultValueFactory = _ => Enum.GetValues<FailoverEvent>(),
        AllowMultipleArgumentsPerToken = true,
    };

    private static readonly Option<int> Runs = new("--runs")
    {
        Description = "Runs of each event on each system.",
        DefaultValueFactory = _ => 1,
    };

    private static readonly Option<string[]> Settings = new("--set")
    {
        Description = "A setting of the silos, such as CasPaxos:Cluster:PauseLimit=9s or Transactions=false.",
    };

    private static readonly Option<DirectoryInfo?> Logs = new("--logs")
    {
        Description = "Keep the logs in this folder. They have each call, with its exception.",
    };

    public static Command CreateCommand(Option<FileInfo?> json)
    {
        var command = new Command("failover", "Measures for how long calls fail or wait when one of three silos ends.")
        {
            Systems, Events, Runs, Settings, Logs, json,
        };
        command.SetAction(async parsed =>
        {
            Console.WriteLine("Seconds until 95 % and until all of the failed or slow (over 1 s) calls have ended.");
            var isSound = true;
            foreach (var (what, system, number) in
                from what in parsed.GetValue(Events)!
                from system in parsed.GetValue(Systems)!
                from number in Enumerable.Range(1, parsed.GetValue(Runs))
                select (what, system, number))
            {
                var result = await RunAsync(parsed, what, system, number);
                Print($"{what}, {system}", result);
                new JsonLines(parsed.GetValue(json)).Add(new { Event = $"{what}", System = $"{system}", result });
                isSound &= result is { Lost: 0, Repeated: 0, DeadLetters: 0 };
            }

            return isSound ? 0 : 1;
        });
        return command;
    }

    private static async Task<FailoverResult> RunAsync(
        ParseResult parsed, FailoverEvent what, FailoverSystem system, int number)
    {
        await using var run = new FailoverRun(system, ["Transactions=true", .. parsed.GetValue(Settings) ?? []]);
        try
        {
            return await run.MeasureAsync(what);
        }
        finally
        {
            if (parsed.GetValue(Logs) is { } folder)
            {
                folder.Create();
                await Task.WhenAll(run.Logs.Select((log, process) => File.WriteAllTextAsync(
                    Path.Combine(folder.FullName, $"{what}-{system}-{number}-{process}.log"), log)));
            }
        }
    }

    private static void Print(string title, FailoverResult result)
    {
        Console.WriteLine(
            $"\n{title}: the silo was gone after {result.Evicted:F1} s; {result.Lost} lost, {result.Repeated} run " +
            $"twice, {result.DeadLetters} dead letters");
        Console.WriteLine($"  {"",-13}{"95 %",7}{"all",7}{"failed",8}{"of",7}");
        foreach (var one in result.Disturbances)
        {
            Console.WriteLine($"  {one.Kind,-13}{one.Most,7:F1}{one.Last,7:F1}{one.Failed,8}{one.Calls,7}");
        }
    }
}
