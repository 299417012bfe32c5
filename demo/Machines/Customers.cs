using System.Net;
using System.Net.Http.Json;
using CasPaxos.Testing;

namespace CasPaxos.Demo;

/// <summary>Uses the shop over HTTP, and remembers what it has acknowledged.</summary>
internal sealed class Customers : IDisposable
{
    public const int Baskets = 30;
    public const int Port = 8080;

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly SortedSet<string> _items = new(StringComparer.Ordinal);
    private bool _haveWished;

    /// <summary>Returns the health of the shop on a machine; null if it does not answer.</summary>
    public async Task<string?> HealthAsync(IPAddress machine)
    {
        try
        {
            using var answer = await _http.GetAsync(UrlOf(machine, "health/ready"));
            return await answer.Content.ReadAsStringAsync();
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    /// <summary>Adds the item to every basket, through each of these machines in turn.</summary>
    public async Task AddAsync(string item, IPAddress[] machines)
    {
        await EachAsync(basket => PutAsync(machines[basket % machines.Length], $"baskets/{basket}/items/{item}"));
        _items.Add(item);
    }

    /// <summary>Leaves a wish in every basket.</summary>
    public async Task WishAsync(IPAddress machine)
    {
        await EachAsync(basket => PutAsync(machine, $"baskets/{basket}/wish/wish-{basket}"));
        _haveWished = true;
    }

    /// <summary>Checks the content of every basket, and waits until a reminder has reached each of them.</summary>
    /// <returns>What was found, in words.</returns>
    /// <exception cref="InvalidOperationException">Something is missing.</exception>
    public async Task<string> CheckAsync(IPAddress machine)
    {
        await EachAsync(basket => Eventually.HoldsAsync(async () =>
        {
            var seen = (await _http.GetFromJsonAsync<Basket>(UrlOf(machine, $"baskets/{basket}")))!;
            var wish = _haveWished ? $"wish-{basket}" : null;
            if (!seen.Items.SequenceEqual(_items) || !seen.Reminders.SequenceEqual(_items) || seen.Wish != wish)
            {
                throw new InvalidOperationException(
                    $"Basket {basket} has the items [{string.Join(' ', seen.Items)}], the reminders "
                    + $"[{string.Join(' ', seen.Reminders)}] and the wish [{seen.Wish}]. Expected were "
                    + $"[{string.Join(' ', _items)}] and [{wish}].");
            }

            await Task.Delay(seen.Reminded ? TimeSpan.Zero : TimeSpan.FromMilliseconds(500));
            return seen.Reminded;
        }));
        return $"{Baskets} baskets have {string.Join(", ", _items)}{(_haveWished ? " and their wishes" : "")}; "
            + $"{Baskets * _items.Count} reminders exist, and each basket gets their ticks";
    }

    public void Dispose() => _http.Dispose();

    private static Task EachAsync(Func<int, Task> work) => Task.WhenAll(Enumerable.Range(0, Baskets).Select(work));

    private static Uri UrlOf(IPAddress machine, string path) => new($"http://{machine}:{Port}/{path}");

    /// <summary>Repeats the request: calls to a lost silo fail until Orleans has declared it dead.</summary>
    private Task<HttpStatusCode> PutAsync(IPAddress machine, string path) => Eventually.ReachedAsync(
        async () =>
        {
            using var answer = await _http.PutAsync(UrlOf(machine, path), content: null);
            return answer.StatusCode;
        },
        status => status == HttpStatusCode.OK);

    private sealed record Basket(string[] Items, string? Wish, string[] Reminders, bool Reminded);
}
