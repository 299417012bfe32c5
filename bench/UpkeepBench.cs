using System.CommandLine;
using System.Diagnostics;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;
using CasPaxos.Testing.Disks;

namespace CasPaxos.Bench;

/// <summary>Prepares the stores and the modelled disks of each <see cref="UpkeepRun"/>.</summary>
internal static class UpkeepBench
{
    private const string Place = "CASPAXOS_BENCH_STORES";

    private static readonly Option<int> States = Number("--states", "States of 1 KiB.", 1_000_000);
    private static readonly Option<int> Replicas = Number("--replicas", "With 1, no quorum hides a stall.", 3);
    private static readonly Option<int> Rate = Number("--rate", "The users' calls a second.", 200);
    private static readonly Option<int> Slowness = Number("--slowness", "Makes the disks so many times slower.", 3);
    private static readonly Option<int> Seconds = Number("--seconds", "The time with the work, and without it.", 18);
    private static readonly Option<int> Runs = Number("--runs", "How often each is measured.", 3);

    private static readonly Option<Upkeep[]> Only = new("--only")
    {
        Description = "The kinds of work.",
        DefaultValueFactory = static _ => Enum.GetValues<Upkeep>(),
        AllowMultipleArgumentsPerToken = true,
    };

    private static readonly Option<string?> Keep = new("--keep")
    {
        Description = "Keeps the filled stores in this folder, and takes them from there the next time.",
    };

    public static Command CreateCommand()
    {
        var command = new Command(
            "upkeep", "Measures users' latency on cold disks during a backup, and while the files shrink. Needs gcc.")
        {
            States, Replicas, Rate, Slowness, Seconds, Runs, Only, Keep,
        };
        command.SetAction(parsed => Environment.GetEnvironmentVariable(Place)?.Split(':', 2) is [var work, var folder]
            ? MeasureAsync(parsed, Enum.Parse<Upkeep>(work), folder)
            : PrepareAsync(parsed));
        return command;
    }

    private static Option<int> Number(string name, string description, int standard)
    {
        var option = new Option<int>(name) { Description = description, DefaultValueFactory = _ => standard };
        option.Validators.Add(result =>
        {
            if (result.Tokens is [var token] && int.TryParse(token.Value, out var value) && value < 1)
            {
                result.AddError($"{name} is {value}, must be 1 or more.");
            }
        });
        return option;
    }

    private static async Task<int> PrepareAsync(ParseResult parsed)
    {
        using var scratch = new TemporaryFolder("caspaxos-bench-");
        var (states, replicas) = (parsed.GetValue(States), parsed.GetValue(Replicas));
        var filled = Path.Combine(parsed.GetValue(Keep) ?? scratch.PathOf(), $"{replicas}-of-{states}");
        if (!Directory.Exists(filled))
        {
            var unfinished = $"{filled}-{Guid.NewGuid():n}";
            await ColdCluster.FillAsync(ColdCluster.FoldersIn(unfinished, replicas), states);
            Directory.Move(unfinished, filled);
        }

        Console.WriteLine(
            "| work | median, ms: without; with | p99, ms | ratio | p99 between checkpoints | ratio | worst p99 | " +
            "longest | a second |");
        Console.WriteLine("| --- | --- | --- | --- | --- | --- | --- | --- | --- |");
        var failed = 0;
        foreach (var work in parsed.GetValue(Only)!)
        {
            using var copy = new TemporaryFolder("caspaxos-bench-");
            foreach (var file in Directory.GetFiles(filled, "*", SearchOption.AllDirectories))
            {
                var target = new FileInfo(copy.PathOf(Path.GetRelativePath(filled, file)));
                target.Directory!.Create();
                File.Copy(file, target.FullName);
                using var written = File.OpenHandle(target.FullName, access: FileAccess.Write);
                DiskSync.SyncFile(written, target.FullName); // Otherwise the machine's own disk would delay the users.
            }

            failed += await RunOnDisksAsync(work, copy.PathOf(), replicas);
        }

        return failed == 0 ? 0 : 1;
    }

    /// <summary>Only a new process can load the model. It optimises all code at once.</summary>
    private static async Task<int> RunOnDisksAsync(Upkeep work, string folder, int replicas)
    {
        var folders = ColdCluster.FoldersIn(folder, replicas);
        var disks = await Task.WhenAll(folders.Select(static _ => CloudDisk.CreateAsync()));
        try
        {
            var start = new ProcessStartInfo("dotnet", ["exec", .. Environment.GetCommandLineArgs()]);
            CloudDisk.EnvironmentFor(disks, folders).ToList().ForEach(one => start.Environment[one.Key] = one.Value);
            (start.Environment[Place], start.Environment["DOTNET_TieredCompilation"]) = ($"{work}:{folder}", "0");
            using var process = Process.Start(start)!;
            await process.WaitForExitAsync();
            return process.ExitCode;
        }
        finally
        {
            Array.ForEach(disks, static disk => disk.Dispose());
        }
    }

    private static async Task<int> MeasureAsync(ParseResult parsed, Upkeep work, string folder)
    {
        var run = new UpkeepRun(work, parsed.GetValue(States), parsed.GetValue(Slowness))
        {
            Rate = parsed.GetValue(Rate),
            Window = TimeSpan.FromSeconds(parsed.GetValue(Seconds)),
            Runs = parsed.GetValue(Runs),
        };
        return await run.RunAsync(ColdCluster.FoldersIn(folder, parsed.GetValue(Replicas))) ? 0 : 1;
    }
}
