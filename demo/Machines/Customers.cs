using System.Net;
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
    private volatile int _orders;

    /// <summary>The orders that the shop has acknowledged. They are numbered, and go to the baskets in turn.</summary>
    public int Orders => _orders;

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

    /// <summary>Places one order a second, each after the one before is acknowledged.</summary>
    /// <param name="machines">Returns the machines that run now.</param>
    /// <param name="stop">Ends the work after the present order.</param>
    public async Task OrderAsync(Func<IPAddress[]> machines, CancellationToken stop)
    {
        for (; !stop.IsCancellationRequested; await Task.Delay(TimeSpan.FromSeconds(1), CancellationToken.None))
        {
            await PutAsync(() => Random.Shared.GetItems(machines(), 1)[0], PathOf(order: _orders));
            _orders++;
        }
    }

    /// <summary>Forgets the latest orders, so that as many are left as a restored backup has.</summary>
    /// <param name="machine">A machine of the restored shop.</param>
    /// <param name="least">The orders that were acknowledged before the backup.</param>
    /// <param name="most">The orders that were sent before its end.</param>
    public async Task GoBackAsync(IPAddress machine, int least, int most)
    {
        var baskets = await Task.WhenAll(Enumerable.Range(0, Baskets).Select(basket => ReadAsync(machine, basket)));
        _orders = baskets.Sum(basket => basket.Items.Except(_items).Count());
        if (_orders < least || _orders > most)
        {
            throw new InvalidOperationException($"The backup has {_orders} orders, but must have {least} to {most}.");
        }

        // An order that was under way may have its item, but not yet its reminder.
        await (_orders > least ? PutAsync(machine, PathOf(order: _orders - 1)) : Task.CompletedTask);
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
            var seen = await ReadAsync(machine, basket);
            var orders = Enumerable.Range(0, _orders).Where(order => order % Baskets == basket).Select(ItemOf);
            string[] items = [.. _items.Concat(orders).Order(StringComparer.Ordinal)];
            var wish = _haveWished ? $"wish-{basket}" : null;
            if (!seen.Items.SequenceEqual(items) || !seen.Reminders.SequenceEqual(items) || seen.Wish != wish)
            {
                throw new InvalidOperationException(
                    $"Basket {basket} has the items [{string.Join(' ', seen.Items)}], the reminders "
                    + $"[{string.Join(' ', seen.Reminders)}] and the wish [{seen.Wish}]. Expected were "
                    + $"[{string.Join(' ', items)}] and [{wish}].");
            }

            await Task.Delay(seen.Reminded ? TimeSpan.Zero : TimeSpan.FromMilliseconds(500));
            return seen.Reminded;
        }));
        return $"{Baskets} baskets have {string.Join(", ", _items)}{(_haveWished ? " and their wishes" : "")}"
            + (_orders > 0 ? $" and {_orders} orders" : "")
            + $"; {(Baskets * _items.Count) + _orders} reminders exist, and each basket gets their ticks";
    }

    public void Dispose() => _http.Dispose();

    private static Task EachAsync(Func<int, Task> work) => Task.WhenAll(Enumerable.Range(0, Baskets).Select(work));

    private static Uri UrlOf(IPAddress machine, string path) => new($"http://{machine}:{Port}/{path}");

    private static string ItemOf(int order) => $"order{order:0000}";

    private static string PathOf(int order) => $"baskets/{order % Baskets}/items/{ItemOf(order)}";

    private async Task<Basket> ReadAsync(IPAddress machine, int basket) =>
        (await _http.GetFromJsonAsync<Basket>(UrlOf(machine, $"baskets/{basket}")))!;

    private Task<HttpStatusCode?> PutAsync(IPAddress machine, string path) => PutAsync(() => machine, path);

    /// <summary>Repeats the request: calls to a lost silo fail until Orleans has declared it dead.</summary>
    private Task<HttpStatusCode?> PutAsync(Func<IPAddress> machine, string path) => Eventually.ReachedAsync(
        async () =>
        {
            try
            {
                using var answer = await _http.PutAsync(UrlOf(machine(), path), content: null);
                return answer.StatusCode;
            }
            catch (HttpRequestException failure)
            {
                return failure.StatusCode; // The silo was killed, or does not listen yet.
            }
        },
        status => status == HttpStatusCode.OK);

    private sealed record Basket(string[] Items, string? Wish, string[] Reminders, bool Reminded);
}
