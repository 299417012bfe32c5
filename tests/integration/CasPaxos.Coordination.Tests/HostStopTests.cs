using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Coordination.Tests;

/// <summary>A host that stops frees its locks. Their sessions last an hour, so nothing else could.</summary>
[Collection(nameof(Silos))]
public sealed class HostStopTests(Silos silos)
{
    [Theory]
    [InlineData("stopped client")]
    [InlineData("stopped silo")]
    public async Task A_host_that_stops_frees_its_open_handles_and_ends_its_waiters(string name)
    {
        var others = silos.Get<Coordinator>(0);
        using var silo = await silos.StartRivalAsync(TimeSpan.FromHours(1));
        using var host = name is "stopped silo" ? silo : await ConnectAsync(silo);
        var locks = host.Services.GetRequiredService<IRegisterLock>();
        var handle = await locks.AcquireAsync(name);
        var waiting = locks.AcquireAsync(name);

        await host.StopAsync();
        host.Dispose();

        Assert.NotNull(await others.TryAcquireAsync(name, TimeSpan.FromSeconds(30)));
        Assert.False(handle.IsHeld);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => waiting);
        await (host == silo ? Task.CompletedTask : silo.StopAsync());
    }

    private static Task<IHost> ConnectAsync(IHost silo)
    {
        var port = silo.Services.GetRequiredService<IOptions<EndpointOptions>>().Value.GatewayPort;
        return new HostBuilder().UseOrleansClient(client => client
            .UseStaticClustering(new IPEndPoint(IPAddress.Loopback, port))
            .Configure<ClusterOptions>(options => options.ClusterId = "rival")
            .AddCasPaxos(options => options.Coordination.SessionDuration = TimeSpan.FromHours(1))).StartAsync();
    }
}
