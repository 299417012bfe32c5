using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Testing;

/// <summary>The shape of a <see cref="TestCluster"/>. Any other setting belongs in <see cref="Configure"/>.</summary>
public sealed record ClusterSpec
{
    /// <summary>Where the registers are. The default is one node in a new folder.</summary>
    public TestStore Store { get; init; } = new TestStore.Sqlite();

    /// <summary>How many silos start at first.</summary>
    public int Silos { get; init; } = 1;

    /// <summary>Null for the default of Orleans.</summary>
    public string? ServiceId { get; init; }

    /// <summary>Null for the default of Orleans.</summary>
    public string? ClusterId { get; init; }

    /// <summary>False for a test that needs the timeouts of the product and of Orleans.</summary>
    public bool IsPatient { get; init; } = true;

    /// <summary>True if each silo serves the console, and accepts <see cref="TestSilo.AdminToken"/>.</summary>
    public bool HasConsole { get; init; }

    /// <summary>Gets the log events of all silos.</summary>
    public ILoggerProvider? Log { get; init; }

    /// <summary>Gives each silo what depends on its number, after its store.</summary>
    public Action<ISiloBuilder, int>? ConfigureByNumber { get; init; }

    /// <summary>Adds providers and options to each silo, after all else.</summary>
    public Action<ISiloBuilder> Configure { get; init; } = static _ => { };

    /// <summary>Makes <see cref="TestCluster.Client"/> an external client, and configures that.</summary>
    public Action<IClientBuilder>? ConfigureClient { get; init; }
}
