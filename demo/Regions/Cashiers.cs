using System.Collections.Concurrent;
using CasPaxos.Testing;

namespace CasPaxos.Demo;

/// <summary>Counts sales through the shop's client in each region, and remembers what it has acknowledged.</summary>
internal sealed class Cashiers(MachineRoom room, HttpClient http)
{
    /// <summary>So many tills of a region take turns, so that a call seldom waits for its grain.</summary>
    public const int Tills = 100;

    private readonly ConcurrentDictionary<string, ConcurrentQueue<long>> _acknowledged = [];

    /// <summary>Begins the names of the tills in use.</summary>
    public string Series { get; set; } = "";

    /// <summary>The region whose grains may run elsewhere; null for none.</summary>
    public string? Lost { get; set; }

    /// <summary>Counts a sale in one of the region's active grains.</summary>
    public Task SellAsync(string region, int call) => SellAsync(region, $"{Series}-{region}-{call % Tills}");

    /// <summary>Counts a sale in a new grain.</summary>
    public Task OpenAsync(string region) => SellAsync(region, $"new-{Guid.NewGuid():n}");

    /// <summary>Ends when a region can read some tills of a lost one, enough to have some on each silo.</summary>
    public Task WaitForTakeOverAsync(string lost, string region) => Eventually.HoldsAsync(async () =>
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(2));
        var reads = Task.WhenAll(Enumerable.Range(0, 10)
            .Select(till => http.GetStringAsync(UrlOf(region, $"{Series}-{lost}-{till}"), limit.Token)));
        await ((Task)reads).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return reads.IsCompletedSuccessfully;
    });

    /// <summary>Reads every till from the storage.</summary>
    /// <exception cref="InvalidOperationException">A sale is lost.</exception>
    public async Task<string> CheckAsync(string region)
    {
        await Parallel.ForEachAsync(_acknowledged, new ParallelOptions { MaxDegreeOfParallelism = 200 }, CheckAsync);
        return $"All {_acknowledged.Values.Sum(static sales => sales.Count):N0} acknowledged sales are stored, in "
            + $"{_acknowledged.Count:N0} grains";

        async ValueTask CheckAsync(KeyValuePair<string, ConcurrentQueue<long>> till, CancellationToken stop)
        {
            var sales = till.Value.ToList();
            var stored = await Eventually.ReachedAsync(
                async () =>
                {
                    using var answer = await http.GetAsync(UrlOf(region, till.Key), stop);
                    return answer.IsSuccessStatusCode ? await answer.Content.ReadFromJsonAsync<long?>(stop) : null;
                },
                static count => count is not null);

            // After a lost write, the count is too low, or a later sale has got the same number.
            if (sales.Exists(number => number > stored) || sales.Distinct().Count() < sales.Count)
            {
                throw new InvalidOperationException(
                    $"Till {till.Key} has stored {stored} sales, but has acknowledged {string.Join(", ", sales)}.");
            }
        }
    }

    private async Task SellAsync(string region, string till)
    {
        using var answer = await http.PostAsync(UrlOf(region, till), content: null);
        var sale = (await answer.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<Sale>())!;
        _acknowledged.GetOrAdd(till, static _ => new()).Enqueue(sale.Number);
        if (sale.Zone != region && region != Lost)
        {
            throw new InvalidOperationException($"Till {till} was opened in {region}, but runs in {sale.Zone}.");
        }
    }

    private Uri UrlOf(string region, string till) =>
        new($"http://{room.AddressOf(region)}:{Customers.Port}/tills/{till}");

    private sealed record Sale(long Number, string Zone);
}
