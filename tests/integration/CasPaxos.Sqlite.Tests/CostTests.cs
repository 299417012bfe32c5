using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Sqlite.Storage;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>The bytes that a store writes, and those that it keeps in its file and in memory.</summary>
public sealed class CostTests
{
    [Fact]
    public async Task A_value_of_32_KiB_is_written_once_to_the_log_and_once_to_the_file()
    {
        const int Registers = 100;
        using var files = new FaultyFiles();
        await using var stores = await TestStores.CreateAsync(
            configure: options => options with { Files = files }, inMemory: true);
        for (var round = 1; round <= 2; round++)
        {
            var before = files.BytesWritten;
            for (var i = 0; i < Registers; i++)
            {
                // A record grows by the id of each change. Its first two bytes say that it is no tombstone.
                var value = "\u0001\u0001" + Random.Shared.GetHexString((32 * 1024) + 98 + (17 * round));
                await stores.Acceptor.AcceptAsync($"{i}", B(10 + round), value);
            }

            await stores.ReopenAsync();
            Assert.InRange((files.BytesWritten - before) / (Registers * 32.0 * 1024), 2, round == 1 ? 3 : 2.5);
        }
    }

    [Theory]
    [InlineData(600, 2_000)]
    [InlineData(1_600, 2_000)]
    [InlineData(33_000, 200)]
    public async Task The_file_is_little_larger_than_the_values_also_after_they_were_deleted(int bytes, int registers)
    {
        await using var stores = await TestStores.CreateAsync(
            configure: options => options with { GenerationBytes = 16 * 1024, JournalBytesMin = 0 }, inMemory: true);
        async Task AskAsync(string prefix, Func<string, AcceptorCall> call)
        {
            foreach (var keys in Enumerable.Range(0, registers).Select(i => $"{prefix}/{i * 389 % 2003}").Chunk(20))
            {
                await stores.Acceptor.AskAsync([.. keys.Select(call)], default);
            }
        }

        await AskAsync("first", key => AcceptCall(key, B(1), new string('v', bytes)));
        await AskAsync("first", key => AcceptCall(key, B(2), Tombstone));
        await AskAsync("first", key => EraseCall(key, B(2)));
        await AskAsync("second", key => AcceptCall(key, B(3), new string('v', bytes)));
        await stores.CloseAsync();

        Assert.InRange(new FileInfo(stores.Options[0].Path).Length / (double)(bytes * registers), 1, 1.45);
    }

    [Fact]
    public async Task Probes_of_the_status_share_a_test_write()
    {
        using var files = new FaultyFiles();
        await using var stores = await TestStores.CreateAsync(configure: options => options with { Files = files });
        await stores.Acceptor.StatusAsync(default);
        var before = files.Steps;

        for (var i = 0; i < 100; i++)
        {
            Assert.True((await stores.Acceptor.StatusAsync(default)).Serves);
        }

        Assert.InRange(files.Steps - before, 0, 20);
    }

    [Fact]
    public async Task Values_beyond_the_memory_for_waiting_ones_are_refused_at_once_and_without_effect()
    {
        using var disk = new SemaphoreSlim(0);
        using var isWriting = new SemaphoreSlim(0);
        await using var stores = await TestStores.CreateAsync(inMemory: true);
        await stores.Acceptor.StatusAsync(default);
        var value = new string('v', 1 << 20);
        var asked = await SharedStore.UseAsync(stores.Options[0], store =>
        {
            _ = store.WriteAsync(_ => isWriting.Release() == 0 && disk.Wait(Timeout.Infinite));
            isWriting.Wait(); // Otherwise the writer may take some accepts with this job, and they would not wait.
            var accepts = Enumerable.Range(0, 12).Select(i => stores.Acceptor.AcceptAsync($"{i}", B(1), value));
            return Task.FromResult(accepts.ToList());
        });
        var isRefusedAtOnce = asked[^1].IsCompleted;
        disk.Release();

        var refusal = await Assert.ThrowsAsync<AcceptorUnavailableException>(() => asked[^1]);

        Assert.True(isRefusedAtOnce && !refusal.MayHaveTakenEffect);
        Assert.Contains("the memory of this process allows 8388608", refusal.Message, StringComparison.Ordinal);
        Assert.All(await Task.WhenAll(asked[..8]), reply => Assert.IsType<AcceptorReply.Accepted>(reply));
        Assert.IsType<AcceptorReply.Accepted>(await stores.Acceptor.AcceptAsync("later", B(1), value));
    }
}
