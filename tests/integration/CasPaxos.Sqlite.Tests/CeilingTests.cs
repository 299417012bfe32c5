using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Sqlite.Storage;
using CasPaxos.Testing;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>The store promises in memory, under a ceiling on its disk (rules 2, 3 and 5).</summary>
public sealed class CeilingTests
{
    private const long Far = 5_000_000; // Above the ceiling that small ballots cause.

    [Fact]
    public async Task Prepares_below_the_ceiling_write_nothing_and_bind_after_a_kill() // T-A1
    {
        using var files = new FaultyFiles();
        await using var stores = await TestStores.CreateAsync(configure: options => options with { Files = files });
        await stores.Acceptor.AcceptAsync("a", B(1), "v");
        await stores.Acceptor.PrepareAsync("first", B(2));

        var before = files.Steps;
        for (var i = 3; i <= 100; i++)
        {
            AssertEqual(new AcceptorReply.Promised(B(1), Bytes("v")), await stores.Acceptor.PrepareAsync("a", B(i)));
            Assert.IsType<AcceptorReply.Promised>(await stores.Acceptor.PrepareAsync($"absent{i}", B(i)));
        }

        Assert.InRange(files.Steps - before, 0, 4); // The marks of the first two requests.
        await (await Image.TakeAsync(stores)).PutAsync();
        stores.Open();
        Assert.IsType<AcceptorReply.Refused>(await stores.Acceptor.AcceptAsync("a", B(99), "late"));
        Assert.IsType<AcceptorReply.Refused>(await stores.Acceptor.AcceptAsync("absent100", B(99), "late"));
        AssertEqual(new AcceptorReply.Promised(B(1), Bytes("v")), await stores.Acceptor.PrepareAsync("a", B(Far)));
    }

    [Fact]
    public async Task A_prepare_waits_for_the_accept_of_its_key_and_not_for_that_of_another()
    {
        using var files = new FaultyFiles();
        using var disk = new SemaphoreSlim(0);
        await using var stores = await TestStores.CreateAsync(configure: options => options with { Files = files });
        await stores.Acceptor.PrepareAsync("first", B(1));
        var (accept, same, other) = await SharedStore.UseAsync(stores.Options[0], async store =>
        {
            // The next three jobs share a group, whose commit hangs and then fails.
            var hold = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var held = store.WriteAsync(_ => hold.TrySetResult() && disk.Wait(Timeout.Infinite));
            await hold.Task;
            files.Fail = step => step.Kind == StepKind.Write && disk.Wait(Timeout.Infinite) && disk.Release() >= 0
                ? FileFault.WriteError
                : null;
            Task<AcceptorReply[]> Ask(AcceptorCall call) => store.DecideAsync(new BatchJob([call]));
            var asked = (Ask(AcceptCall("a", B(2), "v")), Ask(PrepareCall("a", B(3))), Ask(PrepareCall("b", B(3))));
            disk.Release();
            await held;
            return asked;
        });

        var isOtherFirst = await Task.WhenAny(other, Task.Delay(TimeSpan.FromSeconds(30))) == other;
        var hasSameWaited = !same.IsCompleted;
        disk.Release();

        Assert.True(isOtherFirst && hasSameWaited, $"{isOtherFirst}, {hasSameWaited}");
        await Assert.ThrowsAsync<StoreException>(() => accept);
        await Assert.ThrowsAsync<StoreException>(() => same);
        files.Fail = static _ => null;
        AssertRefused(B(3), await stores.Acceptor.AcceptAsync("b", B(2), "late")); // The failure has not undone it.
        AssertEqual(new AcceptorReply.Promised(Ballot.Zero, default), await stores.Acceptor.PrepareAsync("a", B(2)));
    }

    [Fact]
    public async Task A_ceiling_that_could_not_be_written_is_written_before_the_next_promise() // T-A3
    {
        using var files = new FaultyFiles();
        await using var stores = await TestStores.CreateAsync(configure: options => options with { Files = files });
        await stores.Acceptor.PrepareAsync("a", B(1));
        files.Fail = static step => step.Kind == StepKind.Write ? FileFault.WriteError : null;
        await Assert.ThrowsAsync<AcceptorUnavailableException>(() => stores.Acceptor.PrepareAsync("a", B(Far + 1)));
        files.Fail = static _ => null;

        Assert.IsType<AcceptorReply.Promised>(await stores.Acceptor.PrepareAsync("a", B(Far)));

        await (await Image.TakeAsync(stores)).PutAsync();
        stores.Open();
        Assert.IsType<AcceptorReply.Refused>(await stores.Acceptor.AcceptAsync("a", B(Far - 1), "late"));
    }

    [Fact]
    public async Task A_promise_in_memory_does_not_hide_the_floor_of_an_erased_register() // T-G1
    {
        await using var stores = await TestStores.CreateAsync();
        await stores.Acceptor.PrepareAsync("a", B(2));
        await stores.Acceptor.AcceptAsync("a", B(5), Tombstone);
        await stores.Acceptor.EraseAsync("a", B(5));

        AssertRefused(B(5), await stores.Acceptor.AcceptAsync("a", B(2), "revived"));
    }

    [Fact]
    public async Task The_floor_of_a_listing_covers_the_promises_that_have_no_row()
    {
        await using var stores = await TestStores.CreateAsync();
        await stores.Acceptor.PrepareAsync("a", B(Far));

        var page = await stores.Acceptor.ScanAsync(new ScanRequest(1, "", null, 10), default);

        Assert.Empty(page.Rows);
        Assert.True(page.Floors.Ballot >= B(Far), $"{page.Floors}");
    }

    [Fact]
    public async Task A_copy_from_before_the_ceiling_rose_does_not_serve() // T-A12
    {
        await using var stores = await TestStores.CreateAsync(slots: 3);
        await Eventually.HoldsAsync(async () => (await stores[0].StatusAsync(default)).Serves);
        var backup = await Image.TakeAsync(stores);
        Assert.IsType<AcceptorReply.Promised>(await stores[0].PrepareAsync("a", B(1)));
        await Eventually.HoldsAsync(async () => (await SharedStore.UseAsync(
            stores.Options[1],
            store => store.ReadAsync(other => other.Acceptor.ReadHeard(stores[0].Incarnation)))).Count > 0);

        await stores.CloseAsync(0);
        await backup.WriteAsync();
        stores.Open(0);

        await Eventually.HoldsAsync(async () =>
            (await stores[0].StatusAsync(default)).Problem?.Contains("restored", StringComparison.Ordinal) == true);
    }
}
