using CasPaxos.Grpc;
using CasPaxos.Orleans.Connections;
using CasPaxos.Orleans.Overviews;
using CasPaxos.Orleans.Validation;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans;

/// <summary>Adds the settings of a node to what the checks of the start and of production see of its silo.</summary>
internal static class NodeSetup
{
    public static SiloPort DescribePort(IServiceProvider services)
    {
        var node = services.GetRequiredService<IOptions<CasPaxosClusterOptions>>().Value;
        return new("the node", node.Node is null ? null : SiloPort.IfOpen(node.EndPoint), () => node.Tls is not null);
    }

    public static SetupPart Describe(IServiceProvider services)
    {
        var node = services.GetRequiredService<IOptions<CasPaxosClusterOptions>>().Value;
        return setup => setup with
        {
            Node = node.Node is null ? null : NodeAddress.Of(new Uri(node.Node)),
            CanBeSpare = node.CanBeSpare,
            Relaxed = node.AllowAnyFileSystem ? [.. setup.Relaxed, nameof(node.AllowAnyFileSystem)] : setup.Relaxed,
            Warnings = [.. setup.Warnings, .. SettingsWarnings.Of(node)],
        };
    }
}
