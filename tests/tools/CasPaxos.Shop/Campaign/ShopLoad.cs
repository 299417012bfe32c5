using System.Collections.Concurrent;

namespace CasPaxos.Shop;

/// <summary>Customers who change their own grains, and then look for the change in the view of any silo.</summary>
internal sealed class ShopLoad : IAsyncDisposable
{
    private const int Writers = 8;
    private const int KeysOfWriter = 300;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly IGrainFactory _grains;
    private readonly Task _running;
    private volatile bool _isOver;
    private int _reads;

    public ShopLoad(IGrainFactory grains, int seed)
    {
        _grains = grains;
        _running = Task.WhenAll(Keys.Chunk(KeysOfWriter).Select((own, i) => RunAsync(own, new((seed * Writers) + i))));
    }

    public static string[] Keys { get; } = [.. Enumerable.Range(0, Writers * KeysOfWriter).Select(key => $"key{key}")];

    public int Reads => _reads;

    public ConcurrentQueue<string> StaleReads { get; } = [];

    public async ValueTask DisposeAsync()
    {
        _isOver = true;
        await _running;
    }

    private async Task RunAsync(string[] keys, Random random)
    {
        var inDoubt = new HashSet<(string Key, long Total)>();
        for (var amount = 1L; !_isOver; amount++)
        {
            // Most writes go to a few keys. A later write would hide that one of the others was missed.
            var key = keys[random.Next(random.Next(3) == 0 ? keys.Length : 5)];
            await WriteAsync(key, amount, total: random.Next(8) == 0 ? 0 : amount, inDoubt)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.Delay(random.Next(200));
        }
    }

    /// <summary>A call without an answer may arrive after a later one. Only then may a row differ.</summary>
    private async Task WriteAsync(string key, long amount, long total, HashSet<(string, long)> inDoubt)
    {
        var order = _grains.GetGrain<IOrderGrain>(key);
        await _grains.GetGrain<IAccount>(key).DepositAsync(amount).WaitAsync(Patience);
        try
        {
            await (total == 0 ? order.ClearAsync() : order.SetAsync("Oslo", total)).WaitAsync(Patience);
        }
        catch
        {
            inDoubt.Add((key, total));
            throw;
        }

        var seen = await _grains.GetGrain<IViewReaderGrain>(Guid.NewGuid()).FindAsync(key, amount).WaitAsync(Patience);
        Interlocked.Increment(ref _reads);
        if (!seen.HasDeposit || (seen.Total != total && !inDoubt.Contains((key, seen.Total))))
        {
            StaleReads.Enqueue($"After the total {total} and the deposit {amount}, a view shows {seen} for {key}.");
        }
    }
}
