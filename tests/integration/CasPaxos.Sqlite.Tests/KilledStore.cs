using System.Text;
using CasPaxos.Registers;
using CasPaxos.Testing;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>
/// The files that a killed node has left. They have small and large registers, changed and erased ones, and free pages.
/// The old registers are in the file, and the new ones only in the log.
/// </summary>
public sealed class KilledStore : IAsyncLifetime
{
    /// <summary>The register of the last commit, which has changed it.</summary>
    public const string Last = "new/0007";

    public Guid ClusterId { get; private set; }

    /// <summary>The latest value of each register that exists.</summary>
    public SortedDictionary<string, string> Values { get; } = new(StringComparer.Ordinal);

    internal Image Image { get; private set; } = null!;

    public static string ValueOf(string key, int round) =>
        $"round {round} of {key}." + new string(
            'v', (key[^2..], round) switch { ("50", _) or ("61", 1) => 20_000, ("51", _) => 1_500, _ => 0 });

    public async ValueTask InitializeAsync()
    {
        await using var stores = await TestStores.CreateAsync(inMemory: true);
        ClusterId = stores.Configuration.ClusterId;
        await WriteAsync(stores, "old", Enumerable.Range(0, 600), round: 0);
        await WriteAsync(stores, "old", Enumerable.Range(0, 50), round: 1);
        await stores.ReopenAsync();
        await EraseAsync(stores, Enumerable.Range(300, 150));
        await stores.ReopenAsync(options => options with { GenerationBytes = 1 << 22 });
        await EraseAsync(stores, Enumerable.Range(450, 3));
        await WriteAsync(stores, "old", Enumerable.Range(60, 5), round: 1);
        for (var i = 0; i < 60; i++)
        {
            await WriteAsync(stores, "new", [i], round: 0);
        }

        await WriteAsync(stores, "new", [7], round: 1);
        Image = await Image.TakeAsync(stores);
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private async Task WriteAsync(TestStores stores, string prefix, IEnumerable<int> numbers, int round)
    {
        var client = new RegisterClient(stores.Configuration, [stores.Acceptor], options: PatientOptions.Client);
        foreach (var keys in numbers.Select(number => $"{prefix}/{number:0000}").Chunk(50))
        {
            Array.ForEach(keys, key => Values[key] = ValueOf(key, round));
            var outcomes = await Task.WhenAll(
                keys.Select(key => client.PutAsync(new RegisterKey(key), Encoding.UTF8.GetBytes(Values[key]))));
            Assert.All(outcomes, outcome => Assert.IsType<Outcome.Applied>(outcome));
        }
    }

    private async Task EraseAsync(TestStores stores, IEnumerable<int> numbers)
    {
        foreach (var key in numbers.Select(number => $"old/{number:0000}"))
        {
            var ballot = B(Ballot.CounterAt(DateTimeOffset.UtcNow.AddMinutes(1))); // Above the ceiling.
            await stores.Acceptor.AcceptAsync(key, ballot, Tombstone);
            await stores.Acceptor.EraseAsync(key, ballot);
            Values.Remove(key);
        }
    }
}
