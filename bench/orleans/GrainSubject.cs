using System.Diagnostics;
using System.Net;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace CasPaxos.Bench;

/// <summary>
/// Grains that write their state to one kind of storage, on silos of their own. An Orleans client calls them.
/// </summary>
internal sealed class GrainSubject(string name, Process[] processes, IHost client, string[] dataFolders) : ISubject
{
    private readonly IStockGrain[] _grains =
    [
        .. Enumerable.Range(0, Operations.Keys).Select(
            key => client.Services.GetRequiredService<IClusterClient>().GetGrain<IStockGrain>(key)),
    ];

    public IStockGrain this[int key] => _grains[key];

    public string Name => name;

    public IReadOnlyDictionary<string, string[]> Processes { get; } = new Dictionary<string, string[]>
    {
        ["client"] = [$"{Environment.ProcessId}"],
        ["silos"] = [.. processes.Select(silo => $"{silo.Id}")],
        ["servers"] = dataFolders,
    };

    /// <summary>Starts the silos and activates the grains.</summary>
    /// <param name="name">The name of the storage.</param>
    /// <param name="kind">The kind of the storage.</param>
    /// <param name="databases">The connection strings of its databases.</param>
    /// <param name="silos">The number of silos.</param>
    /// <param name="servers">The servers whose CPU time counts. May be empty.</param>
    public static async Task<GrainSubject> StartAsync(
        string name,
        StorageKind kind,
        IReadOnlyList<string> databases,
        int silos = 1,
        params PostgresServer[] servers)
    {
        int[] ports = [.. Enumerable.Range(0, silos).Select(_ => FreePorts.Next())];
        int[] gateways = [.. ports.Select(_ => FreePorts.Next())];
        Process[] processes =
            [.. ports.Zip(gateways, (port, gateway) => GrainSilo.Start(kind, port, gateway, ports[0], databases))];
        try
        {
            var client = await Clients.ConnectAsync(
                "default", [.. gateways.Select(port => new IPEndPoint(IPAddress.Loopback, port))]);
            return new GrainSubject(name, processes, client, [.. servers.Select(server => server.DataFolder)]);
        }
        catch
        {
            Array.ForEach(processes, silo => silo.Kill());
            throw;
        }
    }

    public Task WriteAsync(int key, byte[] value) => _grains[key].WriteAsync(value);

    public Task ChangeAsync(int key, byte[] value) => _grains[key].ChangeAsync(value);

    public Task ReadAsync(int key) => _grains[key].ReloadAsync();

    public async ValueTask DisposeAsync()
    {
        client.Dispose();
        foreach (var silo in processes)
        {
            silo.Kill();
            await silo.WaitForExitAsync();
            silo.Dispose();
        }
    }
}
