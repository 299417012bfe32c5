using Orleans.Concurrency;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Bench;

internal interface ITellerGrain : IGrainWithIntegerKey
{
    [Transaction(TransactionOption.Create)]
    Task TransferAsync(int payer, int payee);
}

internal interface IBalanceGrain : IGrainWithIntegerKey
{
    [Transaction(TransactionOption.Join)]
    Task AddAsync(int cents);
}

[GenerateSerializer]
internal sealed class BalanceState
{
    [Id(0)]
    public long Cents { get; set; }
}

/// <summary>Runs one of Orleans' transactions over two accounts.</summary>
[StatelessWorker]
[Reentrant]
internal sealed class TellerGrain : Grain, ITellerGrain
{
    public async Task TransferAsync(int payer, int payee)
    {
        await GrainFactory.GetGrain<IBalanceGrain>(payer).AddAsync(-1);
        await GrainFactory.GetGrain<IBalanceGrain>(payee).AddAsync(1);
    }
}

[Reentrant]
internal sealed class BalanceGrain([TransactionalState("balance")] ITransactionalState<BalanceState> balance)
    : Grain, IBalanceGrain
{
    public Task AddAsync(int cents) => balance.PerformUpdate(state => state.Cents += cents);
}
