using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;

namespace Bank.Check;

/// <summary>
/// Customers of the bank, and the balances that they expect. A customer repeats each deposit or transfer with the same
/// id until a process of the bank acknowledges it. So the expected balance of each account is exact. An
/// impatient customer asks only once. The bank must then finish the request by itself, if it has begun it.
/// </summary>
internal sealed class Ledger(HttpClient http, IReadOnlyList<BankProcess> banks, int accounts, bool isImpatient)
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<string, long> _expected = new();
    private readonly ConcurrentDictionary<Guid, Payment> _abandoned = new();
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
            var path = from is null
                ? $"accounts/{to}/deposits/{id}?amount={amount}"
                : $"transfers/{id}?from={from}&to={to}&amount={amount}";
            var answer = from == to ? "false"
                : isImpatient ? await AskAsync(banks[random.Next(banks.Count)], path, HttpMethod.Put)
                : await InsistAsync(random, path, HttpMethod.Put);
            if (answer is null)
            {
                _abandoned[id] = new(from, to, amount);
                await Task.Delay(200, CancellationToken.None);
            }
            else if (answer == "true")
            {
                Book(new(from, to, amount));
            }
        }
    }

    /// <summary>
    /// Asks once what has become of each abandoned request. The question wakes a transfer, so call this only after its
    /// reminder was due.
    /// </summary>
    /// <returns>How many have each stage.</returns>
    public async Task<Dictionary<string, int>> SettleAbandonedAsync()
    {
        var stages = new List<string>();
        foreach (var (id, payment) in _abandoned)
        {
            stages.Add(await InsistAsync(Random.Shared, $"transfers/{id}", HttpMethod.Get));
            if (stages[^1] == nameof(TransferStage.Done))
            {
                Book(payment);
            }
        }

        return stages.CountBy(stage => stage).ToDictionary();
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

    private void Book(Payment payment)
    {
        Book(payment.To, payment.Amount);
        if (payment.From is not null)
        {
            Book(payment.From, -payment.Amount);
        }
    }

    /// <summary>Repeats a request until it succeeds, each time at another process of the bank.</summary>
    /// <exception cref="TimeoutException">The request did not succeed for a minute.</exception>
    private async Task<string> InsistAsync(Random random, string path, HttpMethod method)
    {
        var bank = random.Next(banks.Count);
        var began = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(began) < Patience)
        {
            if (await AskAsync(banks[bank++ % banks.Count], path, method) is { } answer)
            {
                return answer;
            }

            Interlocked.Increment(ref _repeated);
            await Task.Delay(20);
        }

        throw new TimeoutException($"No process of the bank answered {path} within {Patience}.");
    }

    /// <returns>Null if the bank may have applied the request or not. It is safe to repeat it.</returns>
    private async Task<string?> AskAsync(BankProcess bank, string path, HttpMethod method)
    {
        try
        {
            using var request = new HttpRequestMessage(method, new Uri(bank.Url, path));
            using var response = await http.SendAsync(request);
            var answer = await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
            NoteSuccess();
            return answer;
        }
        catch (Exception failure) when (failure is HttpRequestException or TaskCanceledException or IOException)
        {
            return null;
        }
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
