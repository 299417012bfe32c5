using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.GrainStorage.Tests.Transactions;

/// <summary>Books the numbers of transfers, in one of its states.</summary>
public interface IBookGrain : IGrainWithStringKey
{
    [Transaction(TransactionOption.Join)]
    Task BookAsync(string state, int number);

    [Transaction(TransactionOption.Join)]
    Task<int[]> ReadAsync(string state);

    Task ActivateAsync();

    /// <summary>Ends the activation as after an error, so its transactions are not drained.</summary>
    Task DeactivateAsync();

    /// <summary>Ends the activation in the usual way.</summary>
    Task LeaveAsync();

    /// <summary>Begins a transaction, ends the activation, and only then reads.</summary>
    [Transaction(TransactionOption.Create)]
    Task<int[]> EndAndReadAsync(string state, bool isDrained);
}

[GenerateSerializer]
public sealed class Book
{
    [Id(0)]
    public List<int> Numbers { get; set; } = [];
}

/// <summary>Tells its scene when an activation begins and ends.</summary>
internal abstract class SceneGrain(Bank bank) : Grain, IBookGrain
{
    protected Bank Bank => bank;

    public abstract Task BookAsync(string state, int number);

    public abstract Task<int[]> ReadAsync(string state);

    public Task ActivateAsync() => Task.CompletedTask;

    public Task DeactivateAsync()
    {
        GrainContext.Deactivate(new(DeactivationReasonCode.ApplicationError, "The scene wants it."));
        return Task.CompletedTask;
    }

    public Task LeaveAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    public async Task<int[]> EndAndReadAsync(string state, bool isDrained)
    {
        await (isDrained ? LeaveAsync() : DeactivateAsync());
        return await ReadAsync(state);
    }

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        bank.Find(this.GetPrimaryKeyString()).Scene?.Activations.Enqueue(GrainContext);
        return Task.CompletedTask;
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        var (scene, account) = bank.Find(this.GetPrimaryKeyString());
        scene?.Notice($"ended {account}");
        return Task.CompletedTask;
    }
}

internal abstract class TwoBooksGrain(Bank bank, ITransactionalState<Book> main, ITransactionalState<Book> spare)
    : SceneGrain(bank)
{
    public override Task BookAsync(string state, int number) =>
        Choose(state).PerformUpdate(book => book.Numbers.Add(number));

    public override Task<int[]> ReadAsync(string state) =>
        Choose(state).PerformRead(static book => book.Numbers.ToArray());

    private ITransactionalState<Book> Choose(string state) => state == Bank.Spare ? spare : main;
}

[Reentrant]
internal sealed class PlainBookGrain(
    Bank bank,
    [TransactionalState(Bank.Main)] ITransactionalState<Book> main,
    [TransactionalState(Bank.Spare)] ITransactionalState<Book> spare) : TwoBooksGrain(bank, main, spare);

/// <summary>Each silo that calls it may make an activation of its own, on any silo.</summary>
[Reentrant, GrainDirectory(SplitDirectory.Name)]
internal sealed class SplitBookGrain(
    Bank bank,
    [TransactionalState(Bank.Main)] ITransactionalState<Book> main,
    [TransactionalState(Bank.Spare)] ITransactionalState<Book> spare) : TwoBooksGrain(bank, main, spare);

/// <summary>Books outside of Orleans, when the transfer commits.</summary>
[Reentrant]
internal sealed class CommitterGrain(Bank bank, [TransactionCommitter(Bank.Main)] ITransactionCommitter<Bank> committer)
    : SceneGrain(bank)
{
    public override Task BookAsync(string state, int number) =>
        committer.OnCommit(new OutsideBooking { Key = this.GetPrimaryKeyString(), Number = number });

    public override Task<int[]> ReadAsync(string state) =>
        Task.FromResult(Bank.Find(this.GetPrimaryKeyString()).Scene!.Outside.ToArray());
}

[GenerateSerializer]
internal sealed class OutsideBooking : ITransactionCommitOperation<Bank>
{
    [Id(0)]
    public string Key { get; set; } = "";

    [Id(1)]
    public int Number { get; set; }

    public async Task<bool> Commit(Guid transactionId, Bank service)
    {
        var scene = service.Find(Key).Scene!;
        var commits = await scene.PassAsync($"book outside {Number}");
        if (commits)
        {
            scene.Outside.Enqueue(Number);
        }

        return commits;
    }
}
