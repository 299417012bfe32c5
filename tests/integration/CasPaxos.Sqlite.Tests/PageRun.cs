using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using CasPaxos.Acceptors;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Purging;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Tests;

/// <summary>
/// One seed: rows are written and replaced, the large ones are packed, and each page of the file is scrubbed. Every row
/// must keep its content, and nothing may be left of the replaced ones.
/// </summary>
internal sealed class PageRun(int seed)
{
    private const int Keys = 400;
    private const string Secret = "SECRET";

    private static readonly int[] Sizes = [60, 400, 600, 1_000, 1_000, 1_000, 5_000, 9_000, 30_000];

    private readonly Random _random = new(seed);
    private readonly string?[] _values = new string?[Keys];

    /// <returns>The violation; null for none.</returns>
    public static async Task<string?> RunAsync(int seed)
    {
        var run = new PageRun(seed);
        await using var stores = await TestStores.CreateAsync(inMemory: true);
        try
        {
            await UseAsync(stores, run.Fill);
            await stores.CloseAsync();
            var file = Scrub(await File.ReadAllBytesAsync(stores.Options[0].Path));
            await File.WriteAllBytesAsync(stores.Options[0].Path, file);
            stores.Open();
            return file.AsSpan().IndexOf(Encoding.UTF8.GetBytes(Secret)) >= 0
                ? "the file has a replaced value"
                : await UseAsync(stores, run.FindViolation);
        }
        catch (StoreException failure)
        {
            return failure.Message;
        }
    }

    private static Task<T> UseAsync<T>(TestStores stores, Func<Connection, T> use) =>
        SharedStore.UseAsync(stores.Options[0], store => store.WriteAsync(step => use(step.Connection)));

    private static RegisterKey KeyOf(int number) => new($"key/{number}");

    private static byte[] Scrub(byte[] file)
    {
        var (scrubber, scrubbed) = (new PageScrubber(number => PageOf(file, number).ToArray()), file.ToArray());
        for (var number = 1u; number <= scrubber.Count; number++)
        {
            if (scrubber.Scrub(number) is { } page)
            {
                var content = page.AsSpan(..^CheckedFiles.ReservedBytes);
                var checksum = XxHash3.HashToUInt64(content, LogFormat.OffsetOfPage(number));
                BinaryPrimitives.WriteUInt64LittleEndian(page.AsSpan(content.Length), checksum);
                page.CopyTo(PageOf(scrubbed, number));
            }
        }

        return scrubbed;
    }

    private static Span<byte> PageOf(byte[] file, uint number) =>
        file.AsSpan((int)LogFormat.OffsetOfPage(number), LogFormat.PageBytes);

    private bool Fill(Connection connection)
    {
        var (rows, keys) = (new RegisterTable(connection), Enumerable.Range(0, Keys).ToList());
        keys.ForEach(key => Write(rows, key, _random.Next(2) == 0 ? Secret : $"kept {key}"));
        keys.FindAll(key => _values[key]!.StartsWith(Secret, StringComparison.Ordinal))
            .ForEach(key => Write(rows, key, _random.Next(2) == 0 ? null : $"new {key}"));
        for (var (after, through) = (0L, LargeTablePacker.FindLastId(connection)); after < through;)
        {
            (var ids, after) = LargeTablePacker.Choose(connection, after, through);
            LargeTablePacker.Move(connection, ids);
        }

        return true;
    }

    private void Write(RegisterTable rows, int key, string? word)
    {
        var bytes = _random.GetItems(Sizes, 1)[0] * _random.Next(80, 120) / 100;
        var value = _values[key] = word is null ? null : string.Concat(Enumerable.Repeat(word, bytes / word.Length));
        var ballot = new Ballot(1, new ProposerId(Guid.AllBitsSet));
        rows.Write(KeyOf(key), value is null ? null : new AcceptorRow(ballot, ballot, Encoding.UTF8.GetBytes(value)));
    }

    private string? FindViolation(Connection connection)
    {
        var rows = new RegisterTable(connection);
        return connection.Ask("PRAGMA integrity_check") is not "ok" and var damage ? damage
            : Enumerable.Range(0, Keys).Where(key => Read(key) != _values[key])
                .Select(static key => $"{KeyOf(key)} has changed").FirstOrDefault();

        string? Read(int key) => rows.Read(KeyOf(key)) is { } row ? Encoding.UTF8.GetString(row.Value.Span) : null;
    }
}
