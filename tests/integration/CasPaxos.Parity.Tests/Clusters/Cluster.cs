using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Runtime.Placement;

namespace CasPaxos.Parity.Tests;

public enum Caller
{
    ExternalClient,
    CoHostedClient,
}

/// <summary>The running application: its silos, and an external client.</summary>
public sealed class Cluster : IAsyncDisposable
{
    /// <summary>The number of the silo that has no slot, and other grain classes, if the cluster is so large.</summary>
    public const int BackOffice = 3;

    private static readonly TimeSpan StartMax = TimeSpan.FromMinutes(4);

    private readonly IProviders _providers;
    private readonly int[] _ports;
    private IHost? _client;

    private Cluster(IProviders providers, int silos, Func<string[], ISilo> create)
    {
        _providers = providers;
        _ports = [.. Enumerable.Range(0, silos).Select(_ => FreePorts.Next())];
        Silos =
        [
            .. _ports.Select((port, silo) => create([
                .. providers.SettingsOf(silo),
                $"--SiloPort={port}", $"--GatewayPort={FreePorts.Next()}", $"--BackOffice={silo == BackOffice}",
            ])),
        ];
    }

    public IReadOnlyList<ISilo> Silos { get; }

    /// <summary>The addresses that the silos had when the client connected.</summary>
    public IReadOnlyList<SiloAddress> Addresses { get; private set; } = [];

    public IClusterClient Client => ClientOf(Caller.ExternalClient);

    public static async Task<Cluster> StartAsync(IProviders providers, int silos, bool inProcesses = false)
    {
        var cluster = new Cluster(
            providers, silos, settings => inProcesses ? new ProcessSilo(settings) : new HostedSilo(settings));
        try
        {
            await AllAsync([.. cluster.Silos.Select(silo => silo.StartAsync()), providers.InitializeAsync()]);
            await cluster.ConnectAsync(silos);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Returns a key that no other test uses.</summary>
    public static string NewKey() => $"{Guid.NewGuid():n}";

    /// <summary>Returns when a new activation of the grain has read its state.</summary>
    public static async Task ReactivateAsync(IResident grain)
    {
        var before = await grain.ActivationAsync();
        await grain.DeactivateAsync();
        await Eventually.ReachedAsync(grain.ActivationAsync, activation => activation != before);
    }

    public IServiceProvider ServicesOf(Caller caller) =>
        caller == Caller.ExternalClient ? _client!.Services : ServicesOf(0);

    public IServiceProvider ServicesOf(int silo) => ((HostedSilo)Silos[silo]).Services;

    public IClusterClient ClientOf(Caller caller) => ServicesOf(caller).GetRequiredService<IClusterClient>();

    /// <summary>Activates a grain on a certain silo.</summary>
    public async Task<T> PlaceAsync<T>(T grain, int silo)
        where T : IResident
    {
        RequestContext.Set(IPlacementDirector.PlacementHintKey, Addresses[silo]); // Ends with this method.
        Assert.Equal(Addresses[silo], await grain.WhereAsync());
        return grain;
    }

    /// <summary>Starts silos that have ended, so that all run again, and connects a new client.</summary>
    public async Task RestartAsync(IEnumerable<ISilo> ended)
    {
        await DisconnectAsync();
        await AllAsync([.. ended.Select(silo => silo.StartAsync())]);
        await ConnectAsync(Silos.Count);
    }

    /// <summary>Connects a new client, and waits until each of so many silos takes part in placement.</summary>
    public async Task ConnectAsync(int silos)
    {
        await DisconnectAsync();
        _client = Hosts.BuildClient(_providers.ClientSettings);
        await _client.StartAsync();
        var seen = new HashSet<SiloAddress>();
        await Eventually.HoldsAsync(async () =>
        {
            try
            {
                seen.UnionWith(await Task.WhenAll(
                    Enumerable.Range(0, 8).Select(_ => Client.GetGrain<IDeskGrain>(NewKey()).WhereAsync())));
            }
            catch (Exception lost) when (lost is TimeoutException or SiloUnavailableException)
            {
                // On any provider, calls can be lost shortly after a kill. Every silo must answer again, so that the
                // eviction of a living one still fails the test.
                seen.Clear();
            }

            return seen.Count == silos;
        });
        Addresses = [.. seen.OrderBy(address => Array.IndexOf(_ports, address.Endpoint.Port))];
    }

    public async ValueTask DisposeAsync()
    {
        await DisconnectAsync();
        await Task.WhenAll(Silos.Select(silo => silo.DisposeAsync().AsTask()));
        await _providers.DisposeAsync();
    }

    /// <summary>Fails with the first failure, because the other nodes would wait for the one that has failed.</summary>
    private static async Task AllAsync(Task[] starts)
    {
        using var limit = new CancellationTokenSource(StartMax);
        await foreach (var start in Task.WhenEach(starts).WithCancellation(limit.Token))
        {
            await start;
        }
    }

    private async Task DisconnectAsync()
    {
        using var client = Interlocked.Exchange(ref _client, null);
        await (client?.StopAsync() ?? Task.CompletedTask);
    }
}
