using CasPaxos.Testing;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>A short run of the campaign <c>transfers</c>: Orleans' transactions while silos die (rule 20).</summary>
[Trait("Category", "Slow")]
public sealed class TransactionTests
{
    [Theory]
    [InlineData("postgres")]
    [InlineData("embedded")]
    public async Task Transactions_are_atomic_over_kills_after_writes_that_reached_only_one_replica(string store)
    {
        Skip.For(store == "postgres" ? PostgresBinaries.SkipReason : null);
        await using var scope = new TestScope();
        var campaign = scope.AddClient(
            new LoggedProcess(
                scope.PathOf("log"),
                [
                    "dotnet", "exec", Chaos.MixedSilo.Program, "transfers", "--store", store, "--hurried", "--gap", "1",
                    "--count", "0", "--branches", "4", "--faults", "CutAndKill", "CutAndKill",
                ]),
            static running => running.Id is null ? Task.CompletedTask : running.StopAsync()); // It ends its silos.

        campaign.Start();

        Assert.True(await campaign.WaitForExitAsync(TimeSpan.FromMinutes(15)) == 0, campaign.ReadLog());
        Assert.Contains("Faults: 2 CutAndKill", campaign.ReadLog(), StringComparison.Ordinal);
    }
}
