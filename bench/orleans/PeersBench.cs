using CasPaxos.Testing;

namespace CasPaxos.Bench;

/// <summary>
/// Compares the register service with Orleans' own ADO.NET storage on one PostgreSQL server, and with etcd. Each system
/// has its own processes, and writes durably. Writes are also compared with their two parts: messages without storage,
/// and storage without Orleans.
/// </summary>
internal static class PeersBench
{
    private static readonly (string Name, Func<ISubject, Random, Task> Run)[] Loads =
    [
        ("write", Turns.WriteAsync),
        ("read-modify-write", (subject, random) =>
            subject.ChangeAsync(random.Next(Operations.Keys), Operations.Value(random))),
        ("linearizable read", Turns.ReadAsync),
        ("write to one key", (subject, random) => subject.WriteAsync(0, Operations.Value(random))),
    ];

    public static async Task RunAsync(
        bool inPostgres, int[] concurrencies, int[] rates, TimeSpan duration, Report report)
    {
        await using var server = await PostgresServer.StartAsync();
        await using var registers = await RegisterSubject.StartAsync(inPostgres);
        await using var grains = await GrainSubject.StartAsync(
            "ADO.NET storage",
            StorageKind.Stock,
            [await GrainSilo.CreateTablesAsync(server.ConnectionString())],
            silos: 3,
            server);
        await using var etcd = await EtcdCluster.TryStartAsync();
        await using var stores = await RegisterSubject.StartWithoutOrleansAsync(inPostgres);
        ISubject[] systems = etcd is null ? [registers, grains] : [registers, grains, new EtcdSubject(etcd, node: 0)];
        ISubject[] all = [.. systems, new MessageSubject(grains), stores];
        await Turns.WarmUpAsync(all, [.. Loads.Select(load => load.Run)]);
        await (etcd?.MoveLeaderAsync(0) ?? Task.CompletedTask); // The busy machine may have caused an election.

        void Add(string op, int? concurrency, Dictionary<ISubject, Measurement> measured) => report.Add(
            op,
            concurrency,
            registers.Name,
            measured[registers],
            [.. all[1..].Where(measured.ContainsKey).Select(peer => (peer.Name, measured[peer]))]);

        // The highest load comes first, because it warms up the rest of the code fastest.
        foreach (var concurrency in concurrencies.OrderDescending())
        {
            foreach (var (name, run) in Loads.Reverse())
            {
                var subjects = name == Loads[0].Name ? all : systems;
                Add(name, concurrency, await Turns.MeasureAsync(subjects, concurrency, duration, run));
            }
        }

        foreach (var rate in rates)
        {
            Add($"write, {rate} a second", concurrency: null, await Turns.MeasureWritesAsync(systems, rate, duration));
        }
    }
}
