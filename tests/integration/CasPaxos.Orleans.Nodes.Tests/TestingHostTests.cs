using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.GrainDirectory;
using Orleans.TestingHost;
using static CasPaxos.Orleans.Testing.TestDefaults;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>The package for the tests of applications.</summary>
public sealed class TestingHostTests
{
    [Fact]
    public async Task An_in_process_cluster_survives_a_stopped_node_and_a_restart()
    {
        var builder = new InProcessTestClusterBuilder(1);
        builder.Options.ConfigureFileLogging = false;
        await using var nodes = await builder.UseCasPaxosClusterAsync();
        await using var cluster = builder.ConfigureSilo((_, silo) => silo.BeCheap().BePatient()).Build();
        await cluster.DeployAsync();
        AssertOurs(cluster.GetSiloServiceProvider());

        await nodes.StopNodeAsync(0);
        await cluster.Client.GetGrain<INoteGrain>("a").WriteAsync("kept");
        await nodes.RestartClusterAsync(cluster);

        Assert.Equal("kept", await cluster.Client.GetGrain<INoteGrain>("a").ReadAsync());
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => nodes.StopNodeAsync(nodes.Count));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_test_cluster_keeps_state_and_reminders_without_its_primary_and_over_a_restart()
    {
        var builder = new TestClusterBuilder(2);
        builder.Options.ConfigureFileLogging = false;
        await using var nodes = await builder.UseCasPaxosClusterAsync();
        await using var cluster = builder.AddSiloBuilderConfigurator<Patient>().Build();
        await cluster.DeployAsync();
        AssertOurs(cluster.GetSiloServiceProvider());
        await cluster.Client.GetGrain<INoteGrain>("a").WriteAsync("kept");
        await cluster.Client.GetGrain<INoteGrain>("b").RemindAsync("due");

        await nodes.StopNodeAsync(2);
        await cluster.StopSiloAsync(cluster.Primary!);
        await nodes.RestartClusterAsync(cluster);

        Assert.Equal("kept", await cluster.Client.GetGrain<INoteGrain>("a").ReadAsync());
        Assert.Equal(["due"], await cluster.Client.GetGrain<INoteGrain>("b").ListAsync());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Nothing_is_stored_without_a_majority_of_the_nodes_until_one_returns()
    {
        var builder = new InProcessTestClusterBuilder(2);
        builder.Options.ConfigureFileLogging = false;
        await using var nodes = await builder.UseCasPaxosClusterAsync();
        await using var cluster = builder.Build();
        await cluster.DeployAsync();
        var registers = cluster.Client.ServiceProvider.GetRequiredService<IRegisterClient>();

        await Task.WhenAll(nodes.StopNodeAsync(0), nodes.StopNodeAsync(1));
        var without = await registers.IncrementAsync(new RegisterKey("count"));
        await nodes.StartNodeAsync(1);

        Assert.IsNotType<Outcome.Applied>(without);
        await Eventually.HoldsAsync(
            async () => await registers.IncrementAsync(new RegisterKey("count")) is Outcome.Applied);
    }

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Timing")]
    public async Task A_killed_silo_is_evicted_although_a_breakpoint_may_last_a_day()
    {
        var builder = new InProcessTestClusterBuilder(3);
        builder.Options.ConfigureFileLogging = false;
        await using var nodes = await builder.UseCasPaxosClusterAsync();
        await using var cluster = builder.Build();
        await cluster.DeployAsync();
        var (victim, membership) =
            (cluster.Silos[2], cluster.Silos[0].ServiceProvider.GetRequiredService<IClusterMembershipService>());
        var address = victim.SiloAddress;

        await cluster.KillSiloAsync(victim);

        var clock = System.Diagnostics.Stopwatch.StartNew();
        await Eventually.HoldsAsync(
            () => Task.FromResult(membership.CurrentSnapshot.GetSiloStatus(address) == SiloStatus.Dead));
        Timing.RequireBelow(clock.Elapsed, TimeSpan.FromSeconds(2), "The eviction");
    }

    [Theory]
    [InlineData("Orleans", false)]
    [InlineData("Registers", true)]
    public async Task With_the_settings_of_production_a_test_gets_their_directory_and_not_their_replicas(
        string directory, bool isInRegisters)
    {
        await using var scope = new TestScope();
        var section = SettingsHost
            .Parse([$"Own:Databases:0=Host=127.0.0.1;Port={scope.NextPort()}", $"Own:GrainDirectory={directory}"])
            .GetSection("Own");
        var builder = new InProcessTestClusterBuilder(1);
        builder.Options.ConfigureFileLogging = false;
        await using var nodes = await builder.UseCasPaxosClusterAsync(nodes: 1);
        await using var cluster =
            builder.ConfigureSilo((_, silo) => silo.UseCasPaxosCluster(section).BeCheap().BePatient()).Build();
        await cluster.DeployAsync();

        await cluster.Client.GetGrain<INoteGrain>("a").WriteAsync("kept");

        var silo = cluster.GetSiloServiceProvider();
        var entries = await silo.GetRequiredService<IRegisterClient>().ListAsync(new ListQuery(ReservedKeys.Directory));
        Assert.Equal(isInRegisters, entries.Registers.Count > 0);
        Assert.Null(silo.GetKeyedService<IGrainDirectory>(GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY));
    }

    private static void AssertOurs(IServiceProvider silo)
    {
        object[] providers = [silo.GetRequiredService<IMembershipTable>(), silo.GetRequiredService<IReminderTable>()];
        Assert.All(providers, provider => Assert.StartsWith("CasPaxos.", provider.GetType().FullName));
    }

    private sealed class Patient : ISiloConfigurator
    {
        public void Configure(ISiloBuilder siloBuilder) => siloBuilder.BeCheap().BePatient()
            .Configure<ReminderOptions>(options => options.MinimumReminderPeriod = TimeSpan.FromSeconds(1));
    }
}
