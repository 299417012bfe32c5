using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>Short programs and tests often dispose of their host without stopping it.</summary>
public sealed class DisposedHostTests
{
    [Fact]
    public async Task A_host_that_is_disposed_without_a_stop_gets_no_error_from_its_locks_or_its_node()
    {
        using var folder = new TemporaryFolder("caspaxos-disposed-");
        using var log = new ErrorLog();
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(log);
        builder.UseOrleans(silo => silo.BeCheap().BePatient()
            .UseCasPaxosLocalhostCluster(folder.PathOf("data"), FreePorts.Next(), FreePorts.Next()));

        using (var host = builder.Build())
        {
            await host.StartAsync();
            await host.Services.GetRequiredService<IGrainFactory>().GetGrain<INoteGrain>("n").WriteAsync("text");
        }

        // Orleans cancels such a stop, and its own reminder service reports that.
        Assert.All(
            log.Errors, static error => Assert.Matches("^(Error stopping reminder|'LocalReminderService')", error));
    }
}
