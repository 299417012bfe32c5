using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Storage;
using CasPaxos.Testing;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>
/// The file system fails: the store refuses, never gives a false answer, and serves again when it can (rule 3).
/// </summary>
public sealed class FailureTests
{
    [Theory]
    [InlineData(0, 0)]
    [InlineData(0.5, 0)]
    [InlineData(0, 1)]
    [InlineData(0.99, 1)]
    public async Task A_commit_whose_write_failed_or_was_short_has_no_effect_and_the_next_one_holds(
        double part, int write) // T-A2, T-A3
    {
        using var files = new FaultyFiles();
        await using var stores = await CreateAsync(files);
        await stores.Acceptor.AcceptAsync("a", B(1), "old");
        var writes = 0;
        files.Fail = step => step is { File: FileKind.Log, Kind: StepKind.Write } && writes++ >= write
            ? FileFault.WriteError with { Part = part }
            : null;

        var value = write == 0 ? "new" : new string('n', 40 * LogFormat.PageBytes); // The log takes it in two writes.
        var failure = await RefusedAsync(stores.Acceptor.AcceptAsync("a", B(2), value));
        var during = await stores.Acceptor.ReadAsync("a");
        files.Fail = static _ => null;
        var next = await stores.Acceptor.AcceptAsync("a", B(3), "newer");

        Assert.False(failure.MayHaveTakenEffect);
        AssertEqual(new AcceptorReply.Report(B(1), Bytes("old")), during);
        AssertEqual(new AcceptorReply.Accepted(B(3)), next);
        await stores.ReopenAsync();
        AssertEqual(new AcceptorReply.Report(B(3), Bytes("newer")), await stores.Acceptor.ReadAsync("a"));
    }

    [Fact]
    public async Task After_a_failed_sync_this_process_serves_the_file_no_more_and_the_next_one_does()
    {
        using var files = new FaultyFiles();
        await using var stores = await CreateAsync(files);
        await stores.Acceptor.AcceptAsync("a", B(1), "old");
        var syncs = 0;
        files.Fail = step => step is { File: FileKind.Log, Kind: StepKind.Sync } && syncs++ == 0
            ? FileFault.SyncError
            : null;

        var doubtful = await RefusedAsync(stores.Acceptor.AcceptAsync("a", B(2), "new"));
        var write = await RefusedAsync(stores.Acceptor.AcceptAsync("b", B(2), "other"));
        var read = await RefusedAsync(stores.Acceptor.ReadAsync("a"));
        await stores.ReopenAsync();
        var reopened = await RefusedAsync(stores.Acceptor.ReadAsync("a"));

        Assert.True(doubtful.MayHaveTakenEffect);
        Assert.All([write, read, reopened], refusal =>
        {
            Assert.False(refusal.MayHaveTakenEffect);
            Assert.Contains("restart", refusal.Message, StringComparison.Ordinal);
        });

        await stores.CloseAsync();
        StoreHealth.Forget(stores.Options[0].Path); // As at the start of the next process.
        stores.Open();
        var report = Assert.IsType<AcceptorReply.Report>(await stores.Acceptor.ReadAsync("a"));
        Assert.Contains(report.AcceptedBallot, new[] { B(1), B(2) });
        AssertEqual(new AcceptorReply.Accepted(B(3)), await stores.Acceptor.AcceptAsync("a", B(3), "newer"));
    }

    [Fact]
    public async Task A_store_whose_recovery_cannot_be_written_does_not_serve()
    {
        using var files = new FaultyFiles();
        await using var stores = await CreateAsync(files);
        await stores.Acceptor.AcceptAsync("a", B(1), "v");
        var copy = await Image.TakeAsync(stores);
        await copy.PutAsync();
        files.Fail = step => step is { File: FileKind.Main, Kind: StepKind.Sync } ? FileFault.SyncError : null;

        stores.Open();

        var refusal = await RefusedAsync(stores.Acceptor.ReadAsync("a"));
        Assert.Contains("replace the disk", refusal.Message, StringComparison.Ordinal);
        await stores.CloseAsync();
        StoreHealth.Forget(stores.Options[0].Path);
        files.Fail = static _ => null;
        stores.Open();
        AssertEqual(new AcceptorReply.Report(B(1), Bytes("v")), await stores.Acceptor.ReadAsync("a"));
    }

