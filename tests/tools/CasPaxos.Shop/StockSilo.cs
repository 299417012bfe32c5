using System.Net;
using CasPaxos.Testing;
using Microsoft.Extensions.Hosting;

namespace CasPaxos.Shop;

/// <summary>The shop with only Orleans' own providers.</summary>
public static class StockSilo
{
    public static async Task UseAsync(string database, string service, Func<IServiceProvider, Task> use)
    {
        var port = FreePorts.Next();
        using var host = new HostBuilder().UseOrleans(silo => silo
            .UseLocalhostClustering(port, 0, new IPEndPoint(IPAddress.Loopback, port), service)
            .AddAdoNetGrainStorageAsDefault(one => (one.Invariant, one.ConnectionString) = ("Npgsql", database))
            .UseAdoNetReminderService(one => (one.Invariant, one.ConnectionString) = ("Npgsql", database))).Build();
        await host.StartAsync();
        try
        {
            await use(host.Services);
        }
        finally
        {
            await host.StopAsync();
        }
    }
}
