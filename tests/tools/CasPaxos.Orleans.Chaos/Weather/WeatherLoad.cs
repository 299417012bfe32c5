using System.Collections.Concurrent;
using CasPaxos.Orleans.Chaos.Application;

namespace CasPaxos.Orleans.Chaos;

/// <summary>Adds numbers to the states of grains, through all silos, and remembers the acknowledged ones.</summary>
internal sealed class WeatherLoad(WeatherSilos silos) : IDisposable
{
    private const int Grains = 24;

    private readonly HttpClient _http =
        new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(5) };

    private readonly ConcurrentBag<long> _acknowledged = [];
    private long _last;

    public Task RunAsync(CancellationToken stop) =>
        Task.WhenAll(Enumerable.Range(0, WeatherSilos.Count).Select(async silo =>
        {
            for (; !stop.IsCancellationRequested; await Task.Delay(300, CancellationToken.None))
            {
                var number = Interlocked.Increment(ref _last);
                if (await AskAsync(silo, $"add {number % Grains} {number}") is not null)
                {
                    _acknowledged.Add(number);
                }
            }
        }));

    /// <summary>Reads each grain twice. The first read deactivates it, so the second one has what is stored.</summary>
    public async Task<string> CheckAsync()
    {
        await Task.WhenAll(Enumerable.Range(0, Grains).Select(ReadAsync));
        var stored = (await Task.WhenAll(Enumerable.Range(0, Grains).Select(ReadAsync))).SelectMany(static all => all);
        var lost = _acknowledged.Except(stored).Order().ToList();
        Expect.That(!_acknowledged.IsEmpty, "No write was acknowledged.");
        Expect.That(lost.Count == 0, $"{lost.Count} acknowledged numbers are lost: {string.Join(' ', lost.Take(20))}");
        return $"{_acknowledged.Count} of {_last} writes were acknowledged, and none of them is lost.";
    }

    public void Dispose() => _http.Dispose();

    private async Task<IEnumerable<long>> ReadAsync(int grain)
    {
        for (var tries = 0; ; tries++, await Task.Delay(1000))
        {
            Expect.That(tries < 60, $"Grain {grain} has not recovered.");
            if (await AskAsync(grain % WeatherSilos.Count, $"read {grain}") is { } numbers)
            {
                return numbers.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(Features.Parse);
            }
        }
    }

    /// <summary>Returns null if the silo fails or is silent.</summary>
    private async Task<string?> AskAsync(int silo, string request)
    {
        try
        {
            using var content = new StringContent(request);
            using var answer = await _http.PostAsync(new Uri(silos.UrlOf(silo), Features.States), content);
            return answer.IsSuccessStatusCode ? await answer.Content.ReadAsStringAsync() : null;
        }
        catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException)
        {
            return null;
        }
    }
}
