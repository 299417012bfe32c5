using CasPaxos.Grpc;
using CasPaxos.Grpc.Development;
using CasPaxos.Silo;

namespace CasPaxos.Orleans.Testing;

/// <summary>Settings for clusters of nodes in tests. All nodes are on one machine, in temporary folders.</summary>
public static class TestNodes
{
    /// <summary>The secret with which silos and nodes authenticate to each other.</summary>
    public const string ClusterSecret = "a secret of silos that are only tests";

    /// <summary>Returns the settings of a silo in the section <c>CasPaxos:Cluster</c>.</summary>
    /// <param name="nodes">The addresses of all nodes.</param>
    /// <param name="node">The index of the silo in this list; null if the silo is not a node.</param>
    /// <param name="directory">The folder for the store of the node.</param>
    public static Dictionary<string, string> SettingsOf(IReadOnlyList<Uri> nodes, int? node, string directory)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        const string Section = SiloSettings.ClusterSection;
        var settings = new Dictionary<string, string>
        {
            [$"{Section}:ClusterSecrets:0"] = ClusterSecret,
            [$"{Section}:AllowSharedServer"] = "true",
            [$"{Section}:AllowAnyFileSystem"] = "true", // The temporary folder may be in memory.
        };
        for (var each = 0; each < nodes.Count; each++)
        {
            settings[$"{Section}:Nodes:{each}"] = nodes[each].GetLeftPart(UriPartial.Authority);
        }

        if (nodes.Any(static address => !address.IsLoopback))
        {
            settings["CasPaxos:AllowOpenSiloPort"] = "true"; // They are in network namespaces of the test.
        }

        if (node is { } own)
        {
            settings[$"{Section}:Node"] = settings[$"{Section}:Nodes:{own}"];
            settings[$"{Section}:DataDirectory"] = directory;
        }

        return settings;
    }

    /// <summary>Connects to the acceptors of the nodes, without Orleans.</summary>
    public static Task<GrpcCluster> OpenAsync(IReadOnlyList<Uri> nodes) => GrpcCluster.OpenAsync(nodes, new PeerOptions
    {
        Security = new NodeSecurity { Secrets = () => [ClusterSecret] },
        AllowSharedServer = true,
    });

    /// <summary>Waits until all nodes are running, and initialises them as a cluster.</summary>
    public static async Task InitializeAsync(IReadOnlyList<Uri> nodes)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        await DevelopmentInit.RunAsync(nodes, ClusterSecret, waits: null, limit.Token);
    }
}
