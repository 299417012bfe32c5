using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Validation;
using Microsoft.Extensions.Configuration;
using Orleans.Providers;

namespace CasPaxos.Orleans;

/// <summary>
/// Gives the providers in the section <c>Orleans</c> their registers, so that settings alone are enough. The code for
/// that is in packages which refer to the providers, so it is found by its name.
/// </summary>
internal static class ProviderSections
{
    /// <summary>The section of a cluster.</summary>
    public const string Cluster = $"{HostSettings.Root}:Cluster";

    /// <summary>The section of the membership.</summary>
    public const string Clustering = "Orleans:Clustering";

    /// <summary>What a silo without the register service must do.</summary>
    public const string HowToAddService =
        $"List the replicas in {Cluster}:Databases or {Cluster}:Nodes, and call UseCasPaxosCluster.";

    /// <summary>Adds the register service for a provider without databases, if the settings name replicas.</summary>
    /// <returns>True if the replicas are those of <see cref="Cluster"/>.</returns>
    /// <exception cref="OrleansConfigurationException">The package for that section is missing.</exception>
    public static bool AddRegistersOf(
        this ISiloBuilder builder, IConfigurationSection provider, bool canHaveDatabases = true)
    {
        if (canHaveDatabases && provider.NamesDatabases())
        {
            return false;
        }

        if (!builder.Configuration.GetSection(Cluster).Exists())
        {
            Find<ISiloBuilder>("ConfiguredService, CasPaxos.Orleans")?.Configure(builder, name: null, provider);
            return false;
        }

        FindCluster<ISiloBuilder>(provider).Configure(builder, name: null, provider);
        return true;
    }

    /// <summary>Returns what reads the section <see cref="Cluster"/> for a provider.</summary>
    /// <exception cref="OrleansConfigurationException">Its package is missing.</exception>
    public static IProviderBuilder<TBuilder> FindCluster<TBuilder>(IConfigurationSection provider) =>
        Find<TBuilder>("ConfiguredCluster, CasPaxos.Orleans.Nodes") ?? throw new OrleansConfigurationException(
            $"{provider.Path} needs the replicas of {Cluster}. Add the package CasPaxos.Orleans.Nodes.");

    private static IProviderBuilder<TBuilder>? Find<TBuilder>(string name) =>
        Type.GetType($"CasPaxos.Orleans.{name}") is { } type
            ? (IProviderBuilder<TBuilder>?)Activator.CreateInstance(type)
            : null;
}
