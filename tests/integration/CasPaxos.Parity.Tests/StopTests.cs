namespace CasPaxos.Parity.Tests;

/// <summary>Every way to stop. Grains write states and register reminders while they are deactivated.</summary>
public abstract class StopTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_single_silo_stops_and_starts_again()
    {
        await using var cluster = await Cluster.StartAsync(await ProvidersAsync(1), silos: 1);
        var belongings = await Belongings.CreateAsync(cluster);

        await cluster.Silos[0].StopAsync();
        await cluster.RestartAsync(cluster.Silos);

        await belongings.AssertAllAsync(0);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Silos_stop_one_after_the_other_down_to_the_last_quorum()
    {
        await using var cluster = await Cluster.StartAsync(await ProvidersAsync(3), silos: 4);
        var belongings = await Belongings.CreateAsync(cluster);

        await cluster.Silos[Cluster.BackOffice].StopAsync();
        await cluster.Silos[2].StopAsync();
        await cluster.ConnectAsync(silos: 2);
        await belongings.AssertAllAsync(Cluster.BackOffice, 2);

        await Task.WhenAll(cluster.Silos[1].StopAsync(), cluster.Silos[0].StopAsync());
        await cluster.RestartAsync(cluster.Silos);
        await belongings.AssertAllAsync(0, 1, 2, Cluster.BackOffice);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Processes_get_SIGTERM_first_one_and_then_all()
    {
        await using var cluster = await Cluster.StartAsync(await ProvidersAsync(3), silos: 3, inProcesses: true);
        var belongings = await Belongings.CreateAsync(cluster);

        await cluster.Silos[1].StopAsync();
        await cluster.RestartAsync([cluster.Silos[1]]);
        await belongings.AssertAllAsync(1);

        belongings = await Belongings.CreateAsync(cluster);
        await Task.WhenAll(cluster.Silos.Select(silo => silo.StopAsync()));
        await cluster.RestartAsync(cluster.Silos);
        await belongings.AssertAllAsync(0, 1, 2);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Processes_are_killed_first_one_and_then_all()
    {
        await using var cluster = await Cluster.StartAsync(await ProvidersAsync(3), silos: 3, inProcesses: true);
        var belongings = await Belongings.CreateAsync(cluster);

        await ((ProcessSilo)cluster.Silos[1]).KillAsync();
        await cluster.RestartAsync([cluster.Silos[1]]);
        await belongings.AssertAfterKillAsync();

        belongings = await Belongings.CreateAsync(cluster);
        await Task.WhenAll(cluster.Silos.Cast<ProcessSilo>().Select(silo => silo.KillAsync()));
        await cluster.RestartAsync(cluster.Silos);
        await belongings.AssertAfterKillAsync();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Silos_end_together_when_their_time_to_stop_is_over()
    {
        await using var cluster = await Cluster.StartAsync(await ProvidersAsync(3), silos: 3);
        var belongings = await Belongings.CreateAsync(cluster);

        await Task.WhenAll(cluster.Silos.Cast<HostedSilo>().Select(silo => silo.AbortAsync()))
            .WaitAsync(TimeSpan.FromSeconds(90));
        await cluster.RestartAsync(cluster.Silos);

        await belongings.AssertAfterKillAsync();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task All_silos_stop_together_and_start_again()
    {
        await using var cluster = await Cluster.StartAsync(await ProvidersAsync(3), silos: 3);
        var belongings = await Belongings.CreateAsync(cluster);

        await Task.WhenAll(cluster.Silos.Select(silo => silo.StopAsync()));
        await cluster.RestartAsync(cluster.Silos);

        await belongings.AssertAllAsync(0, 1, 2);
    }

    protected abstract Task<IProviders> ProvidersAsync(int nodes);

    public sealed class OnNodes : StopTests
    {
        protected override Task<IProviders> ProvidersAsync(int nodes) =>
            Task.FromResult<IProviders>(new NodeProviders(nodes));
    }

    [Collection(nameof(TextJsonNodes))]
    public sealed class WithTextJson : StopTests
    {
        protected override Task<IProviders> ProvidersAsync(int nodes) =>
            Task.FromResult<IProviders>(new NodeProviders(nodes, Hosts.TextJson));
    }

    [Collection(nameof(BinaryNodes))]
    public sealed class WithBinary : StopTests
    {
        protected override Task<IProviders> ProvidersAsync(int nodes) =>
            Task.FromResult<IProviders>(new NodeProviders(nodes, Hosts.Binary));
    }

    public sealed class OnDatabases : StopTests
    {
        protected override Task<IProviders> ProvidersAsync(int nodes) => DatabaseProviders.StartAsync();
    }

    public sealed class OnAdoNet : StopTests
    {
        protected override Task<IProviders> ProvidersAsync(int nodes) => AdoNetProviders.StartAsync();
    }
}
