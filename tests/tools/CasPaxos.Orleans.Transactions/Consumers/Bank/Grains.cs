using Orleans.Concurrency;
using Orleans.Transactions.Abstractions;

namespace Books;

[GenerateSerializer]
public sealed class Book
{
    [Id(0)]
    public List<int> Numbers { get; set; } = [];
}

[Reentrant]
public sealed class BookGrain([TransactionalState("book")] ITransactionalState<Book> book) : Grain, IBookGrain
{
    public Task BookAsync(int number) => book.PerformUpdate(state => state.Numbers.Add(number));

    public async Task TransferAsync(int number, long[] accounts)
    {
        await BookAsync(number);
        foreach (var account in accounts[1..])
        {
            await GrainFactory.GetGrain<IBookGrain>(account).BookAsync(number);
        }
    }

    public Task<int> CountAsync() => book.PerformRead(state => state.Numbers.Count);

    public Task<int[]> AuditAsync() => book.PerformUpdate(state => state.Numbers.ToArray());

    public Task LeaveAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }
}

[StatelessWorker, Reentrant]
public sealed class ClerkGrain : Grain, IClerkGrain
{
    public async Task TransferAsync(int number, long[] accounts)
    {
        foreach (var account in accounts)
        {
            await GrainFactory.GetGrain<IBookGrain>(account).BookAsync(number);
        }
    }

    public async Task<List<int[]>> AuditAsync(long[] accounts)
    {
        var books = new List<int[]>();
        foreach (var account in accounts)
        {
            books.Add(await GrainFactory.GetGrain<IBookGrain>(account).AuditAsync());
        }

        return books;
    }
}
