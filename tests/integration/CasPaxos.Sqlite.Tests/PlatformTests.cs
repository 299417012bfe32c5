using CasPaxos.Acceptors;
using CasPaxos.Sqlite.Files;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Sqlite.Storage;
using SQLitePCL;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>The store with the answers that Windows and macOS give.</summary>
public sealed class PlatformTests
{
    private const int Interrupted = 4;
    private const int InputOutput = 5;
    private const int Invalid = 22;
    private const int NotSupported = 45;

    [Fact]
    public async Task A_store_serves_and_raises_its_mark_if_SQLite_cannot_tell_whether_its_file_has_moved()
    {
        using var files = new OtherSystem();
        await using var stores = await TestStores.CreateAsync(configure: options => options with { Files = files });

        AssertEqual(new AcceptorReply.Accepted(B(1)), await stores.Acceptor.AcceptAsync("a", B(1), "v"));
        var status = await stores.Acceptor.StatusAsync(default);

        Assert.Null(status.Problem);
        Assert.True(status.Store!.Mark > 1);
    }

    [Fact]
    public async Task Commits_and_checkpoints_ask_for_the_sync_that_empties_the_cache_of_a_disk_on_macOS()
    {
        const int Full = 3; // SQLITE_SYNC_FULL, for which SQLite calls F_FULLFSYNC.
        using var files = new OtherSystem();
        await using var stores = await TestStores.CreateAsync(configure: options => options with { Files = files });
        files.Syncs.Clear();

        await stores.Acceptor.AcceptAsync("a", B(1), "v");
        await stores.CloseAsync();

        Assert.Equal([(FileKind.Main, Full), (FileKind.Log, Full)], files.Syncs.Distinct().Order());
    }

    [Theory]
    [InlineData("NTFS", DriveType.Fixed, null)]
    [InlineData("ReFS", DriveType.Fixed, null)]
    [InlineData("apfs", DriveType.Unknown, null)]
    [InlineData("NTFS", DriveType.Network, "NTFS on a network")]
    [InlineData("NTFS", DriveType.Ram, "NTFS in memory")]
    [InlineData("exFAT", DriveType.Removable, "exFAT")]
    [InlineData("smbfs", DriveType.Unknown, "smbfs")]
    [InlineData(null, DriveType.Unknown, "unknown")]
    public void Only_a_local_disk_with_a_known_file_system_is_trusted(string? format, DriveType kind, string? refused)
    {
        var problem = StorePlace.FindProblem(@"Z:\data", new Volume(format, kind));

        Assert.Equal(refused, problem?.Split("of the type ")[1].Split(". ")[0]);
    }

    [Theory]
    [InlineData(new[] { 0 }, new int[0], 0)]
    [InlineData(new[] { Interrupted, 0 }, new int[0], 0)]
    [InlineData(new[] { InputOutput }, new int[0], InputOutput)]
    [InlineData(new[] { NotSupported }, new[] { 0 }, 0)]
    [InlineData(null, new[] { Interrupted, InputOutput }, InputOutput)]
    [InlineData(null, new[] { Invalid }, 0)]
    public void A_folder_gets_the_strongest_sync_and_no_failure_of_the_disk_is_hidden(int[]? full, int[] usual, int end)
    {
        var (fullAnswers, usualAnswers) = (new Queue<int>(full ?? []), new Queue<int>(usual));

        Assert.Equal(end, DiskSync.Sync(usualAnswers.Dequeue, full is null ? null : fullAnswers.Dequeue));
        Assert.Empty(fullAnswers.Concat(usualAnswers));
    }

    /// <summary>Does not know SQLITE_FCNTL_HAS_MOVED, like Windows, and records how strong each sync is.</summary>
    private sealed class OtherSystem() : FileLayer(below: null)
    {
        public System.Collections.Concurrent.ConcurrentQueue<(FileKind File, int Strength)> Syncs { get; } = [];

        protected override int Control(FileBelow file, int operation, nint argument) =>
            operation == 20 ? raw.SQLITE_NOTFOUND : file.Control(operation, argument);

        protected override int Sync(FileBelow file, int flags)
        {
            Syncs.Enqueue((file.Kind, flags & 0x0F));
            return file.Sync(flags);
        }
    }
}
