using System.Net;
using System.Net.Sockets;
using CasPaxos.Grpc;
using CasPaxos.Grpc.Development;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans;

/// <summary>Prepares the folder of a development cluster before its silo starts.</summary>
internal sealed partial class LocalhostStart(
    IOptions<CasPaxosClusterOptions> cluster, IOptions<EndpointOptions> endpoints, ILogger<LocalhostStart> logger)
    : HostBracket
{
    public const string Marker = "localhost-cluster.txt";

    private DevelopmentFolder? _folder;

    private string Folder => cluster.Value.DataDirectory!;

    public override async Task StartingAsync(CancellationToken cancellationToken)
    {
        try
        {
            _folder = DevelopmentFolder.Take(Folder, Marker, [cluster.Value.Store.Path]);
            CheckPort(endpoints.Value.SiloPort, "siloPort");
            CheckPort(endpoints.Value.GatewayPort, "gatewayPort");
            await PrepareStoreAsync(_folder, cancellationToken);
            LogRuns(Folder);
        }
        catch (Exception refused) when (refused is DevelopmentFolderException or ClusterException)
        {
            Dispose();
            throw new OrleansConfigurationException(
                $"UseCasPaxosLocalhostCluster cannot start its cluster. {refused.Message}", refused);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public override void Dispose() => _folder?.Dispose();

    /// <summary>Orleans' own error names neither the port nor its setting.</summary>
    private static void CheckPort(int port, string argument)
    {
        try
        {
            using var listener = new TcpListener(IPAddress.Loopback, port);
            listener.Start();
        }
        catch (SocketException failure)
        {
            throw new OrleansConfigurationException(
                $"Port {port} cannot be used: {failure.Message}. End the program that has it, or pass another " +
                $"{argument} to UseCasPaxosLocalhostCluster.",
                failure);
        }
    }

    private async Task PrepareStoreAsync(DevelopmentFolder folder, CancellationToken cancellationToken)
    {
        var store = new SqliteSlotStore(cluster.Value.Store, 0, NodeAddress.Of(new Uri(LocalhostSettings.Address)));
        var found = await store.ProbeAsync(cancellationToken);
        if ((found.Problem ?? found.Identity?.Unreadable) is { } problem)
        {
            throw new OrleansConfigurationException(found.IsDamaged ? $"{problem} {folder.HowToBeginAgain}" : problem);
        }

        await folder.InitializeOnceAsync(
            () => DevelopmentInit.RunAsync([store], cancellationToken),
            "This folder has the state of UseCasPaxosLocalhostCluster. Delete all of it or none.\n");
    }

    [LoggerMessage(
        2740, LogLevel.Information, "This is a development cluster. The only copy of its state is in {Folder}.")]
    private partial void LogRuns(string folder);
}
