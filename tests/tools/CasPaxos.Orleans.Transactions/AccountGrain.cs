using Orleans.Concurrency;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.Transactions;

/// <summary>An account of a bank. All accounts begin at 0, so the sum of their balances is always 0.</summary>
public interface IAccountGrain : IGrainWithIntegerKey
{
    /// <summary>Adds an amount, which may be negative.</summary>
    [Transaction(TransactionOption.Join)]
    Task BookAsync(int amount);

    /// <summary>Returns the balance and the number of bookings.</summary>
    [Transaction(TransactionOption.CreateOrJoin)]
    Task<(long Balance, long Bookings)> ReadAsync();
}

/// <summary>Moves money between two accounts.</summary>
public interface ITellerGrain : IGrainWithIntegerKey
{
    /// <summary>Books an amount into one account, and out of the other.</summary>
    [Transaction(TransactionOption.Create)]
    Task TransferAsync(int from, int to, int amount);
}

/// <summary>The state of an account.</summary>
[GenerateSerializer]
public sealed class Account
{
    /// <summary>The sum of the bookings.</summary>
    [Id(0)]
    public long Balance { get; set; }

    /// <summary>Their number.</summary>
    [Id(1)]
    public long Bookings { get; set; }
}

/// <inheritdoc cref="IAccountGrain"/>
[Reentrant]
public sealed class AccountGrain([TransactionalState("account")] ITransactionalState<Account> account)
    : Grain, IAccountGrain
{
    /// <inheritdoc/>
    public Task BookAsync(int amount) => account.PerformUpdate(state =>
    {
        state.Balance += amount;
        state.Bookings++;
    });

    /// <inheritdoc/>
    public Task<(long Balance, long Bookings)> ReadAsync() =>
        account.PerformRead(static state => (state.Balance, state.Bookings));
}

/// <inheritdoc cref="ITellerGrain"/>
public sealed class TellerGrain : Grain, ITellerGrain
{
    /// <inheritdoc/>
    public async Task TransferAsync(int from, int to, int amount)
    {
        // All transfers lock their accounts in the same order. A deadlock would last until a timeout.
        await GrainFactory.GetGrain<IAccountGrain>(Math.Min(from, to)).BookAsync(from < to ? -amount : amount);
        await GrainFactory.GetGrain<IAccountGrain>(Math.Max(from, to)).BookAsync(from < to ? amount : -amount);
    }
}
