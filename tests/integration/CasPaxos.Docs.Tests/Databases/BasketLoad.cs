using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.Versioning;

namespace CasPaxos.Docs.Tests.Databases;

/// <summary>Writes rising numbers into baskets, and remembers when each write was acknowledged.</summary>
[UnsupportedOSPlatform("windows")]
internal sealed class BasketLoad : IAsyncDisposable
{
    /// <summary>Of each writer. So early writes create states, and later ones change them.</summary>
    private const int Baskets = 100;

    private readonly ConcurrentQueue<(string Grain, int Number, DateTimeOffset At)> _acknowledged = [];
    private readonly CancellationTokenSource _stop = new();
    private Task _writing = Task.CompletedTask;

    public int Count => _acknowledged.Count;

    public async Task WriteAsync(ShopSilo silo, int writer, int number)
    {
        var grain = $"basket/{writer}-{number % Baskets}";
        await silo.PutAsync(grain, $"{number}");
        _acknowledged.Enqueue((grain, number, DateTimeOffset.UtcNow));
    }

    /// <summary>Starts a writer for each silo.</summary>
    public void Start(IEnumerable<ShopSilo> silos, int first) => _writing = Task.WhenAll(
        silos.Select(async (silo, writer) =>
        {
            for (var number = first; !_stop.IsCancellationRequested; number++)
            {
                await WriteAsync(silo, writer, number);
                await Task.Delay(100);
            }
        }));

    /// <summary>Throws if a write has failed.</summary>
    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await _writing;
    }

    /// <summary>Requires that some baskets have each write that was acknowledged before a moment.</summary>
    public void AssertKept(IReadOnlyDictionary<string, string> texts, DateTimeOffset moment) => Assert.DoesNotContain(
        _acknowledged.ToArray(),
        write => write.At < moment && !(texts.TryGetValue(write.Grain, out var text)
            && int.Parse(text, CultureInfo.InvariantCulture) >= write.Number));

    public async ValueTask DisposeAsync()
    {
        await StopAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }
}
