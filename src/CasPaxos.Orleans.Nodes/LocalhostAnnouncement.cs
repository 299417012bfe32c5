using CasPaxos.Grpc.Development;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans;

/// <summary>Lets the command line find a development cluster without options, for as long as it runs.</summary>
internal sealed partial class LocalhostAnnouncement(
    IOptions<ClusterOptions> ids,
    IOptions<EndpointOptions> endpoints,
    IConfiguration settings,
    ILogger<LocalhostAnnouncement> logger) : HostBracket
{
    private (string Path, LocalContext Cluster)? _written;

    /// <summary>This is before the application answers anything, so whoever sees it run finds the file.</summary>
    public override Task StartingAsync(CancellationToken cancellationToken)
    {
        var port = endpoints.Value.GatewayPort;
        var gateway = FormattableString.Invariant($"127.0.0.1:{port}");
        try
        {
            if (port != 0 && ContextFile.FindPath(ReadVariable) is { } context)
            {
                var cluster = LocalContext.OfThisProcess(
                    ids.Value.ClusterId, ids.Value.ServiceId, [gateway], httpUrls: [], token: "");
                _written = (new LocalApplications(context).Add(cluster, port), cluster);
            }
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            // The cluster works without the file.
            LogNotAnnounced(failure, gateway, ids.Value.ClusterId);
        }

        return Task.CompletedTask;
    }

    public override void Dispose()
    {
        if (_written is var (path, cluster))
        {
            _written = null;
            ContextFile.Remove(path, cluster);
        }
    }

    private string? ReadVariable(string name) => settings[name] ?? Environment.GetEnvironmentVariable(name);

    [LoggerMessage(2744, LogLevel.Information,
        "The context file cannot be written, so caspaxos needs the options --gateway {Gateway} --cluster-id {Id}.")]
    private partial void LogNotAnnounced(Exception failure, string gateway, string id);
}
