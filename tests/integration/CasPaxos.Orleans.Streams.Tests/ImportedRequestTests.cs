using CasPaxos.Logs.Tests.Backups;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Streams.Tests;

public sealed class ImportedRequestTests
{
    [Theory, Trait("Category", "Slow")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_move_is_dropped_when_an_import_replaces_the_queue(bool replacesList)
    {
        var (store, stream, imported) = (new TestStore.Memory(), StreamCluster.NewStream(), new TaskCompletionSource());
        await using var silo = await new SingleSilo(store).StartAsync();
        var (inbox, calls) = (new Inbox<int>(), 0);
        inbox.Handle = _ => Interlocked.Increment(ref calls) == 1 ? imported.Task : Task.CompletedTask;
        await silo.Get<int>(stream).SubscribeAsync(inbox);
        await silo.PublishAsync(stream, 0, 2);
        var queue = await Undo.PrepareAsync(store.Connect(), ProviderName.AllQueues);
        await silo.PublishAsync(stream, 2, 2);
        await Eventually.HoldsAsync(async () => await silo.Admin.ListStuckConsumersAsync().AnyAsync());
        var list = await Undo.PrepareAsync(store.Connect(), StuckName.All);
        Assert.True(await silo.Admin.MoveAsync((await silo.Admin.ListStuckConsumersAsync().SingleAsync()).Id, 4));
        await Task.Delay(TimeSpan.FromSeconds(3)); // The silo fetches the request. Nothing shows when.

        await Eventually.HoldsAsync(async () => await queue.ImportAsync() == "1 Overwritten");
        await (replacesList ? list.ImportAsync() : Task.CompletedTask);
        await silo.PublishAsync(stream, 100, 3);
        imported.SetException(new FormatException("It has failed."));

        Assert.Equal([0, 1, 100, 101, 102], (await inbox.WaitForAsync(102)).Where(IsKept).Distinct());
        await silo.WaitForLogAsync(4892);
        Assert.DoesNotContain(4891, silo.Logged.Ids);

        static bool IsKept(int number) => number is not (2 or 3);
    }
}
