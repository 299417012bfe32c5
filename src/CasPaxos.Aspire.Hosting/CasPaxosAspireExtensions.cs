using System.Globalization;
using Aspire.Hosting.ApplicationModel;
using CasPaxos.Registers.Maintenance;

namespace Aspire.Hosting;

/// <summary>Adds a cluster of nodes to an AppHost.</summary>
public static class CasPaxosAspireExtensions
{
    private const string Section = "CasPaxos__Cluster__";
    private const string Http = "http";

    /// <summary>
    /// Starts a project several times, as the nodes <c>NAME-0</c>, <c>NAME-1</c> and so on. The project must call
    /// <c>UseCasPaxosCluster</c> with the section <c>CasPaxos:Cluster</c>. Each node gets its folder, ports, secrets,
    /// health check and console link. The first local run initialises the cluster. Publishing fails unless
    /// the replicas are in <see cref="CasPaxosAspireOptions.Databases"/>, or
    /// <see cref="CasPaxosAspireOptions.HasPersistentDisks"/> is set. A published cluster never initialises itself: run
    /// <c>caspaxos init</c> once.
    /// </summary>
    /// <typeparam name="TProject">The project of the silo.</typeparam>
    /// <param name="builder">The AppHost.</param>
    /// <param name="name">The name of the cluster.</param>
    /// <param name="configure">Changes the defaults.</param>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public static IResourceBuilder<CasPaxosClusterResource> AddCasPaxosCluster<TProject>(
        this IDistributedApplicationBuilder builder,
        [ResourceName] string name,
        Action<CasPaxosAspireOptions>? configure = null)
        where TProject : IProjectMetadata, new() =>
#pragma warning disable CS0618 // Our released API offers each node as the ProjectResource that AddProject returns.
        Add(builder, name, node => builder.AddProject<TProject>(node, launchProfileName: null), configure);

    /// <summary>The same with the path of the project file, relative to the AppHost.</summary>
    public static IResourceBuilder<CasPaxosClusterResource> AddCasPaxosCluster(
        this IDistributedApplicationBuilder builder,
        [ResourceName] string name,
        string projectPath,
        Action<CasPaxosAspireOptions>? configure = null) =>
        Add(builder, name, node => builder.AddProject(node, projectPath, launchProfileName: null), configure);
