using Aspire.Hosting.ApplicationModel;

namespace Aspire.Hosting;

/// <summary>A cluster whose nodes are copies of one project. Its log shows the init of a local run.</summary>
public sealed class CasPaxosClusterResource : Resource
{
    private readonly List<IResourceBuilder<ProjectResource>> _nodes = [];
    private readonly List<ReferenceExpression> _addresses = [];

    internal CasPaxosClusterResource(string name, ParameterResource clusterSecret, ParameterResource clientSecret)
        : base(name) => (ClusterSecret, ClientSecret) = (clusterSecret, clientSecret);

    /// <summary>The nodes, for further settings and references.</summary>
    public IReadOnlyList<IResourceBuilder<ProjectResource>> Nodes => _nodes;

    /// <summary>The secret of the silos: the parameter <c>NAME-cluster-secret</c>.</summary>
    public ParameterResource ClusterSecret { get; }

    /// <summary>The secret of the clients: the parameter <c>NAME-client-secret</c>.</summary>
    public ParameterResource ClientSecret { get; }

    /// <summary>The connection strings of the replicas; empty if the nodes hold them.</summary>
    internal IReadOnlyList<ReferenceExpression> Databases { get; init; } = [];

    /// <summary>Adds a silo. It has an address if it holds a replica.</summary>
    internal void Add(IResourceBuilder<ProjectResource> node, ReferenceExpression? address)
    {
        _nodes.Add(node);
        if (address is not null)
        {
            _addresses.Add(address);
        }
    }

    /// <summary>Adds the settings of a client. On databases, it needs no code for them.</summary>
    internal void DescribeToClient(EnvironmentCallbackContext context)
    {
        Describe(context);
        foreach (var (number, database) in Databases.Index())
        {
            context.EnvironmentVariables["Orleans__Clustering__ProviderType"] = "CasPaxos";
            context.EnvironmentVariables[$"Orleans__Clustering__ConnectionStrings__{number}"] = database;
        }
    }

    /// <summary>Adds the settings that silos and clients share.</summary>
    internal void Describe(EnvironmentCallbackContext context)
    {
        foreach (var (number, database) in Databases.Index())
        {
            context.EnvironmentVariables[$"CasPaxos__Cluster__Databases__{number}"] = database;
        }

        // With databases, this overrides connection strings that the project has in this list.
        foreach (var (number, address) in _addresses.Concat(Databases).Index())
        {
            context.EnvironmentVariables[$"CasPaxos__Cluster__Nodes__{number}"] = address;
        }

        context.EnvironmentVariables["CasPaxos__Cluster__ClientSecrets__0"] = ClientSecret;
    }
}
