using System.Net;
using CasPaxos.Testing;
using Npgsql;

namespace CasPaxos.Orleans.Transactions;

/// <summary>Silos on three PostgreSQL servers. Each silo reaches each server through a proxy of its own.</summary>
internal sealed class PostgresCampaignCluster(TemporaryFolder folder) : ICampaignCluster
{
    private readonly List<SiloUnderTest> _silos = [];
    private readonly List<TcpProxy[]> _ways = [];
    private PostgresTestCluster? _postgres;

    public IReadOnlyList<SiloUnderTest> Silos => _silos;

    public IReadOnlyList<string> Slots => _postgres!.ConnectionStrings;

    public async Task StartAsync()
    {
        _postgres = await PostgresTestCluster.StartAsync();
        for (var silo = 0; silo < RecoveryCampaign.Silos; silo++)
        {
            _ways.Add([.. _postgres.Servers.Select(server => new TcpProxy(server.Port))]);
            var databases = _postgres.ConnectionStrings.Zip(_ways[silo], Through).Index()
                .ToDictionary(slot => $"Databases:{slot.Index}", slot => slot.Item);
            _silos.Add(SiloUnderTest.Start(folder.PathOf($"silo-{silo}.log"), IPAddress.Loopback, [], databases));
        }
    }

    public Task CutAsync(int silo, Random random)
    {
        var reached = random.Next(_ways[silo].Length);
        return SetAsync(silo, slot => slot == reached ? ProxyMode.Pass : ProxyMode.Refuse);
    }

    public Task JoinAsync(int silo) => SetAsync(silo, _ => ProxyMode.Pass);

    public async ValueTask DisposeAsync()
    {
        foreach (var part in _silos.Concat<IAsyncDisposable?>(_ways.SelectMany(ways => ways)).Append(_postgres))
        {
            await (part?.DisposeAsync() ?? ValueTask.CompletedTask);
        }
    }

    private Task SetAsync(int silo, Func<int, ProxyMode> modeOf)
    {
        foreach (var (slot, way) in _ways[silo].Index())
        {
            way.Mode = modeOf(slot);
        }

        return Task.CompletedTask;
    }

    private static string Through(string database, TcpProxy way) =>
        new NpgsqlConnectionStringBuilder(database) { Host = "127.0.0.1", Port = way.Port }.ConnectionString;
}
