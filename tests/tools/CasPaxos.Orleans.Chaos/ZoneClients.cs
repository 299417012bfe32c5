using System.Diagnostics;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Chaos;

/// <summary>
/// One client in each of three zones, with default settings. It calls the same grains all the time, so it leaves its
/// zone when the silos there fail. A register client would not do, because its calls end on the silo of its gateway.
/// </summary>
/// <param name="call">Calls the grain with a number.</param>
internal sealed class ZoneClients(Func<IGrainFactory, int, Task> call) : IAsyncDisposable
{
    private const int Zones = 3;
    private const int Grains = 30;

    /// <summary>Below the minute for which a silo holds back the answers to a client that has left it.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(40);

    private static readonly TimeSpan CallMax = TimeSpan.FromSeconds(3);

    private readonly List<(IHost Host, RecordingLogger Log)> _clients = [];
    private readonly CancellationTokenSource _stop = new();
    private Task _calling = Task.CompletedTask;

    public static string ZoneOf(int number) => $"zone-{number}";

    public async Task StartAsync(SiloProcessCluster cluster)
    {
        for (var zone = 0; zone < Zones; zone++)
        {
            var log = new RecordingLogger();
            _clients.Add((Build(cluster, ZoneOf(zone), log), log));
            await _clients[^1].Host.StartAsync();
        }

        _calling = Task.WhenAll(_clients.Select(async client =>
        {
            for (var grain = 0; !_stop.IsCancellationRequested; grain = (grain + 1) % Grains)
            {
                await Task.WhenAll(CallAsync(client.Host, grain), Task.Delay(200));
            }
        }));
    }

    /// <summary>After a fault, each client must return to its zone, and then get the answers of all grains.</summary>
    public async Task<IEnumerable<string>> FindProblemsAsync() =>
        (await Task.WhenAll(Enumerable.Range(0, _clients.Count).Select(FindProblemAsync))).OfType<string>();

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _calling;
        _stop.Dispose();
        foreach (var (host, _) in _clients)
        {
            await host.StopAsync();
            host.Dispose();
        }
    }

    private static IHost Build(SiloProcessCluster cluster, string zone, RecordingLogger log)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(log).SetMinimumLevel(LogLevel.None).AddFilter("CasPaxos", LogLevel.Information);
        builder.Services.Configure<ClusterOptions>(
            static ids => ids.ClusterId = ids.ServiceId = SiloProcessCluster.ClusterId);
        return builder.UseOrleansClient(client => _ = cluster.Nodes is []
            ? client.UseCasPaxosClustering(options =>
            {
                cluster.Members.ForEach(database => options.ConnectionStrings.Add(database.Seed!));
                options.AllowSharedServer = true;
                options.Zone = zone;
            })
            : client.UseCasPaxosCluster(options =>
            {
                cluster.Members.ForEach(node => options.Nodes.Add(node.Address));
                options.ClientSecrets.Add(SiloProcessCluster.ClientSecret);
                options.Zone = zone;
            })).Build();
    }

    private async Task<bool> CallAsync(IHost client, int grain)
    {
        var answer = call(client.Services.GetRequiredService<IGrainFactory>(), grain);
        await answer.WaitAsync(CallMax).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return answer.IsCompletedSuccessfully;
    }

    private async Task<string?> FindProblemAsync(int zone)
    {
        var (host, log) = _clients[zone];
        for (var clock = Stopwatch.StartNew(); ; await Task.Delay(500))
        {
            var isAway = log.Ids.LastOrDefault(static id => id is 5011 or 5012) == 5011;
            var answers = await Task.WhenAll(Enumerable.Range(0, Grains).Select(grain => CallAsync(host, grain)));
            var failed = answers.Count(static answered => !answered);
            if (!isAway && failed == 0)
            {
                return null;
            }

            if (clock.Elapsed > Patience)
            {
                return $"the client of {ZoneOf(zone)} is {(isAway ? "not " : "")}in its zone, and {failed} of " +
                    $"{Grains} grains do not answer it";
            }
        }
    }
}
