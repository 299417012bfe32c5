using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;

namespace Bank.Check;

/// <summary>
/// Customers of the bank, and the balances that they expect. A customer repeats each deposit or transfer with the same
/// id until a process of the bank acknowledges it. So the expected balance of each account is exact.
/// </summary>
internal sealed class Ledger(HttpClient http, IReadOnlyList<BankProcess> banks, int accounts)
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<string, long> _expected = new();
    private long _acknowledged;
    private long _repeated;
    private long _latest = Stopwatch.GetTimestamp();
    private long _longest;

    /// <summary>The number of requests that were acknowledged.</summary>
    public long Acknowledged => Interlocked.Read(ref _acknowledged);

    /// <summary>The number of requests that were not acknowledged, and were repeated.</summary>
    public long Repeated => Interlocked.Read(ref _repeated);

    /// <summary>Returns the longest time without an acknowledged request since the last call.</summary>
    public TimeSpan TakeLongestPause()
    {
        Interlocked.Exchange(ref _latest, Stopwatch.GetTimestamp());
        return TimeSpan.FromTicks(Interlocked.Exchange(ref _longest, 0));
    }

    /// <summary>Runs one customer until it must stop. The customer finishes the current request first.</summary>
    public async Task TradeAsync(int customer, CancellationToken stop)
    {
        var random = new Random(customer);
        while (!stop.IsCancellationRequested)
        {
            var id = Guid.NewGuid();
            var amount = random.Next(1, 100);
            var to = Account(random);
            var from = random.Next(2) == 0 ? null : Account(random);
            if (from is null)
            {
                await InsistAsync(random, $"accounts/{to}/deposits/{id}?amount={amount}");
                Book(to, amount);
            }
            else if (from != to
                && await InsistAsync(random, $"transfers/{id}?from={from}&to={to}&amount={amount}") == "true")
            {
                Book(from, -amount);
                Book(to, amount);
            }
        }
    }

    /// <summary>Compares every balance, history and statement with the acknowledged deposits and transfers.</summary>
    /// <returns>One message for each wrong account.</returns>
    public async Task<IReadOnlyList<string>> AuditAsync() =>
    [
        .. (await Task.WhenAll(Enumerable.Range(0, accounts).Select(number => AuditAsync($"account-{number}"))))
            .OfType<string>(),
    ];

    private async Task<string?> AuditAsync(string account)
    {
        var expected = _expected.GetValueOrDefault(account);
        var balance = await ReadAsync<long>($"accounts/{account}");
        var history = (await ReadAsync<Booking[]>($"accounts/{account}/history")).Sum(booking => booking.Amount);

        // The stream may still be delivering.
        var began = Stopwatch.GetTimestamp();
        long statement;
        while ((statement = await ReadAsync<long>($"accounts/{account}/statement")) != expected
            && Stopwatch.GetElapsedTime(began) < Patience)
        {
            await Task.Delay(250);
        }

        return (balance, history, statement) == (expected, expected, expected)
            ? null
            : $"{account} must have {expected}, but its balance is {balance}, its history {history}, and its " +
                $"statement {statement}";
    }

    private async Task<T> ReadAsync<T>(string path) => JsonSerializer.Deserialize<T>(
        await InsistAsync(Random.Shared, path, HttpMethod.Get), JsonSerializerOptions.Web)!;

    private string Account(Random random) => $"account-{random.Next(accounts)}";

    private void Book(string account, long amount) => _expected.AddOrUpdate(account, amount, (_, sum) => sum + amount);

    /// <summary>Repeats a request until it succeeds, each time at another process of the bank.</summary>
    /// <exception cref="TimeoutException">The request did not succeed for a minute.</exception>
    private async Task<string> InsistAsync(Random random, string path, HttpMethod? method = null)
    {
        var bank = random.Next(banks.Count);
        var began = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(began) < Patience)
        {
            try
            {
                using var request = new HttpRequestMessage(
                    method ?? HttpMethod.Put, new Uri(banks[bank++ % banks.Count].Url, path));
                using var response = await http.SendAsync(request);
                if (response.IsSuccessStatusCode)
                {
                    NoteSuccess();
                    return await response.Content.ReadAsStringAsync();
                }
            }
            catch (Exception failure) when (failure is HttpRequestException or TaskCanceledException or IOException)
            {
                // The bank may have applied the request or not. It is safe to repeat it with the same id.
            }

            Interlocked.Increment(ref _repeated);
            await Task.Delay(20);
        }

        throw new TimeoutException($"No process of the bank answered {path} within {Patience}.");
    }

    private void NoteSuccess()
    {
        Interlocked.Increment(ref _acknowledged);
        var now = Stopwatch.GetTimestamp();
        var pause = Stopwatch.GetElapsedTime(Interlocked.Exchange(ref _latest, now), now).Ticks;
        long longest;
        do
        {
            longest = Interlocked.Read(ref _longest);
        }
        while (pause > longest && Interlocked.CompareExchange(ref _longest, pause, longest) != longest);
    }
}
