using CasPaxos.Orleans.Transactions;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>
/// Orleans' transactions on grain states in registers, while silos are killed (rule 20). CasPaxos.Orleans.Transactions
/// is a longer campaign of the same kind.
/// </summary>
[Collection(FaultCollection.Name)]
[Trait("Category", "Slow")]
public sealed class TransactionTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(CampaignStore.Postgres)]
    [InlineData(CampaignStore.Embedded)]
    public async Task Transactions_are_atomic_over_three_kills_of_silos(CampaignStore store)
    {
        var reason = store == CampaignStore.Postgres ? PostgresBinaries.SkipReason : null;
        Skip.For(reason);

        var result = await RecoveryCampaign.RunAsync(recoveries: 3, seed: 1, output.WriteLine, store);

        Assert.Equal([], result.Problems);
        Assert.Equal(3, result.Recoveries);
        Assert.True(result.Committed > 30, $"Only {result.Committed} transactions were committed.");
    }
}
