using System.Net;
using System.Net.Sockets;
using CasPaxos.Grpc;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans;

/// <summary>
/// Prepares the folder of a development cluster before its silo starts. It initialises only a folder that has never
/// had a cluster, so that a lost store does not look like a new one (rule 18).
/// </summary>
/// <remarks>
/// A marker file tells the cases apart. It is made before the store, stays empty until the init is complete, and is
/// locked while the silo runs.
/// </remarks>
internal sealed partial class LocalhostStart(
    IOptions<CasPaxosClusterOptions> cluster, IOptions<EndpointOptions> endpoints, ILogger<LocalhostStart> logger)
    : IHostedLifecycleService, IDisposable
{
    public const string Marker = "localhost-cluster.txt";

    private FileStream? _marker;

    private string Folder => cluster.Value.DataDirectory!;

    private string HowToBeginAgain => $"To begin with an empty cluster, delete the folder {Folder}.";

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        try
        {
            _marker = TakeMarker();
            CheckPort(endpoints.Value.SiloPort, "siloPort");
            CheckPort(endpoints.Value.GatewayPort, "gatewayPort");
            await PrepareStoreAsync(_marker, cancellationToken);
            LogRuns(Folder);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken)
    {
        Dispose();
        return Task.CompletedTask;
    }

    public void Dispose() => _marker?.Dispose();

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

    private FileStream TakeMarker()
    {
        var path = Path.Combine(Folder, Marker);
        try
        {
            var files = Directory.CreateDirectory(Folder).EnumerateFiles($"{SqliteAcceptorOptions.FileOfNode}*");
            return files.Any() && !File.Exists(path)
                ? throw new OrleansConfigurationException(
                    $"{Folder} has the files of a store, but no {Marker}. They belong to a real cluster, or a part " +
                    "of the folder is lost. Pass another folder to UseCasPaxosLocalhostCluster.")
                : new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new OrleansConfigurationException(
                failure is IOException && File.Exists(path)
                    ? $"The folder {Folder} is in use: {failure.Message} End the other silo, or pass another folder " +
                        "to UseCasPaxosLocalhostCluster."
                    : $"The folder {Folder} cannot be used: {failure.Message} Pass a folder that this process may " +
                        "write to UseCasPaxosLocalhostCluster.",
                failure);
        }
    }

    private async Task PrepareStoreAsync(FileStream marker, CancellationToken cancellationToken)
    {
        var store = new SqliteSlotStore(cluster.Value.Store, 0, NodeAddress.Of(new Uri(LocalhostSettings.Address)));
        var found = await store.ProbeAsync(cancellationToken);
        if ((found.Problem ?? found.Identity?.Unreadable) is { } problem)
        {
            throw new OrleansConfigurationException(found.IsDamaged ? $"{problem} {HowToBeginAgain}" : problem);
        }

        if (found.Identity is not { Complete: true })
        {
            if (marker.Length > 0)
            {
                throw new OrleansConfigurationException(
                    $"{Folder} had a cluster, but its store {SqliteAcceptorOptions.FileOfNode} is lost. Put the " +
                    $"files back if they still exist. {HowToBeginAgain}");
            }

            await InitializeAsync(store, cancellationToken);
        }

        if (marker.Length == 0)
        {
            marker.Write("This folder has the state of UseCasPaxosLocalhostCluster. Delete all of it or none.\n"u8);
            marker.Flush(flushToDisk: true);
        }
    }

    private async Task InitializeAsync(SqliteSlotStore store, CancellationToken cancellationToken)
    {
        try
        {
            var init = new ClusterInit(null, null, Resume: true, AllowSharedServer: false);
            await ClusterSlots.InitializeAsync([store], init, cancellationToken);
        }
        catch (ClusterException refused)
        {
            throw new OrleansConfigurationException($"No cluster can be made in {Folder}. {refused.Message}", refused);
        }
    }

    [LoggerMessage(
        2740, LogLevel.Information, "This is a development cluster. The only copy of its state is in {Folder}.")]
    private partial void LogRuns(string folder);
}
