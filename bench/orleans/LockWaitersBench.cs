using System.CommandLine;
using System.Diagnostics;
using System.Net;
using CasPaxos.Coordination;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Medallion.Threading.Postgres;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Bench;

/// <summary>Measures how long 1,000 waiters for one lock take, from one process and from ten.</summary>
internal static class LockWaitersBench
{
    private const string Name = "lock-waiters";
    private const string Postgres = "postgres";

    public static Command CreateCommand()
    {
        var waiters = new Option<int>("--waiters") { Description = "In all.", DefaultValueFactory = _ => 1000 };
        var worker = new Option<string[]>("--worker") { Hidden = true };
        var command = new Command(Name, "Compares many waiters for one lock with DistributedLock.Postgres.")
        {
            waiters, worker,
        };
        command.SetAction(parsed => parsed.GetValue(worker) is [var kind, .. var addresses]
            ? WorkAsync(kind, addresses, parsed.GetValue(waiters))
            : RunAsync(parsed.GetValue(waiters)));
        return command;
    }

    private static async Task RunAsync(int waiters)
    {
        await using var silos = await SiloProcessCluster.StartNodesAsync();
        await using var server = await PostgresServer.StartAsync();
        string[] ours = [SiloProcessCluster.ClusterId, .. silos.Gateways.Select(static gateway => $"{gateway}")];
        await MeasureAsync(ours, processes: 2, waiters / 2, servers: []); // The silos compile their code.
        foreach (var processes in new[] { 1, 10 })
        {
            // A waiter of the control needs a connection. All pools together stay below the limit of the server.
            string[] theirs = [Postgres, $"{server.ConnectionString()};Maximum Pool Size={80 / processes};Timeout=300"];
            var servers = silos.Silos.Select(static silo => silo.Id!.Value);
            var registers = await MeasureAsync(ours, processes, waiters / processes, servers);
            var control = await MeasureAsync(theirs, processes, waiters / processes, servers: []);
            Console.WriteLine(
                $"{waiters:N0} waiters in {processes,2} processes: registers {registers.Seconds:N2} s, " +
                $"DistributedLock.Postgres {control.Seconds:N2} s, ratio {registers.Seconds / control.Seconds:N1}");
            Console.WriteLine(
                $"  each hand-over: {(double)registers.Writes / waiters:N2} writes of the lock, CPU time " +
                $"{registers.Workers.TotalMilliseconds / waiters:N1} ms in the clients (control: " +
                $"{control.Workers.TotalMilliseconds / waiters:N1}) and " +
                $"{registers.Servers.TotalMilliseconds / waiters:N1} ms in the silos");
        }
    }

    /// <returns>The costs from the common start until the last waiter is served.</returns>
    private static async Task<(double Seconds, long Writes, TimeSpan Workers, TimeSpan Servers)> MeasureAsync(
        string[] target, int processes, int waiters, IEnumerable<int> servers)
    {
        string[] arguments =
        [
            typeof(LockWaitersBench).Assembly.Location, Name, "--waiters", $"{waiters}",
            .. target.SelectMany(static part => new[] { "--worker", part }),
        ];
        var workers = Enumerable.Range(0, processes).Select(_ => Process.Start(
            new ProcessStartInfo("dotnet", arguments) { RedirectStandardInput = true, RedirectStandardOutput = true })!)
            .ToList();
        try
        {
            await HearAsync();
            var ids = workers.ConvertAll(static worker => worker.Id);
            var (ofWorkers, ofServers, clock) = (CpuOf(ids), CpuOf(servers), Stopwatch.StartNew());
            workers.ForEach(static worker => worker.StandardInput.WriteLine());
            var tokens = (await HearAsync()).SelectMany(static line => line.Split(' ')).Select(long.Parse).ToList();
            var seconds = clock.Elapsed.TotalSeconds;
            return (seconds, tokens.Max() - tokens.Min(), CpuOf(ids) - ofWorkers, CpuOf(servers) - ofServers);
        }
        finally
        {
            workers.ForEach(static worker => worker.Kill());
            workers.ForEach(static worker => worker.Dispose());
        }

        Task<string[]> HearAsync() => Task.WhenAll(workers.Select(static async worker =>
            await worker.StandardOutput.ReadLineAsync() ?? throw new InvalidOperationException("A worker failed.")));
    }

    private static TimeSpan CpuOf(IEnumerable<int> processes) => TimeSpan.FromTicks(processes.Sum(static id =>
    {
        using var process = Process.GetProcessById(id);
        return process.TotalProcessorTime.Ticks;
    }));

    /// <param name="kind">The control, or the id of the cluster.</param>
    /// <param name="addresses">The connection string, or the gateways.</param>
    /// <param name="waiters">The waiters of this process.</param>
    private static async Task WorkAsync(string kind, string[] addresses, int waiters)
    {
        using var client = kind == Postgres
            ? null
            : await Clients.ConnectAsync(kind, Array.ConvertAll(addresses, IPEndPoint.Parse));
        var locks = client?.Services.GetRequiredService<IRegisterLock>();
        await TakeTurnAsync($"warm {Environment.ProcessId}");
        Console.WriteLine("ready");
        await Console.In.ReadLineAsync();
        var tokens = await Task.WhenAll(Enumerable.Range(0, waiters).Select(_ => TakeTurnAsync("hot")));
        Console.WriteLine($"{tokens.Min()} {tokens.Max()}"); // Tokens are versions, so they count the writes.
        await Console.In.ReadLineAsync();

        async Task<long> TakeTurnAsync(string name)
        {
            await using IAsyncDisposable handle = locks is null
                ? await new PostgresDistributedLock(new(name, allowHashing: true), addresses[0]).AcquireAsync()
                : await locks.AcquireAsync(name);
            return (handle as LockHandle)?.Token.Number ?? 0;
        }
    }
}
