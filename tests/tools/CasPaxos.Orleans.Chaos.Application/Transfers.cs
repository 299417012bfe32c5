using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.Chaos.Application;

/// <summary>"add ACCOUNT NUMBER" books a number in this account and the next. "read ACCOUNT" lists them.</summary>
internal sealed class Transfers : IFeature
{
    public void Configure(ISiloBuilder silo)
    {
        if (silo.Configuration["SkewFile"] is { } file)
        {
            silo.Services.AddSingleton<IClock>(_ => new SkewedClock(file));
        }

        silo.UseTransactions();
    }

    public async Task<string> AnswerAsync(IServiceProvider services, string[] words)
    {
        var (grains, account) = (services.GetRequiredService<IGrainFactory>(), Features.Parse(words[1]));
        if (words[0] == "read")
        {
            return string.Join(' ', await grains.GetGrain<IBookGrain>(account).ReadAsync());
        }

        await services.GetRequiredService<ITransactionClient>().RunTransaction(
            TransactionOption.Create, () => Books.BookAsync(grains, Features.Parse(words[2]), [account, account + 1]));
        return "";
    }

    /// <summary>The clock of transactions' timestamps. It is wrong by the seconds in a file.</summary>
    private sealed class SkewedClock : IClock, IDisposable
    {
        private readonly Timer _reader;
        private volatile int _seconds;

        public SkewedClock(string file) => _reader = new(
            _ => _seconds = File.Exists(file) && int.TryParse(File.ReadAllText(file), out var found) ? found : 0,
            state: null,
            dueTime: 0,
            period: 500);

        public DateTime UtcNow() => DateTime.UtcNow.AddSeconds(_seconds);

        public void Dispose() => _reader.Dispose();
    }
}

public static class Books
{
    /// <summary>Books a number in one account after the other, in the caller's transaction.</summary>
    public static async Task BookAsync(IGrainFactory grains, long number, long[] accounts)
    {
        foreach (var account in accounts)
        {
            await grains.GetGrain<IBookGrain>(account).BookAsync(number);
        }
    }
}

/// <summary>An account that keeps the numbers of its transfers.</summary>
public interface IBookGrain : IGrainWithIntegerKey
{
    [Transaction(TransactionOption.Join)]
    Task BookAsync(long number);

    /// <summary>Books a number in some accounts, of which this is the first.</summary>
    [Transaction(TransactionOption.Create)]
    Task TransferAsync(long number, long[] accounts);

    [Transaction(TransactionOption.Create)]
    Task<long[]> ReadAsync();

    /// <summary>Reads, but counts as a write, so an outdated activation cannot answer.</summary>
    [Transaction(TransactionOption.Join)]
    Task<long[]> AuditAsync();

    Task LeaveAsync();
}

[Reentrant]
public sealed class BookGrain([TransactionalState("book")] ITransactionalState<AddedNumbers> book) : Grain, IBookGrain
{
    public Task BookAsync(long number) => book.PerformUpdate(state => state.All.Add(number));

    public async Task TransferAsync(long number, long[] accounts)
    {
        await BookAsync(number);
        await Books.BookAsync(GrainFactory, number, accounts[1..]);
    }

    public Task<long[]> ReadAsync() => book.PerformRead(static state => state.All.ToArray());

    public Task<long[]> AuditAsync() => book.PerformUpdate(static state => state.All.ToArray());

    public Task LeaveAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }
}

/// <summary>Runs transactions on accounts, and has no state.</summary>
public interface IClerkGrain : IGrainWithIntegerKey
{
    [Transaction(TransactionOption.Create)]
    Task TransferAsync(long number, long[] accounts);

    /// <summary>Returns the numbers that some accounts have at one moment.</summary>
    [Transaction(TransactionOption.Create)]
    Task<List<long[]>> AuditAsync(long[] accounts);
}

[StatelessWorker, Reentrant]
public sealed class ClerkGrain : Grain, IClerkGrain
{
    public Task TransferAsync(long number, long[] accounts) => Books.BookAsync(GrainFactory, number, accounts);

    public async Task<List<long[]>> AuditAsync(long[] accounts)
    {
        var books = new List<long[]>();
        foreach (var account in accounts)
        {
            books.Add(await GrainFactory.GetGrain<IBookGrain>(account).AuditAsync());
        }

        return books;
    }
}
