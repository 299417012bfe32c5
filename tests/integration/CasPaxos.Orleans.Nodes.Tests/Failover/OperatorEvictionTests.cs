using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Nodes.Tests.Failover;

public sealed class OperatorEvictionTests
{
    [Fact]
    public async Task An_operator_evicts_a_living_silo_but_not_the_only_node_or_the_last_silo()
    {
        var told = new Survivor();
        await using var cluster = new TestCluster(new TestStore.Nodes(1));
        cluster.Configure = silo => silo.Services.AddSingleton<IFatalErrorHandler>(told);
        await cluster.StartAsync(0, 1);
        var admin = cluster[0].GetRequiredService<CasPaxosAdmin>();
        var node = cluster[0].GetRequiredService<ILocalSiloDetails>();
        var plain = cluster[1].GetRequiredService<ILocalSiloDetails>();
        var membership = cluster[0].GetRequiredService<IClusterMembershipService>();

        await FailsAsync(AdminFailure.NotFound, $"{plain.Name} ({plain.SiloAddress.ToParsableString()})", "nobody");
        await FailsAsync(AdminFailure.Refused, "A quorum needs", $"{node.SiloAddress.Endpoint}");
        Assert.Equal(plain.SiloAddress, await admin.EvictSiloAsync(plain.Name));

        await Eventually.HoldsAsync(() => Task.FromResult(
            told.HasEnded && membership.CurrentSnapshot.GetSiloStatus(plain.SiloAddress) == SiloStatus.Dead));
        Assert.Equal(plain.SiloAddress, await admin.EvictSiloAsync($"{plain.SiloAddress}"));
        await FailsAsync(AdminFailure.Refused, "last silo", node.SiloAddress.ToParsableString());

        async Task FailsAsync(AdminFailure kind, string text, string silo)
        {
            var failure = await Assert.ThrowsAsync<AdminException>(() => admin.EvictSiloAsync(silo));
            Assert.Equal(kind, failure.Failure);
            Assert.Contains(text, failure.Message);
        }
    }

    /// <summary>Orleans' own handler would end the process of the tests.</summary>
    private sealed class Survivor : IFatalErrorHandler
    {
        private volatile bool _hasEnded;

        public bool HasEnded => _hasEnded;

        public bool IsUnexpected(Exception exception) => true;

        public void OnFatalException(object? sender = null, string? context = null, Exception? exception = null) =>
            _hasEnded = true;
    }
}
