using System.CommandLine;
using System.Diagnostics;
using CasPaxos.Orleans.Testing;

namespace CasPaxos.Bench;

/// <summary>Measures the tools of an operator on many registers, and how much the users notice of them.</summary>
internal static class MaintenanceBench
{
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(10);

    public static Command CreateCommand()
    {
        var registers = new Option<int>("--registers") { DefaultValueFactory = _ => 1_000_000 };
        var command = new Command(
            "maintenance",
            "Runs verify, backup, salvage and restore on three silos, and measures the latency of users meanwhile.")
        {
            registers,
        };
        command.SetAction(parsed => RunAsync(parsed.GetValue(registers)));
        return command;
    }

    private static async Task<int> RunAsync(int registers)
    {
        await using var silos = await SiloProcessCluster.StartNodesAsync();
        await using var clients = await SiloClients.OfEachAsync(silos, 0);
        var users = new SteadyUsers(clients.Registers[0], registers);
        await users.FillAsync(silos);
        await users.UseAsync(Task.Delay(3 * Window), rate: 4 * SteadyUsers.Rate); // Compiles the code.
        var file = Path.Combine(silos.DataDirectoryOf(0), "..", "backup");
        SteadyUsers.PrintHeader();
        SteadyUsers.Print("before", 0, await users.UseAsync(Task.Delay(Window)));
        foreach (var job in new[] { "verify --repair", $"backup {file}" })
        {
            var clock = Stopwatch.StartNew();
            var latencies = await users.UseAsync(silos.RunCommandAsync(job));
            SteadyUsers.Print(job.Split(' ')[0], registers / clock.Elapsed.TotalSeconds, latencies);
        }

        foreach (var (job, rate) in new[] { ("verify", 500), ("verify", 10_000), ($"backup {file}2", 10_000) })
        {
            await using var running = silos.StartCommand($"{job} --rate {rate}");
            await users.UseAsync(Task.Delay(Window)); // The command starts, and compiles its code.
            SteadyUsers.Print($"{job.Split(' ')[0]} --rate", rate, await users.UseAsync(Task.Delay(Window)));
        }

        SteadyUsers.Print("after", 0, await users.UseAsync(Task.Delay(Window)));
        await Task.WhenAll(silos.Silos.Select(silo => silo.KillAsync()));
        await using var target = await SiloProcessCluster.StartNodesAsync();
        foreach (var job in new[] { $"salvage {file}3 --from {silos.DataDirectoryOf(0)}", $"restore {file}" })
        {
            var clock = Stopwatch.StartNew();
            await target.RunCommandAsync(job);
            Console.WriteLine($"{job.Split(' ')[0],-14} {registers / clock.Elapsed.TotalSeconds,11:N0}");
        }

        Console.WriteLine($"The backup has {new FileInfo(file).Length:N0} bytes. Failed: {users.Failed}.");
        return users.Failed == 0 ? 0 : 1;
    }
}
