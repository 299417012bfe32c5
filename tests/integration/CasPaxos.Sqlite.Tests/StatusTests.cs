using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;
using CasPaxos.Testing;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>The status of a store that cannot write, although nobody has tried to.</summary>
public sealed class StatusTests
{
    [Fact]
    public async Task An_idle_store_on_a_full_disk_does_not_serve_and_one_with_little_room_warns()
    {
        ServerFolder? disk = null;
        try
        {
            disk = await ServerFolder.CreateAsync(sizeLimit: 24 << 20, inMemory: false);
        }
        catch (NotSupportedException failure)
        {
            Assert.Skip(failure.Message);
        }

        await using var stores = await TestStores.CreateAsync(configure: options => options with
        {
            Path = Path.Combine(disk!.Path, "registers.db"), LogBytesMax = 1 << 20, ReserveBytes = 4 << 20,
        });
        try
        {
            // The log now has room for small writes, because it begins again without getting shorter.
            for (var i = 1; i <= 100; i++)
            {
                await stores.Acceptor.AcceptAsync("a", B(i), new string('v', 20_000));
            }

            var well = await stores.Acceptor.StatusAsync(default);
            var ballast = Path.Combine(disk!.Path, "most");
            await File.WriteAllBytesAsync(ballast, new byte[well.Store!.FreeBytes - (3 << 20)]);
            var low = await stores.Acceptor.StatusAsync(default);
            var copies = IJournalSource.Of(stores.Acceptor)!;
            var refused = await Assert.ThrowsAsync<AcceptorUnavailableException>(async () => await copies.InstallAsync(
                1, await copies.BeginInstallAsync(default), [new(new("b"), B(1), new byte[1_200_000])], default));
            await disk.FillAsync();
            var full = await stores.Acceptor.StatusAsync(default);
            disk.Free();
            File.Delete(ballast);

            Assert.Equal((null, null), (well.Problem, well.Store.Warning));
            Assert.Null(low.Problem);
            Assert.Contains("MiB left, and should have 4 MiB", low.Store!.Warning);
            Assert.Contains("it takes no copies", refused.Message);
            Assert.Contains("disk is full", full.Problem);
            Assert.Null((await stores.Acceptor.StatusAsync(default)).Problem);
        }
        finally
        {
            await stores.CloseAsync();
            disk!.Remove();
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("-wal")]
    public async Task A_store_whose_file_or_log_was_deleted_does_not_serve(string suffix)
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows lets nobody delete these files while they are open.");
        await using var stores = await TestStores.CreateAsync();
        await stores.Acceptor.AcceptAsync("a", B(1), "v");

        File.Delete(stores.Options[0].Path + suffix);

        Assert.Contains("deleted", (await stores.Acceptor.StatusAsync(default)).Problem);
    }

    [Fact]
    public async Task A_stop_saves_a_log_that_was_deleted()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows lets nobody delete these files while they are open.");
        await using var stores = await TestStores.CreateAsync();
        await stores.Acceptor.AcceptAsync("a", B(1), "v");
        File.Delete($"{stores.Options[0].Path}-wal");
        await stores.Acceptor.AcceptAsync("a", B(2), "w");

        await stores.ReopenAsync();

        AssertEqual(new AcceptorReply.Report(B(2), Bytes("w")), await stores.Acceptor.ReadAsync("a"));
        Assert.Null((await stores.Acceptor.StatusAsync(default)).Problem);
    }

    [Fact]
    public async Task A_disk_that_has_just_failed_once_serves_with_a_warning()
    {
        using var files = new FaultyFiles();
        await using var stores = await TestStores.CreateAsync(configure: options => options with { Files = files });
        await stores.Acceptor.AcceptAsync("a", B(1), "v");
        files.Fail = static step => step.Kind == StepKind.Write ? FileFault.WriteError : null;
        await Assert.ThrowsAsync<AcceptorUnavailableException>(() => stores.Acceptor.AcceptAsync("a", B(2), "w"));
        files.Fail = static _ => null;

        var status = await stores.Acceptor.StatusAsync(default);

        Assert.Null(status.Problem);
        Assert.Contains("has just failed", status.Store!.Warning);
    }
}
