using System.Diagnostics;
using System.Globalization;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Bench;

/// <summary>Measures how much memory a silo keeps for each register that is in use.</summary>
internal static class MemoryBench
{
    private const int WarmUp = 2000;

    public static async Task RunAsync(int registers, JsonLines json)
    {
        await using var postgres = await PostgresTestCluster.StartAsync();
        await using var silos = await SiloProcessCluster.StartAsync(
            postgres, new SiloProcessClusterOptions { Silos = 1 });
        await using var clients = await SiloClients.OfAllAsync(silos, 1);
        var silo = silos.Silos[0].Id!.Value;
        await ServeAsync(clients.Registers[0], "warm-up", WarmUp);
        var before = Resident(silo);
        await ServeAsync(clients.Registers[0], "served", registers);
        await ServeAsync(clients.Registers[0], "served", registers); // A register that was only created is forgotten.
        await Task.Delay(TimeSpan.FromSeconds(5));
        var each = Math.Round((double)(Resident(silo) - before) / registers);
        Console.WriteLine($"{registers:N0} registers: {each:N0} bytes of resident memory each.");
        json.Add(new { bench = "memory", registers, bytes_each = each });
    }

    private static Task ServeAsync(IRegisterClient client, string prefix, int registers) => Parallel.ForEachAsync(
        Enumerable.Range(0, registers),
        new ParallelOptions { MaxDegreeOfParallelism = 64 },
        async (number, _) => await Operations.AppliedAsync(client.PutAsync(
            new RegisterKey(string.Create(CultureInfo.InvariantCulture, $"{prefix}/{number}")),
            Operations.Value(Random.Shared))));

    private static long Resident(int process)
    {
        using var running = Process.GetProcessById(process);
        return running.WorkingSet64;
    }
}
