using CasPaxos.Testing;

namespace CasPaxos.Orleans.Transactions;

/// <summary>Makes transfers between random accounts, and adds the accounts up.</summary>
internal sealed class Bank(IGrainFactory grains)
{
    private const int Accounts = 32;
    private const int Tellers = 6;

    private long _committed;

    /// <summary>The transfers that were acknowledged so far.</summary>
    public long Committed => Interlocked.Read(ref _committed);

    public Task TransferAsync(int seed, CancellationToken stop) => Task.WhenAll(Enumerable.Range(0, Tellers)
        .Select(teller => TransferAsync(teller, new Random((seed * Tellers) + teller), stop)));

    /// <summary>Waits until so many further transfers are acknowledged.</summary>
    public Task WaitForAsync(int transfers)
    {
        var wanted = Committed + transfers;
        return Eventually.HoldsAsync(() => Task.FromResult(Committed >= wanted));
    }

    /// <summary>Reads all accounts while nobody transfers. Unfinished transactions are decided meanwhile.</summary>
    public async Task<(long Sum, long Transfers)> AddUpAsync()
    {
        var accounts = await Task.WhenAll(Enumerable.Range(0, Accounts).Select(async number =>
        {
            var read = await Eventually.ReachedAsync(
                async () =>
                {
                    var reading = grains.GetGrain<IAccountGrain>(number).ReadAsync();
                    await ((Task)reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                    return (Account: number, Problem: reading.Exception?.Message, Reading: reading);
                },
                static one => one.Reading.IsCompletedSuccessfully);
            return await read.Reading;
        }));
        return (accounts.Sum(static one => one.Balance), accounts.Sum(static one => one.Bookings) / 2);
    }

    private async Task TransferAsync(int teller, Random random, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            var from = random.Next(Accounts);
            var to = (from + random.Next(1, Accounts)) % Accounts;
            try
            {
                await grains.GetGrain<ITellerGrain>(teller).TransferAsync(from, to, random.Next(1, 1_000_000));
                Interlocked.Increment(ref _committed);
            }
#pragma warning disable CA1031 // A killed silo can cause any exception. The sum must be right with either outcome.
            catch (Exception)
#pragma warning restore CA1031
            {
                await Task.Delay(50, CancellationToken.None);
            }
        }
    }
}
