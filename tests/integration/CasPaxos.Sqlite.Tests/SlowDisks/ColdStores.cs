using CasPaxos.Registers.Acceptors;
using CasPaxos.Sqlite.Storage;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests.SlowDisks;

/// <summary>Makes stores whose rows were written in a random order, and whose reads count as slow.</summary>
internal static class ColdStores
{
    public static ScanRequest All { get; } = new(1, "", After: null, 10_000) { WithValues = true };

    public static string KeyOf(int number) => $"key/{number:0000}";

    public static string ValueOf(int number) => $"aa{number}".PadRight(1000, 'a');

    public static async Task<TestStores> CreateAsync(int rows, FaultyFiles? files = null)
    {
        var stores = await TestStores.CreateAsync(inMemory: true);
        var numbers = Enumerable.Range(0, rows).ToArray();
        new Random(rows).Shuffle(numbers);
        foreach (var some in numbers.Chunk(20))
        {
            await stores.Acceptor.AskAsync([.. some.Select(i => AcceptCall(KeyOf(i), B(1), ValueOf(i)))], default);
        }

        await stores.ReopenAsync(usual => usual with { IsCold = true, Files = files, GenerationBytes = 1 << 20 });
        await stores.Acceptor.StatusAsync(default);
        return stores;
    }

    /// <summary>Changes a byte in the value of a row, while the store is closed.</summary>
    public static async Task DamageAsync(this TestStores stores, int number)
    {
        await stores.CloseAsync();
        var file = await File.ReadAllBytesAsync(stores.Options[0].Path);
        for (int at; (at = file.AsSpan().IndexOf(System.Text.Encoding.UTF8.GetBytes($"aa{number}a"))) >= 0;)
        {
            file[at]++;
        }

        await File.WriteAllBytesAsync(stores.Options[0].Path, file);
        stores.Open();
    }

    public static Task<Store> OpenedAsync(this TestStores stores) => stores.Acceptor.RunAsync(Task.FromResult, default);

    public static IEnumerable<string> Values(this IEnumerable<ScannedRow> rows) =>
        rows.Select(static row => System.Text.Encoding.UTF8.GetString(row.Value.Span));
}
