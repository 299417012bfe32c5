using System.CommandLine;

namespace CasPaxos.Bench;

/// <summary>The command line of <see cref="GrainsBench"/>.</summary>
internal static class GrainsCommand
{
    public static Command Create(Option<FileInfo?> json)
    {
        string[] names =
        [
            GrainsBench.Burst, GrainsBench.Size, .. Workload.All(stored: 1).Select(workload => workload.Name),
            LargeNeighbour.Name,
        ];
        var workloads = Several("--workloads", "The workloads.", names).AcceptOnlyFromAmong(names);
        var systems = Several(
            "--systems",
            "The first is compared with the others.",
            Enum.GetValues<GrainSystem>().TakeWhile(system => system <= GrainSystem.None).ToArray());
        var runs = NumberOption.Create("--runs", "Measure each workload so often, and show the median.", standard: 1);
        var seconds = NumberOption.Create("--seconds", "Measured time of each workload on each system.", standard: 5);
        var stored = NumberOption.Create(
            "--stored", "Grains that are stored before the workloads. They take turns to wake.", 5000, least: 1000);
        var burst = NumberOption.Create("--burst", "New grains in the burst.", standard: 10_000);
        var logs = new Option<DirectoryInfo?>("--logs") { Description = "Copy the logs of the silos to this folder." };
        var command = new Command(
            "grains",
            "Runs the same grains on three silos with default settings: on nodes, on ADO.NET storage with one or " +
            "three PostgreSQL servers, on one Redis server that syncs every write, and without a storage. " +
            "Further systems are ADO.NET storage on MariaDB, and three replicas in MariaDB or PostgreSQL.")
        {
            workloads, systems, seconds, runs, stored, burst, logs, json,
        };
        command.SetAction(parsed => !FullCompilation.IsOn
            ? FullCompilation.RunAgainAsync()
            : new GrainsBench(new JsonLines(parsed.GetValue(json)))
            {
                Workloads = parsed.GetValue(workloads)!,
                Seconds = parsed.GetValue(seconds),
                Runs = parsed.GetValue(runs),
                Stored = parsed.GetValue(stored),
                BurstGrains = parsed.GetValue(burst),
                Logs = parsed.GetValue(logs),
            }.RunAsync([.. parsed.GetValue(systems)!.Distinct()]));
        return command;
    }

    public static Option<T[]> Several<T>(string name, string description, T[] all) =>
        new(name) { Description = description, DefaultValueFactory = _ => all, AllowMultipleArgumentsPerToken = true };
}
