using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Tests;

public sealed class StoreReadersTests
{
    [Fact]
    public async Task While_the_disk_hangs_reads_beyond_the_limit_are_refused_at_once()
    {
        var (hangs, returns) = (new TaskCompletionSource(), new TaskCompletionSource());
        using var readers = new StoreReaders(Open, most: 1, waitingMax: 2);
        var first = readers.ReadAsync(static _ => 0);
        await hangs.Task;

        var reads = Enumerable.Range(0, 3).Select(_ => readers.ReadAsync(static _ => 0)).ToList();
        var answered = reads.ConvertAll(static read => read.IsCompleted);
        returns.SetResult();

        Assert.Equal([false, false, true], answered);
        var refusal = await Assert.ThrowsAsync<StoreException>(() => reads[2]);
        Assert.Contains("2 reads already wait", refusal.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<IOException>(() => Task.WhenAll(first, reads[0], reads[1]));

        StoreSession Open()
        {
            _ = Task.Run(hangs.TrySetResult);
            returns.Task.Wait();
            throw new IOException("The disk is gone.");
        }
    }
}
