using CasPaxos.Sqlite.Files;

namespace CasPaxos.Sqlite.Tests.SlowDisks;

/// <summary>
/// Reads of a file overlap with writes and truncations. A cached page must always be that of the file (rule D5).
/// </summary>
internal static class CacheRun
{
    public static (string? Violation, int Hits) Run(long seed)
    {
        var random = new Random((int)seed);
        var (cache, file, hits) = (new PageCache(random.Next(3, 12)), new byte[12], 0);
        var reading = new List<(long Offset, byte Content, int Ticket)>();
        for (var step = 0; step < 1000; step++)
        {
            var (number, page) = (random.Next(file.Length), new byte[LogFormat.PageBytes]);
            var offset = (long)number * LogFormat.PageBytes;
            switch (random.Next(20))
            {
                case 0:
                    file.AsSpan(number).Clear();
                    cache.RemoveFrom(offset);
                    break;
                case < 4:
                    page[0] = file[number] = (byte)random.Next(1, 16);
                    cache.Replace(offset, page);
                    break;
                case < 12 when reading.Count > 0:
                    var read = reading[random.Next(reading.Count)];
                    reading.Remove(read);
                    page[0] = read.Content;
                    cache.Add(read.Offset, page, read.Ticket);
                    break;
                case var _ when !cache.TryRead(offset, page, out var ticket):
                    reading.Add((offset, file[number], ticket));
                    break;
                case var _ when page[0] != file[number]:
                    return ($"At step {step}, page {number} has {page[0]} instead of {file[number]}.", hits);
                default:
                    hits++;
                    break;
            }
        }

        return (null, hits);
    }
}
