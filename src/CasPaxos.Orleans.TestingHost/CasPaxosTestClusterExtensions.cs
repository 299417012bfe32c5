using System.Reflection;
using CasPaxos.Orleans;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Messaging;

namespace Orleans.TestingHost;

/// <summary>Puts Orleans' test clusters on nodes.</summary>
public static class CasPaxosTestClusterExtensions
{
    /// <summary>
    /// Starts new, initialised nodes, and gives the silos the providers of <c>UseCasPaxosCluster</c> on them. Silos
    /// and the client get an <see cref="CasPaxos.Registers.IRegisterClient"/>.
    /// </summary>
    /// <param name="builder">The cluster, before it is built.</param>
    /// <param name="nodes">How many nodes; 1 to 9. This does not depend on the number of silos.</param>
    /// <returns>The nodes. Dispose of them after the cluster.</returns>
    public static async Task<CasPaxosTestNodes> UseCasPaxosClusterAsync(
        this InProcessTestClusterBuilder builder, int nodes = 3)
    {
        ArgumentNullException.ThrowIfNull(builder);
        SwitchOff(builder.Options, OrleansInternals.TestHost.MembershipOption);
        SwitchOff(builder.Options, OrleansInternals.TestHost.DirectoryOption);
        var started = await CasPaxosTestNodes.StartAsync(nodes, builder.PortAllocator);
        var gateways = new RunningGateways();
        builder.ConfigureSilo((_, silo) =>
        {
            started.Configure(silo);
            gateways.Follow(silo.Services);
        });
        builder.ConfigureClient(client => client.AddCasPaxos().Services.AddSingleton<IGatewayListProvider>(gateways));
        return started;
    }

    /// <inheritdoc cref="UseCasPaxosClusterAsync(InProcessTestClusterBuilder, int)"/>
    public static async Task<CasPaxosTestNodes> UseCasPaxosClusterAsync(this TestClusterBuilder builder, int nodes = 3)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var started = await CasPaxosTestNodes.StartAsync(nodes, builder.PortAllocator);

        // Orleans' own membership stays configured, because it gives the cluster its Primary and the client its
        // gateways. The silos use ours, which is added later.
        builder.Options.SiloBuilderConfiguratorTypes.RemoveAll(static type =>
            type?.StartsWith($"{OrleansInternals.TestHost.DirectoryConfigurator},", StringComparison.Ordinal) == true);
        TestNodesConfigurator.Add(builder, started);
        builder.AddClientBuilderConfigurator<RegisterClientConfigurator>();
        return started;
    }

    /// <summary>Orleans adds its doubles after all code of the test, and has no public switch for them.</summary>
    private static void SwitchOff(InProcessTestClusterOptions options, string name)
    {
        const BindingFlags any = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;
        var option = typeof(InProcessTestClusterOptions).GetProperty(name, any) ?? throw new NotSupportedException(
            $"This version of Microsoft.Orleans.TestingHost has no option {name}. Use a TestClusterBuilder instead.");
        option.SetValue(options, false);
    }

    private sealed class RegisterClientConfigurator : IHostConfigurator
    {
        public void Configure(IHostBuilder hostBuilder) => hostBuilder.UseOrleansClient(client => client.AddCasPaxos());
    }
}
