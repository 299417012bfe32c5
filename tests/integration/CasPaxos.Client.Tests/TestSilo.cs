using System.Globalization;
using CasPaxos.Orleans;
using CasPaxos.Testing;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Client.Tests;

/// <summary>A real silo in this process, on its own loopback ports, with the databases of a cluster.</summary>
internal sealed class TestSilo : IAsyncDisposable
{
    private readonly IHost _host;

    private TestSilo(IHost host, int gatewayPort)
    {
        _host = host;
        Gateway = string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{gatewayPort}");
    }

    /// <summary>The value for <c>--gateway</c>.</summary>
    public string Gateway { get; }

    /// <summary>Starts a silo for slot 0.</summary>
    public static async Task<TestSilo> StartAsync(
        IEnumerable<string> connectionStrings, Action<ISiloBuilder>? configure = null)
    {
        var (siloPort, gatewayPort) = (FreePorts.Next(), FreePorts.Next());
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Logging.ClearProviders();
        builder.UseOrleans(silo =>
        {
            silo.UseLocalhostClustering(siloPort, gatewayPort);
            silo.AddCasPaxos(options =>
            {
                options.Slot = 0;
                options.Timeout = TimeSpan.FromMinutes(1); // For a busy machine.
                foreach (var connectionString in connectionStrings)
                {
                    options.Slots.Add(new CasPaxosSlotOptions { ConnectionString = connectionString });
                }
            });
            configure?.Invoke(silo);
        });
        var host = builder.Build();
        await host.StartAsync();
        return new TestSilo(host, gatewayPort);
    }

    /// <summary>Runs a command through the silo.</summary>
    public Task<CliResult> RunAsync(params string[] arguments) =>
        Cli.RunAsync([.. arguments[..1], "--gateway", Gateway, .. arguments[1..]]);

    public async ValueTask DisposeAsync()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        await _host.StopAsync(limit.Token);
        _host.Dispose();
    }
}