    [Fact]
    public async Task A_file_system_that_became_read_only_is_read_and_not_written_until_it_can_be()
    {
        using var files = new FaultyFiles();
        await using var stores = await CreateAsync(files);
        await stores.Acceptor.AcceptAsync("a", B(1), "v");
        files.Fail = step => step.Kind is StepKind.Write or StepKind.Truncate ? FileFault.WriteError : null;

        var refusals = new List<AcceptorUnavailableException>();
        for (var i = 2; i < 10; i++)
        {
            refusals.Add(await RefusedAsync(stores.Acceptor.PrepareAsync("a", B(i))));
        }

        var status = await stores.Acceptor.StatusAsync(default);
        AssertEqual(new AcceptorReply.Report(B(1), Bytes("v")), await stores.Acceptor.ReadAsync("a"));
        files.Fail = static _ => null;

        Assert.All(refusals, refusal => Assert.False(refusal.MayHaveTakenEffect));
        Assert.NotNull(status.Problem);
        AssertEqual(new AcceptorReply.Promised(B(1), Bytes("v")), await stores.Acceptor.PrepareAsync("a", B(2)));
        Assert.Null((await stores.Acceptor.StatusAsync(default)).Problem);
    }

    [Fact]
    public async Task A_read_that_fails_is_no_answer_and_the_next_one_is()
    {
        using var files = new FaultyFiles();
        await using var stores = await CreateAsync(files);
        await stores.Acceptor.AcceptAsync("a", B(1), "v");
        await stores.ReopenAsync();
        await stores.Acceptor.PrepareAsync("b", B(1)); // The store serves, but its readers have not read anything yet.

        files.Fail = step => step.Kind == StepKind.Read ? FileFault.ReadError : null;
        var failure = await RefusedAsync(stores.Acceptor.ReadAsync("a"));
        files.Fail = static _ => null;

        Assert.False(failure.MayHaveTakenEffect);
        AssertEqual(new AcceptorReply.Report(B(1), Bytes("v")), await stores.Acceptor.ReadAsync("a"));
    }

    [Fact]
    public async Task A_full_disk_gives_no_positive_answer_loses_none_and_serves_again_when_there_is_room() // T-A2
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
            Path = Path.Combine(disk!.Path, "registers.db"), LogBytesMax = 2 << 20, ReserveBytes = 4 << 20,
        });
        try
        {
            var held = new Dictionary<string, Ballot>();
            var refusals = new List<AcceptorUnavailableException>();
            async Task WriteAsync(int i)
            {
                try
                {
                    var reply = await stores.Acceptor.AcceptAsync($"k{i}", B(i), new string('v', 20_000));
                    AssertEqual(new AcceptorReply.Accepted(B(i)), reply);
                    held[$"k{i}"] = B(i);
                }
                catch (AcceptorUnavailableException refusal)
                {
                    refusals.Add(refusal);
                }
            }

            await WriteAsync(1);
            await disk!.FillAsync();
            for (var i = 2; (await stores.Acceptor.StatusAsync(default)).Problem is null; i++)
            {
                await WriteAsync(i);
            }

            await WriteAsync(2_000);

            Assert.NotEmpty(refusals);
            Assert.All(refusals, refusal => Assert.False(refusal.MayHaveTakenEffect));
            await AssertHeldAsync(stores.Acceptor, held);
            await stores.ReopenAsync(); // This must work on a full disk too: the reserve is for that.
            await AssertHeldAsync(stores.Acceptor, held);

            disk.Free();
            refusals.Clear();
            for (var i = 2_001; i < 2_200; i++)
            {
                await WriteAsync(i);
            }

            Assert.Empty(refusals);
            Assert.Equal(stores.Options[0].ReserveBytes, new FileInfo($"{stores.Options[0].Path}.reserve").Length);
            await AssertHeldAsync(stores.Acceptor, held);
        }
        finally
        {
            await stores.CloseAsync();
            disk!.Remove();
        }
    }

    private static Task<TestStores> CreateAsync(FaultyFiles files) =>
        TestStores.CreateAsync(configure: options => options with { Files = files });

    private static async Task AssertHeldAsync(SqliteAcceptor acceptor, Dictionary<string, Ballot> held)
    {
        foreach (var (key, ballot) in held)
        {
            Assert.Equal(ballot, Assert.IsType<AcceptorReply.Report>(await acceptor.ReadAsync(key)).AcceptedBallot);
        }
    }

    private static Task<AcceptorUnavailableException> RefusedAsync(Task call) =>
        Assert.ThrowsAsync<AcceptorUnavailableException>(() => call);
}
