using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Bench;

/// <summary>Registers: the service on silo processes with an Orleans client, or the library in this process.</summary>
/// <param name="name">The name in reports.</param>
/// <param name="client">Reaches the registers.</param>
/// <param name="parts">The clients, silos and stores that it has, in the order in which to stop them.</param>
internal sealed class RegisterSubject(string name, IRegisterClient client, params IAsyncDisposable?[] parts) : ISubject
{
    public string Name => name;

    /// <summary>The silos of the service.</summary>
    public SiloProcessCluster Silos => parts.OfType<SiloProcessCluster>().Single();

    public IReadOnlyDictionary<string, string[]> Processes { get; } = new Dictionary<string, string[]>
    {
        ["client"] = [$"{Environment.ProcessId}"],
        ["silos"] = [.. parts.OfType<SiloProcessCluster>().SelectMany(all => all.Silos, (_, silo) => $"{silo.Id}")],
        ["servers"] =
            [.. parts.OfType<PostgresTestCluster>().SelectMany(all => all.Servers, (_, server) => server.DataFolder)],
    };

    /// <summary>Starts silos, and three servers if the registers are in PostgreSQL.</summary>
    /// <param name="inPostgres">False for embedded stores, on the first three silos.</param>
    /// <param name="count">The number of silos.</param>
    public static async Task<RegisterSubject> StartAsync(bool inPostgres, int count = 3)
    {
        var options = new SiloProcessClusterOptions { Silos = count };
        var postgres = inPostgres ? await PostgresTestCluster.StartAsync() : null;
        var silos = await (postgres is null
            ? SiloProcessCluster.StartNodesAsync(options, slots: Math.Min(count, 3))
            : SiloProcessCluster.StartAsync(postgres, options));
        var clients = await SiloClients.OfAllAsync(silos, 1);
        return new RegisterSubject("registers", clients.Registers[0], clients, silos, postgres);
    }

    /// <summary>Starts stores that this process uses without Orleans.</summary>
    public static async Task<RegisterSubject> StartWithoutOrleansAsync(bool inPostgres, int slots = 3)
    {
        const string Name = "registers without Orleans";
        if (inPostgres)
        {
            var servers = await PostgresTestCluster.StartAsync(slots);
            return new(Name, new RegisterClient(servers.Cluster.Configuration, servers.Cluster.Acceptors), servers);
        }

        var files = await EmbeddedStores.CreateAsync(Path.GetTempPath(), slots);
        return new(Name, new RegisterClient(files.Configuration, files.Acceptors), files);
    }

    public Task WriteAsync(int key, byte[] value) =>
        Operations.AppliedAsync(client.PutAsync(Operations.Key(key), value));

    public async Task ChangeAsync(int key, byte[] value)
    {
        var register = Operations.Key(key);
        var current = (await Operations.AppliedAsync(client.GetAsync(register))).Current;
        Outcome outcome;
        while ((outcome = await client.CompareAndSwapAsync(register, current.ETag, value)) is Outcome.Refused other)
        {
            current = other.Current;
        }

        await Operations.AppliedAsync(Task.FromResult(outcome));
    }

    public Task ReadAsync(int key) => Operations.AppliedAsync(client.GetAsync(Operations.Key(key)));

    public async ValueTask DisposeAsync()
    {
        foreach (var part in parts.OfType<IAsyncDisposable>())
        {
            await part.DisposeAsync();
        }
    }
}
