using CasPaxos.Logs.Tests.Logs;
using CasPaxos.Registers;
using static CasPaxos.Logs.Tests.Logs.MemoryLogs;

namespace CasPaxos.Logs.Tests.Backups;

/// <summary>Whoever holds a position in a log notices that an import has replaced it (rule 41).</summary>
public sealed class ReplacedLogTests
{
    private readonly MemoryLogs _logs = new();

    [Fact]
    public async Task Rule_41_An_import_replaces_a_log_in_one_change_that_ends_all_positions_in_it()
    {
        var log = _logs.Open();
        var writer = await log.TakeOverAsync();
        await writer.AppendAsync(Batch("kept"));
        var undo = await Undo.PrepareAsync(_logs.Registers, "log");
        await writer.AppendAsync(Batch("undone"));
        var (before, register) = (writer.State!, await ETagAsync());

        Assert.Equal("1 Overwritten", await undo.ImportAsync());

        Assert.Equal(register with { Version = register.Version + 1 }, await ETagAsync());
        await Assert.ThrowsAsync<LogConflictException>(() => writer.AppendAsync(Batch("refused")));
        var next = await _logs.Open().TakeOverAsync();
        await next.AppendAsync(Batch("new"));
        Assert.Equal(before.Next, next.State!.Next);
        Assert.False(next.State.Continues(before));
        await Assert.ThrowsAsync<LogConflictException>(() => log.TrimAsync(before, 2));
        await Assert.ThrowsAsync<LogConflictException>(() => log.SaveSnapshotAsync(before, 1, new byte[1], false));
        Assert.False((await log.SetMetadataAsync(new Dictionary<string, string>(), before.MetadataETag)).Applied);
        Assert.Equal(["kept", "new"], await TextsAsync(log));
    }

    [Fact]
    public async Task A_repeated_import_finds_its_log_unchanged_and_leaves_its_users_alone()
    {
        var log = _logs.Open();
        await log.AppendAsync(Batch("kept"));
        var undo = await Undo.PrepareAsync(_logs.Registers, "log");
        await log.AppendAsync(Batch("undone"));
        await undo.ImportAsync();
        var imported = (await log.GetStateAsync())!;

        Assert.Equal("1 Unchanged", await undo.ImportAsync(overwrite: false));
        Assert.Equal("1 Unchanged", await undo.ImportAsync());

        Assert.True((await log.AppendAsync(Batch("new"))).State!.Continues(imported));
    }

    [Fact]
    public async Task A_deleted_log_returns_as_another_one()
    {
        var log = _logs.Open();
        var before = (await log.AppendAsync(Batch("kept"))).State!;
        var undo = await Undo.PrepareAsync(_logs.Registers, "log");
        await log.DeleteAsync();

        Assert.Equal("1 Created", await undo.ImportAsync(overwrite: false));

        Assert.False((await log.GetStateAsync())!.Continues(before));
        Assert.Equal(["kept"], await TextsAsync(log));
    }

    [Fact]
    public async Task A_follower_ends_although_the_log_has_passed_its_index_again()
    {
        var log = _logs.Open();
        await log.AppendAsync(Batch("kept"));
        var undo = await Undo.PrepareAsync(_logs.Registers, "log");
        await log.AppendAsync(Batch("undone"));
        await using var follower = log.FollowAsync(from: 1).GetAsyncEnumerator();
        Assert.True(await follower.MoveNextAsync());

        await undo.ImportAsync();
        await log.AppendAsync(Batch("first", "second"));

        await Assert.ThrowsAsync<LogConflictException>(() => follower.MoveNextAsync().AsTask());
    }

    private async Task<ETag> ETagAsync() =>
        Assert.IsType<Outcome.Applied>(await _logs.Registers.GetAsync(LogKeys.Of("log"))).Current.ETag;
}
