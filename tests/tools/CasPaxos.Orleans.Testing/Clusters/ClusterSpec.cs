namespace CasPaxos.Orleans.Testing;

/// <summary>The shape of a <see cref="TestCluster"/>. Any other setting belongs in <see cref="Configure"/>.</summary>
public sealed record ClusterSpec
{
    /// <summary>Where the registers are. The default is one node in a new folder.</summary>
    public TestStore Store { get; init; } = new TestStore.Sqlite();

    /// <summary>True if each silo serves the console, and accepts <see cref="TestSilo.AdminToken"/>.</summary>
    public bool HasConsole { get; init; }

    /// <summary>Adds providers and options to each silo, after its store.</summary>
    public Action<ISiloBuilder> Configure { get; init; } = static _ => { };
}
