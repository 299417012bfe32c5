using System.Collections.Concurrent;

namespace Orleans.TestingHost;

/// <summary>
/// Connects a silo of a <see cref="TestCluster"/> to its nodes. Orleans creates configurators from their type names,
/// so the nodes are found by an id in the configuration.
/// </summary>
internal sealed class TestNodesConfigurator : ISiloConfigurator
{
    private const string Key = nameof(CasPaxosTestNodes);

    private static readonly ConcurrentDictionary<string, CasPaxosTestNodes> Running = new();

    public static void Add(TestClusterBuilder builder, CasPaxosTestNodes nodes)
    {
        Running[nodes.Id] = nodes;
        builder.Properties[Key] = nodes.Id;
        builder.AddSiloBuilderConfigurator<TestNodesConfigurator>();
    }

    public static void Remove(CasPaxosTestNodes nodes) => Running.TryRemove(nodes.Id, out _);

    public void Configure(ISiloBuilder siloBuilder)
    {
        var nodes = Running.GetValueOrDefault(siloBuilder.Configuration[Key] ?? "")
            ?? throw new InvalidOperationException(
                $"The {Key} of this cluster are disposed of, or belong to another process. Keep them until the " +
                "cluster has stopped, and run its silos in the process of the test.");
        nodes.Configure(siloBuilder);
    }
}
