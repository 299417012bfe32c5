namespace CasPaxos.Grpc;

/// <summary>Names an Orleans cluster. An empty cluster id means the cluster of the node that is asked.</summary>
internal sealed record OrleansIds(string ServiceId, string ClusterId)
{
    public static readonly OrleansIds OfNodes = new("", "");
}

/// <summary>A node's answer to the question for gateways.</summary>
/// <param name="Uris">The gateways of the cluster that was asked for.</param>
/// <param name="NodesClusterId">The Orleans cluster of the node itself; empty if it has none.</param>
internal sealed record FoundGateways(IReadOnlyList<Uri> Uris, string NodesClusterId)
{
    /// <summary>The number of each gateway's zone, or 0. Empty if the node names no zones.</summary>
    public IReadOnlyList<int> Zones { get; init; } = [];

    /// <summary>Says what to check if there are no gateways; null if the nodes' own cluster was asked for.</summary>
    public string? ExplainOther(OrleansIds asked) =>
        asked.ClusterId.Length == 0 || NodesClusterId.Length == 0 || asked.ClusterId == NodesClusterId
            ? null
            : $"No silo with the cluster id '{asked.ClusterId}' and the service id '{asked.ServiceId}' accepts " +
                $"clients. The nodes have the cluster id '{NodesClusterId}'. Correct the ids, or start that cluster.";
}
