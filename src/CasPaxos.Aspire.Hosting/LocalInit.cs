using System.Text;
using Aspire.Hosting.ApplicationModel;
using CasPaxos.Grpc;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Aspire.Hosting;

/// <summary>
/// Initialises the cluster of a local run, if its folder has never had one. Lost stores must not look like a new
/// cluster (rule 18), so a marker file beside the nodes' folders records the init.
/// </summary>
internal sealed partial class LocalInit(string folder, IReadOnlyList<Uri> nodes)
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(500);

    /// <summary>Empty while the init is not complete, and afterwards the list of the nodes.</summary>
    private string Marker => Path.Combine(folder, "aspire-cluster.txt");

    private string Listed => string.Join(", ", nodes.Select(node => node.OriginalString));

    /// <summary>Returns at once, because the init needs the nodes, which start later.</summary>
    public Task BeginAsync(
        CasPaxosClusterResource cluster, InitializeResourceEvent start, CancellationToken cancellationToken)
    {
        var stopping = start.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        _ = Task.Run(() => RunAsync(cluster, start, stopping), cancellationToken);
        return Task.CompletedTask;
    }

    private async Task RunAsync(CasPaxosClusterResource cluster, InitializeResourceEvent start, CancellationToken stop)
    {
        var state = KnownResourceStates.Running;
        try
        {
            if (NeedsInit())
            {
                var secret = (await cluster.ClusterSecret.GetValueAsync(stop))!;
                var peers = new PeerOptions { Security = new() { Secrets = () => [secret] }, AllowSharedServer = true };
                await InitializeAsync(peers, start.Logger, stop);
                WriteMarker(Listed);
            }

            LogFolder(start.Logger, folder);
        }
        catch (Exception failure) when (!stop.IsCancellationRequested)
        {
            LogFailed(start.Logger, failure.Message);
            state = KnownResourceStates.FailedToStart;
        }

        await start.Notifications.PublishUpdateAsync(cluster, snapshot => snapshot with { State = state });
    }

    /// <exception cref="InvalidDataException">The folder has another cluster, or has lost this one.</exception>
    private bool NeedsInit()
    {
        var stores = Directory.CreateDirectory(folder).GetDirectories()
            .Count(node => node.EnumerateFiles("registers.db*").Any());
        var recorded = File.Exists(Marker) ? File.ReadAllText(Marker).Trim() : null;
        var problem = recorded switch
        {
            null when stores > 0 => $"has stores, but no {Path.GetFileName(Marker)}.",
            null or "" => null,
            _ when recorded != Listed => $"has the nodes {recorded}, not {Listed}. Set Nodes and NodePort as before.",
            _ when stores == 0 => "had a cluster, but all its stores are lost.",
            _ => null,
        };
        if (problem is not null)
        {
            throw new InvalidDataException($"{folder} {problem} To begin with an empty cluster, delete the folder.");
        }

        if (recorded is null)
        {
            WriteMarker("");
        }

        return string.IsNullOrEmpty(recorded);
    }

    /// <summary>Waits without a limit, because a developer may start a node late, or hold it in the debugger.</summary>
    private async Task InitializeAsync(PeerOptions peers, ILogger logger, CancellationToken stop)
    {
        string? reported = null;
        while (true)
        {
            try
            {
                await GrpcCluster.InitializeAsync(nodes, peers, resume: true, stop);
                return;
            }
            catch (GrpcClusterException failure)
            {
                if (await OpensAsync(peers, stop))
                {
                    return; // An earlier attempt was complete, but its end was not recorded.
                }

                if (reported != failure.Message)
                {
                    LogWaits(logger, reported = failure.Message);
                }
            }

            await Task.Delay(RetryAfter, stop);
        }
    }

    /// <summary>True if every slot serves. A mere quorum could leave the init of the others unfinished.</summary>
    private async Task<bool> OpensAsync(PeerOptions peers, CancellationToken stop)
    {
        try
        {
            using var cluster = await GrpcCluster.OpenAsync(nodes, peers, stop);
            return (await cluster.StatusAsync(stop)).All(static slot => slot.Serves);
        }
        catch (GrpcClusterException)
        {
            return false;
        }
    }

    private void WriteMarker(string text)
    {
        using var marker = new FileStream(Marker, FileMode.Create);
        marker.Write(Encoding.UTF8.GetBytes(text));
        marker.Flush(flushToDisk: true);
    }

    [LoggerMessage(2741, LogLevel.Information, "The state of this cluster is in {Folder}.")]
    private static partial void LogFolder(ILogger logger, string folder);

    [LoggerMessage(2742, LogLevel.Information, "The init waits. {Reason}")]
    private static partial void LogWaits(ILogger logger, string reason);

    [LoggerMessage(2743, LogLevel.Error, "This cluster cannot be set up. {Reason}")]
    private static partial void LogFailed(ILogger logger, string reason);
}
