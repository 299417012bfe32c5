using Orleans.Concurrency;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Parity.Tests;

[GenerateSerializer]
public sealed class Balance
{
    [Id(0)]
    public int Amount { get; set; }
}

public interface IAccountGrain : IResident, IGrainWithStringKey
{
    /// <summary>Fails if the balance would be negative.</summary>
    [Transaction(TransactionOption.CreateOrJoin)]
    Task AddAsync(int amount);

    [Transaction(TransactionOption.CreateOrJoin)]
    Task<int> BalanceAsync();
}

[Reentrant]
public sealed class AccountGrain([TransactionalState("balance")] ITransactionalState<Balance> balance)
    : Resident, IAccountGrain
{
    public Task AddAsync(int amount) => balance.PerformUpdate(state =>
    {
        ArgumentOutOfRangeException.ThrowIfNegative(state.Amount + amount);
        state.Amount += amount;
    });

    public Task<int> BalanceAsync() => balance.PerformRead(state => state.Amount);
}

public interface ITellerGrain : IGrainWithIntegerKey
{
    [Transaction(TransactionOption.Create)]
    Task TransferAsync(IAccountGrain from, IAccountGrain to, int amount);
}

[StatelessWorker]
public sealed class TellerGrain : Grain, ITellerGrain
{
    public async Task TransferAsync(IAccountGrain from, IAccountGrain to, int amount)
    {
        await to.AddAsync(amount);
        await from.AddAsync(-amount);
    }
}
