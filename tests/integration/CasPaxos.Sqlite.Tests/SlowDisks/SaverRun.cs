using CasPaxos.Acceptors;
using CasPaxos.Cuts;
using CasPaxos.Sqlite.Snapshots;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Tests.SlowDisks;

/// <summary>
/// Saves rows while the saver's thread hangs in a read, until the file is full or the writer gives up waiting. Each
/// later read must show the first row of every key, or fail (rule 33).
/// </summary>
internal sealed class SaverRun(RowSaver saver, Random random)
{
    private const int Keys = 500;

    private readonly SortedDictionary<RegisterKey, long> _first = [];
    private long _counter;

    public static (string? Violation, int Reads) Run(long seed)
    {
        var (folder, random) = (Testing.MemoryFolder.Create("caspaxos-saver-"), new Random((int)seed));
        try
        {
            var saved = new SavedRows(Path.Combine(folder.FullName, "registers.db"), random.Next(100_000, 200_000));
            using var saver = new RowSaver(saved, waitingBytesMax: 60_000, static _ => { }) { WaitMax = default };
            return Task.Run(new SaverRun(saver, random).RunAsync).GetAwaiter().GetResult();
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private async Task<(string?, int)> RunAsync()
    {
        for (var reads = 0; reads < 1000; reads++)
        {
            using var disk = new SemaphoreSlim(0);
            var hanging = saver.ReadAsync(_ => disk.Wait(Timeout.Infinite));
            for (var rows = reads > 3 && random.Next(5) == 0 ? 100 : random.Next(30); rows > 0; rows--)
            {
                Add();
            }

            RegisterKey? after = random.Next(3) == 0 ? null : AnyKey(), until = random.Next(3) == 0 ? null : AnyKey();
            var reading = saver.ReadAsync(saved => saved.Read(after, until));
            disk.Release();
            try
            {
                await hanging;
                if (FindViolation(await reading, after) is { } violation)
                {
                    return (violation, reads);
                }
            }
            catch (StoreException failure) when (failure.Message.Contains("can spare only", StringComparison.Ordinal)
                || failure.Message.Contains("a write has waited", StringComparison.Ordinal))
            {
                return (null, reads);
            }
        }

        return ("The file has never become full.", 0);
    }

    private RegisterKey AnyKey() => new($"key/{random.Next(Keys)}");

    private void Add()
    {
        var (key, ballot) = (AnyKey(), new Ballot(++_counter, default));
        var row = random.Next(5) == 0 ? null : new AcceptorRow(ballot, ballot, new byte[random.Next(1500)]);
        _first.TryAdd(key, row?.Accepted.Counter ?? 0);
        try
        {
            saver.Add(key, row);
        }
        catch (StoreException)
        {
            // The writer changes the row all the same.
        }
    }

    private string? FindViolation(CutPage page, RegisterKey? after) => _first
        .Where(row => !(row.Key <= after))
        .Take(page.Complete ? Keys : page.Rows.Count)
        .SequenceEqual(page.Rows.Select(static row => KeyValuePair.Create(row.Key, row.Accepted.Counter)))
            ? null
            : $"The page after {after} differs from the first rows of its keys.";
}
