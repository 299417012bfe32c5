using CasPaxos.Registers;
using CasPaxos.Testing;
using Npgsql;

namespace CasPaxos.Postgres.Tests;

/// <summary>A client that reaches each server of a cluster through a proxy.</summary>
internal sealed class ProxiedCluster : IAsyncDisposable
{
    private readonly PostgresCluster _opened;

    private ProxiedCluster(PostgresCluster opened, TcpProxy[] proxies)
    {
        _opened = opened;
        Proxies = proxies;
        Client = new RegisterClient(
            opened.Configuration, opened.Acceptors, options: new() { Timeout = TimeSpan.FromMinutes(1) });
    }

    public TcpProxy[] Proxies { get; }

    public RegisterClient Client { get; }

    public static async Task<ProxiedCluster> OpenAsync(PostgresTestCluster cluster)
    {
        var ways = cluster.ConnectionStrings.Select(text => new NpgsqlConnectionStringBuilder(text)).ToList();
        TcpProxy[] proxies = [.. ways.Select(way => new TcpProxy(way.Port))];
        var opened = await PostgresCluster.OpenAsync(
            [.. ways.Zip(proxies, (way, proxy) => $"{way};Port={proxy.Port}")], PatientOptions.Acceptors);
        return new ProxiedCluster(opened, proxies);
    }

    public async ValueTask DisposeAsync()
    {
        await _opened.DisposeAsync();
        foreach (var proxy in Proxies)
        {
            await proxy.DisposeAsync();
        }
    }
}
