using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Transactions;

namespace CasPaxos.Parity.Tests;

/// <summary>Transactions over grains on different silos, with their states in the default storage.</summary>
public abstract class TransactionTests(SharedCluster shared)
{
    [Fact]
    public async Task A_transfer_changes_both_accounts_or_neither()
    {
        var cluster = await shared.GetAsync();
        var (from, to) = await AccountsAsync(cluster, Caller.ExternalClient);
        var teller = cluster.Client.GetGrain<ITellerGrain>(0);

        await CommitAsync(() => teller.TransferAsync(from, to, 30));
        await Assert.ThrowsAnyAsync<OrleansTransactionAbortedException>(() => teller.TransferAsync(from, to, 71));

        Assert.Equal((70, 30), (await StoredAsync(from), await StoredAsync(to)));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Concurrent_transfers_are_each_booked_once()
    {
        var cluster = await shared.GetAsync();
        var (from, to) = await AccountsAsync(cluster, Caller.ExternalClient);
        var teller = cluster.Client.GetGrain<ITellerGrain>(0);

        await Task.WhenAll(Enumerable.Range(1, 10).Select(
            amount => CommitAsync(() => teller.TransferAsync(from, to, amount))));

        Assert.Equal((45, 55), (await StoredAsync(from), await StoredAsync(to)));
    }

    [Theory]
    [InlineData(Caller.ExternalClient)]
    [InlineData(Caller.CoHostedClient)]
    public async Task A_client_runs_a_transaction(Caller caller)
    {
        var cluster = await shared.GetAsync();
        var (from, to) = await AccountsAsync(cluster, caller);
        var transactions = cluster.ServicesOf(caller).GetRequiredService<ITransactionClient>();

        await CommitAsync(() => transactions.RunTransaction(
            TransactionOption.Create, () => Task.WhenAll(from.AddAsync(-1), to.AddAsync(1))));

        Assert.Equal((99, 1), (await StoredAsync(from), await StoredAsync(to)));
    }

    private static async Task<(IAccountGrain From, IAccountGrain To)> AccountsAsync(Cluster cluster, Caller caller)
    {
        var grains = cluster.ClientOf(caller);
        var from = await cluster.PlaceAsync(grains.GetGrain<IAccountGrain>(Cluster.NewKey()), 1);
        var to = await cluster.PlaceAsync(grains.GetGrain<IAccountGrain>(Cluster.NewKey()), Cluster.BackOffice);
        await CommitAsync(() => from.AddAsync(100));
        return (from, to);
    }

    private static async Task<int> StoredAsync(IAccountGrain account)
    {
        await Cluster.ReactivateAsync(account);
        var balance = 0;
        await CommitAsync(async () => balance = await account.BalanceAsync());
        return balance;
    }

    /// <summary>Repeats a transaction that Orleans has aborted because of a lock, as applications must.</summary>
    private static Task CommitAsync(Func<Task> transaction) => Eventually.HoldsAsync(async () =>
    {
        try
        {
            await transaction();
            return true;
        }
        catch (OrleansTransactionTransientFailureException)
        {
            return false;
        }
    });

    [Collection(nameof(Nodes))]
    public sealed class OnNodes(Nodes nodes) : TransactionTests(nodes);

    [Collection(nameof(Teams))]
    [Trait("Category", "Slow")]
    public sealed class OnTeams(Teams teams) : TransactionTests(teams);

    [Collection(nameof(Databases))]
    [Trait("Category", "Slow")]
    public sealed class OnDatabases(Databases databases) : TransactionTests(databases);

    [Collection(nameof(TextJsonNodes))]
    [Trait("Category", "Slow")]
    public sealed class WithTextJson(TextJsonNodes nodes) : TransactionTests(nodes);

    [Collection(nameof(BinaryNodes))]
    [Trait("Category", "Slow")]
    public sealed class WithBinary(BinaryNodes nodes) : TransactionTests(nodes);

    [Collection(nameof(AdoNet))]
    [Trait("Category", "Slow")]
    public sealed class OnAdoNet(AdoNet adoNet) : TransactionTests(adoNet);
}