#pragma warning restore CS0618

    /// <summary>Gives an Orleans client the section <c>CasPaxos:Cluster</c>, and starts it after the silos.</summary>
    /// <typeparam name="T">The kind of the client.</typeparam>
    /// <param name="builder">The client. It calls <c>UseCasPaxosCluster</c> in <c>UseOrleansClient</c>.</param>
    /// <param name="cluster">The cluster.</param>
    public static IResourceBuilder<T> WithReference<T>(
        this IResourceBuilder<T> builder, IResourceBuilder<CasPaxosClusterResource> cluster)
        where T : IResourceWithEnvironment, IResourceWithWaitSupport
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(cluster);
        foreach (var node in cluster.Resource.Nodes)
        {
            builder.WaitFor(node);
        }

        return builder.WithEnvironment(cluster.Resource.DescribeToClient);
    }

    private static IResourceBuilder<CasPaxosClusterResource> Add(
        IDistributedApplicationBuilder builder,
        string name,
        Func<string, IResourceBuilder<ProjectResource>> addProject,
        Action<CasPaxosAspireOptions>? configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        var options = new CasPaxosAspireOptions();
        configure?.Invoke(options);
        options.Validate();
        var cluster = builder
            .AddResource(new CasPaxosClusterResource(
                name, AddSecret(builder, $"{name}-cluster-secret"), AddSecret(builder, $"{name}-client-secret"))
            {
                Databases = [.. options.Databases.Select(static database => ConnectionStringOf(database.Resource))],
            })
            .ExcludeFromManifest();
        var nodes = Enumerable.Range(0, options.Nodes)
            .Select(number => Configure(addProject($"{name}-{number}"), number, cluster, options)).ToList();
        if (options.Databases.Count > 0)
        {
            foreach (var (number, silo) in nodes.Index())
            {
                cluster.Resource.Add(silo, address: null);
                silo.WithEnvironment(
                    "CasPaxos__Slot", (number % options.Databases.Count).ToString(CultureInfo.InvariantCulture));
            }
        }

        if (builder.ExecutionContext.IsRunMode)
        {
            RunLocally(cluster, nodes, options);
        }
        else if (options.Databases.Count == 0)
        {
            if (!options.HasPersistentDisks)
            {
                builder.Eventing.Subscribe<BeforeStartEvent>((_, _) => throw RefusalToPublish(name));
            }

            var folder = builder.AddParameter($"{name}-data-directory");
            foreach (var node in nodes)
            {
                var address = ReferenceExpression.Create(
                    $"http://{node.GetEndpoint("node").Property(EndpointProperty.HostAndPort)}");
                cluster.Resource.Add(node, address);
                node.WithEnvironment($"{Section}Node", address).WithEnvironment($"{Section}DataDirectory", folder);
            }
        }

        return cluster;
    }

    /// <summary>Aspire's connection strings name no driver. This package does not refer to their classes.</summary>
    private static ReferenceExpression ConnectionStringOf(IResourceWithConnectionString database) =>
        database.GetType().Name switch
        {
            "MySqlDatabaseResource" => ReferenceExpression.Create($"Invariant=MySql.Data.MySqlConnector;{database}"),
            "SqlServerDatabaseResource" => ReferenceExpression.Create($"Invariant=Microsoft.Data.SqlClient;{database}"),
            "MySqlServerResource" or "SqlServerServerResource" => throw new ArgumentException(
                $"Databases has the server '{database.Name}', but a replica needs a database. Call AddDatabase on it."),
            _ => ReferenceExpression.Create($"{database}"),
        };

    private static DistributedApplicationException RefusalToPublish(string name) => new(
        $"The CasPaxos cluster '{name}' is not published, because its nodes would lose their data. Aspire gives a " +
        "project no disk that lasts: on Kubernetes, the nodes become Deployments that are replaced together with " +
        "their files, and Azure Container Apps has only network shares. Call AddCasPaxosCluster only if " +
        "builder.ExecutionContext.IsRunMode, and deploy the nodes as a StatefulSet, or keep the replicas in " +
        "databases, with the option Databases. If you give each node a persistent local disk yourself, and replace " +
        $"one node at a time, set the option {nameof(CasPaxosAspireOptions.HasPersistentDisks)}.");

    /// <remarks>The stores do not depend on the secrets, so each local run may have new ones.</remarks>
    private static ParameterResource AddSecret(IDistributedApplicationBuilder builder, string name) => builder
        .AddParameter(name, new GenerateParameterDefault { MinLength = 48, Special = false }, secret: true).Resource;

    private static IResourceBuilder<ProjectResource> Configure(
        IResourceBuilder<ProjectResource> node,
        int number,
        IResourceBuilder<CasPaxosClusterResource> cluster,
        CasPaxosAspireOptions options)
    {
        // The ports are fixed: the stores record the nodes' addresses, and a silo replaces a killed one at once only
        // if it has the same address.
        if (options.Databases.Count == 0)
        {
            AddPort("node", options.NodePort, variable: null);
        }

        AddPort("silo", options.SiloPort, "Orleans__Endpoints__SiloPort");
        AddPort("gateway", options.GatewayPort, "Orleans__Endpoints__GatewayPort");
        node.WithHttpEndpoint(name: Http)
            .WithParentRelationship(cluster.Resource)
            .WithEnvironment(cluster.Resource.Describe)
            .WithEnvironment(context =>
                context.EnvironmentVariables[$"{Section}ClusterSecrets__0"] = cluster.Resource.ClusterSecret);
        if (options.HealthPath is { } health)
        {
            node.WithHttpHealthCheck(health, endpointName: Http);
        }

        if (options.ConsolePath is { } console)
        {
            node.WithUrlForEndpoint(Http, _ => new() { Url = $"/{console.TrimStart('/')}", DisplayText = "Console" });
        }

        return node;

        void AddPort(string name, int first, string? variable) => node.WithEndpoint(
            port: first + number, targetPort: first + number, name: name, env: variable, isProxied: false);
    }

    private static void RunLocally(
        IResourceBuilder<CasPaxosClusterResource> cluster,
        List<IResourceBuilder<ProjectResource>> nodes,
        CasPaxosAspireOptions options)
    {
        var appHost = cluster.ApplicationBuilder.AppHostDirectory;
        var folder = Path.GetFullPath(
            PathText.Read(options.DataDirectory, appHost) ?? Path.Combine("data", cluster.Resource.Name), appHost);
        foreach (var node in nodes)
        {
            node.WithEnvironment($"{Section}AllowSharedServer", "true")

                // A node at a breakpoint is not evicted. With this prefix, the project's own settings come later.
                .WithEnvironment($"DOTNET_{Section}PauseLimit", "1.00:00:00")
                .WithEnvironment("Orleans__Endpoints__AdvertisedIPAddress", "127.0.0.1")
                .WithEnvironment("DOTNET_ENVIRONMENT", "Development"); // The nodes cannot share a launch profile.
        }

        var init = options.Databases.Count == 0
            ? PlaceStores(cluster.Resource, nodes, folder, options.NodePort)
            : new LocalInit(folder, nodes: [], stores: [])
            {
                Databases = new([.. options.Databases.Select(one => one.Resource.Name)], cluster.Resource.Databases),
            };
        var starting = KnownResourceStates.Starting;
        cluster.WithInitialState(new() { ResourceType = "CasPaxos", State = starting, Properties = [] })
            .OnInitializeResource(init.BeginAsync);
    }

    private static LocalInit PlaceStores(
        CasPaxosClusterResource cluster, List<IResourceBuilder<ProjectResource>> nodes, string folder, int firstPort)
    {
        var addresses = new List<Uri>();
        foreach (var (number, node) in nodes.Index())
        {
            var address = string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{firstPort + number}");
            addresses.Add(new Uri(address));
            cluster.Add(node, ReferenceExpression.Create($"{address}"));
            node.WithEnvironment($"{Section}Node", address)
                .WithEnvironment($"{Section}DataDirectory", Path.Combine(folder, node.Resource.Name))
                .WithEnvironment($"{Section}AllowAnyFileSystem", "true");
        }

        return new LocalInit(
            folder, addresses, [.. nodes.Select(node => Path.Combine(folder, node.Resource.Name, "registers.db"))]);
    }
}
