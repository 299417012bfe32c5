using Aspire.Hosting.ApplicationModel;
using CasPaxos.Grpc.Development;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Aspire.Hosting;

/// <summary>Initialises the cluster of a local run, if its folder has never had one.</summary>
/// <param name="folder">The folder that contains the folders of the nodes.</param>
/// <param name="nodes">The addresses of the nodes.</param>
/// <param name="stores">The files of their stores.</param>
internal sealed partial class LocalInit(string folder, IReadOnlyList<Uri> nodes, IReadOnlyList<string> stores)
{
    private const string Marker = "aspire-cluster.txt";

    /// <summary>The databases that take the place of the nodes; null for none.</summary>
    public LocalDatabaseInit? Databases { get; init; }

    private string Listed => Databases?.Record ?? string.Join(", ", nodes.Select(node => node.OriginalString));

    /// <summary>Returns at once, because the init needs the nodes, which start later.</summary>
    public Task BeginAsync(
        CasPaxosClusterResource cluster, InitializeResourceEvent start, CancellationToken cancellationToken)
    {
        var stopping = start.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        _ = CasPaxos.Detached.Run(() => RunAsync(cluster, start, stopping));
        return Task.CompletedTask;
    }

    private async Task RunAsync(CasPaxosClusterResource cluster, InitializeResourceEvent start, CancellationToken stop)
    {
        var state = KnownResourceStates.Running;
        try
        {
            using var place = DevelopmentFolder.Take(folder, Marker, stores);
            if (place.Record.Length > 0 && place.Record != Listed)
            {
                throw new DevelopmentFolderException(
                    $"{folder} was made for {place.Record}, not {Listed}. Set Nodes, NodePort and Databases as " +
                    $"before. {place.HowToBeginAgain}");
            }

            Action<string> waits = reason => LogWaits(start.Logger, reason);
            if (Databases is null)
            {
                var secret = (await cluster.ClusterSecret.GetValueAsync(stop))!;
                await place.InitializeOnceAsync(() => DevelopmentInit.RunAsync(nodes, secret, waits, stop), Listed);
                LogFolder(start.Logger, folder);
            }
            else if (!await Databases.RunAsync(place, waits, stop))
            {
                LogNotLocal(start.Logger);
            }
        }
        catch (Exception failure) when (!stop.IsCancellationRequested)
        {
            LogFailed(start.Logger, failure.Message);
            state = KnownResourceStates.FailedToStart;
        }

        await start.Notifications.PublishUpdateAsync(cluster, snapshot => snapshot with { State = state });
    }

    [LoggerMessage(2741, LogLevel.Information, "The state of this cluster is in {Folder}.")]
    private static partial void LogFolder(ILogger logger, string folder);

    [LoggerMessage(2742, LogLevel.Information, "The init waits. {Reason}")]
    private static partial void LogWaits(ILogger logger, string reason);

    [LoggerMessage(2743, LogLevel.Error, "This cluster cannot be set up. {Reason}")]
    private static partial void LogFailed(ILogger logger, string reason);

    [LoggerMessage(2745, LogLevel.Information,
        "The AppHost initialises only databases at a loopback address. If this cluster is new, run 'caspaxos init' " +
        "once.")]
    private static partial void LogNotLocal(ILogger logger);
}
