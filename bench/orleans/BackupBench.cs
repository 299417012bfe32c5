using System.CommandLine;
using System.Diagnostics;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Cuts;
using CasPaxos.Testing;
using CasPaxos.Testing.Load;

namespace CasPaxos.Bench;

/// <summary>Measures what users notice of a backup that shows one moment: its pause, and its scan.</summary>
internal static class BackupBench
{
    private const int Cuts = 20;

    private static readonly TimeSpan Window = TimeSpan.FromSeconds(10);

    public static Command CreateCommand()
    {
        var registers = new Option<int>("--registers") { DefaultValueFactory = static _ => 1_000_000 };
        var store = new Option<string>("--store") { DefaultValueFactory = static _ => "embedded" };
        store.AcceptOnlyFromAmong("embedded", "postgres");
        var command = new Command(
            "backup",
            $"Measures the latency of users on three silos: alone, during {Cuts} cuts that are not read, and during " +
            "a backup at the default rate. The longest latency is an upper limit for the pause.")
        {
            registers, store,
        };
        command.SetAction(parsed => RunAsync(
            Math.Max(Operations.Keys, parsed.GetValue(registers)), parsed.GetValue(store) == "postgres"));
        return command;
    }

    private static async Task<int> RunAsync(int registers, bool isInPostgres)
    {
        await using var postgres = isInPostgres ? await PostgresTestCluster.StartAsync() : null;
        await using var silos = await (postgres is null
            ? SiloProcessCluster.StartNodesAsync()
            : SiloProcessCluster.StartAsync(postgres));
        using var nodes = postgres is null ? await TestNodes.OpenAsync(silos.Nodes) : null;
        var configuration = nodes?.Configuration ?? postgres!.Cluster.Configuration;
        var acceptors = (IReadOnlyList<IAcceptor>?)nodes?.Acceptors ?? postgres!.Cluster.Acceptors;
        await using var clients = await SiloClients.OfEachAsync(silos, 0);
        var users = new SteadyUsers(clients.Registers[0], registers);
        await users.FillAsync(configuration, acceptors);
        await users.UseAsync(Task.Delay(2 * Window), rate: 4 * SteadyUsers.Rate); // Compiles the code.

        Console.WriteLine($"{"",-8} {"seconds",8} {"operations",10} {"median ms",10} {"p99 ms",8} {"longest ms",11}");
        var before = await MeasureAsync("before", () => Task.Delay(Window));
        var cuts = await MeasureAsync("cuts", () => TakeCutsAsync(new RegisterClient(configuration, acceptors)));
        var slots = postgres?.ConnectionStrings ?? [.. silos.Nodes.Select(static node => node.OriginalString)];
        var backup = await MeasureAsync("backup", () => BackUpAsync(slots));
        var after = await MeasureAsync("after", () => Task.Delay(Window));
        Console.WriteLine(
            $"{registers:N0} registers. Longest pause: at most {cuts.Longest:N0} ms. The p99 during the backup is " +
            $"{2 * backup.P99 / (before.P99 + after.P99):N2} times that without it. Failed: {users.Failed}.");
        return users.Failed == 0 ? 0 : 1;

        async Task<(double P99, double Longest)> MeasureAsync(string when, Func<Task> meanwhile)
        {
            var clock = Stopwatch.StartNew();
            var latencies = await users.UseAsync(meanwhile());
            Array.Sort(latencies);
            var (p99, longest) = (LoadMeter.Percentile(latencies, 0.99), LoadMeter.Percentile(latencies, 1));
            Console.WriteLine(
                $"{when,-8} {clock.Elapsed.TotalSeconds,8:N0} {latencies.Length,10:N0} " +
                $"{LoadMeter.Percentile(latencies, 0.5),10:N1} {p99,8:N1} {longest,11:N1}");
            return (p99, longest);
        }
    }

    private static async Task TakeCutsAsync(RegisterClient client)
    {
        for (var i = 0; i < Cuts; i++)
        {
            await Task.Delay(Window / Cuts);
            await using var cut = await Cut.TakeAsync(client, CancellationToken.None);
        }
    }

    /// <summary>Runs the command, and discards its file.</summary>
    private static async Task BackUpAsync(IEnumerable<string> slots, params string[] options)
    {
        using var folder = new TemporaryFolder("caspaxos-backup-");
        await CommandLine.RunAsync(
            slots, ["backup", folder.PathOf("backup.jsonl"), "--one-moment", "--timeout", "60", .. options]);
    }
}
