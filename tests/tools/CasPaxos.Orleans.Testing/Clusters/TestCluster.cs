using System.Net;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Testing;

/// <summary>Silos in this process. The <see cref="TestScope"/> that has started the cluster stops them.</summary>
public sealed class TestCluster
{
    private readonly List<TestSilo> _silos = [];

    internal TestCluster(TestScope scope, ClusterSpec spec) => (Scope, Spec) = (scope, spec);

    /// <summary>The first silo. It has the membership, unless the store has it.</summary>
    public TestSilo Silo => _silos[0];

    internal TestScope Scope { get; }

    internal ClusterSpec Spec { get; }

    /// <summary>Null until the first silo has started.</summary>
    internal IPEndPoint? Primary =>
        _silos.FirstOrDefault()?.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress.Endpoint;

    /// <summary>Starts a further silo.</summary>
    /// <param name="configure">Replaces <see cref="ClusterSpec.Configure"/>, for a silo of another build.</param>
    public async Task<TestSilo> AddSiloAsync(Action<ISiloBuilder> configure)
    {
        if (Spec.Store is TestStore.Sqlite && _silos.Count > 0)
        {
            throw new NotSupportedException("This store has only one silo. Use another, or a SiloProcessCluster.");
        }

        var silo = Scope.AddSilo(new TestSilo(this, configure));
        await silo.StartAsync();
        _silos.Add(silo);
        return silo;
    }
}

/// <summary>Starts clusters in a scope.</summary>
public static class TestScopeExtensions
{
    /// <summary>Starts a cluster with one silo.</summary>
    public static async Task<TestCluster> StartClusterAsync(this TestScope scope, ClusterSpec spec)
    {
        var cluster = new TestCluster(scope, spec);
        await cluster.AddSiloAsync(spec.Configure);
        return cluster;
    }

    /// <summary>The same, for a test that needs only the silo.</summary>
    /// <param name="scope">It stops the silo.</param>
    /// <param name="configure">Adds providers and options.</param>
    /// <param name="folder">The data of its node; null for a new folder.</param>
    public static async Task<TestSilo> StartSiloAsync(
        this TestScope scope, Action<ISiloBuilder> configure, string? folder = null) =>
        (await scope.StartClusterAsync(new() { Store = new TestStore.Sqlite(folder), Configure = configure })).Silo;
}
