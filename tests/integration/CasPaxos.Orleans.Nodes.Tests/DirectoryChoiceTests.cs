using System.Net;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.GrainDirectory;

namespace CasPaxos.Orleans.Nodes.Tests;

public interface IDefaultDirectoryGrain : IGrainWithStringKey
{
    Task<string> NameAsync();
}

[GrainDirectory(GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY)]
public sealed class DefaultDirectoryGrain : Grain, IDefaultDirectoryGrain
{
    public Task<string> NameAsync() => Task.FromResult(this.GetPrimaryKeyString());
}

public sealed class DirectoryChoiceTests
{
    private static int _grains;

    [Fact]
    public async Task A_new_cluster_uses_the_directory_of_Orleans_and_refuses_a_silo_with_the_other()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(1));
        await cluster.StartAsync(0);

        cluster.Configure = silo => silo.UseCasPaxosGrainDirectoryAsDefault();
        var refusal = await cluster.RefuseAsync(1);

        Assert.Contains("stop all silos first", refusal, StringComparison.Ordinal);
        Assert.Equal(GrainDirectoryKind.Orleans, await FindDirectoryAsync(cluster, 0));
        Assert.Equal("a", await cluster[0].Client.GetGrain<IDefaultDirectoryGrain>("a").NameAsync());
    }

    [Fact]
    public void Nodes_beside_another_membership_leave_the_directory_alone()
    {
        var builder = Host.CreateApplicationBuilder();

        builder.UseOrleans(silo => silo.UseCasPaxosNodes(builder.Configuration.GetSection("CasPaxos:Cluster")));

        Assert.DoesNotContain(builder.Services, service => service.ServiceType == typeof(DefaultDirectory));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_cluster_keeps_its_directory_until_all_silos_have_stopped_and_another_is_asked_for()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(1));
        var found = new List<GrainDirectoryKind>();
        GrainDirectoryKind?[] settings = [GrainDirectoryKind.Registers, null, GrainDirectoryKind.Orleans, null];

        foreach (var setting in settings)
        {
            cluster.Configure = silo => silo.UseCasPaxosCluster(options => options.GrainDirectory = setting);
            await cluster.StartAsync(0);
            found.Add(await FindDirectoryAsync(cluster, 0));
            await cluster.StopAsync(0);
        }

        Assert.Equal(["Registers", "Registers", "Orleans", "Orleans"], found.Select(kind => $"{kind}"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Silos_that_were_killed_do_not_prevent_a_change_of_the_directory()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(1));
        await cluster.StartAsync(0);
        var table = cluster[0].GetRequiredService<IMembershipTable>();
        var killed = new MembershipEntry
        {
            SiloAddress = SiloAddress.New(IPAddress.Loopback, FreePorts.Next(), 1),
            Status = SiloStatus.Joining,
        };
        await Eventually.HoldsAsync(
            async () => await table.InsertRowAsync(killed, (await table.ReadAllAsync()).Version.Next()));
        await cluster.StopAsync(0);

        cluster.Configure = silo => silo.UseCasPaxosGrainDirectoryAsDefault();
        await cluster.StartAsync(0);

        Assert.Equal(GrainDirectoryKind.Registers, await FindDirectoryAsync(cluster, 0));
    }

    /// <summary>Activates a grain, and looks for its entry in the registers.</summary>
    private static async Task<GrainDirectoryKind> FindDirectoryAsync(TestCluster cluster, int silo)
    {
        var key = $"note-{Interlocked.Increment(ref _grains)}-";
        await cluster[silo].Client.GetGrain<INoteGrain>(key).WriteAsync("text");
        var entries = await cluster[silo].GetRequiredService<IRegisterClient>()
            .ListAsync(new ListQuery(ReservedKeys.Directory));
        return entries.Registers.Any(entry => entry.Key.Text.Contains(key, StringComparison.Ordinal))
            ? GrainDirectoryKind.Registers
            : GrainDirectoryKind.Orleans;
    }
}
