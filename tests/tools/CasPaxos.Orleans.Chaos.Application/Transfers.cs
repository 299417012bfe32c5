using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.Chaos.Application;

/// <summary>"add ACCOUNT NUMBER" books a number in this account and the next. "read ACCOUNT" lists them.</summary>
internal sealed class Transfers : IFeature
{
    public void Configure(ISiloBuilder silo) => silo.UseTransactions();

    public async Task<string> AnswerAsync(IServiceProvider services, string[] words)
    {
        var (grains, account) = (services.GetRequiredService<IGrainFactory>(), Features.Parse(words[1]));
        if (words[0] == "read")
        {
            return string.Join(' ', await grains.GetGrain<IBookGrain>(account).ReadAsync());
        }

        await services.GetRequiredService<ITransactionClient>().RunTransaction(TransactionOption.Create, async () =>
        {
            await grains.GetGrain<IBookGrain>(account).BookAsync(Features.Parse(words[2]));
            await grains.GetGrain<IBookGrain>(account + 1).BookAsync(Features.Parse(words[2]));
        });
        return "";
    }
}

public interface IBookGrain : IGrainWithIntegerKey
{
    [Transaction(TransactionOption.Join)]
    Task BookAsync(long number);

    [Transaction(TransactionOption.Create)]
    Task<long[]> ReadAsync();
}

[Reentrant]
public sealed class BookGrain([TransactionalState("book")] ITransactionalState<AddedNumbers> book) : Grain, IBookGrain
{
    public Task BookAsync(long number) => book.PerformUpdate(state => state.All.Add(number));

    public Task<long[]> ReadAsync() => book.PerformRead(static state => state.All.ToArray());
}
