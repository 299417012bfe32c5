using System.Text;
using System.Text.Json;
using CasPaxos.Increments;
using CasPaxos.Orleans;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Backups.Tests;

/// <summary>When one cluster counts as the successor of another, in a destination and for an undo.</summary>
public sealed class SuccessorTests : IDisposable
{
    private static readonly DateTimeOffset Start = new(2026, 12, 21, 0, 0, 0, TimeSpan.Zero);
    private static readonly Guid Earlier = Guid.NewGuid(), Later = Guid.NewGuid();

    private readonly MemoryStorage _storage = new();

    [Theory]
    [InlineData(20, 18, "other", true, true)]
    [InlineData(20, 20, "value", false, true)]
    [InlineData(0, 0, "value", false, true)]
    [InlineData(20, 50, "other", false, false)]
    [InlineData(20, 3, "value", true, false)]
    [InlineData(1, 0, "value", false, false)]
    public async Task The_latest_cluster_is_taken_if_its_registers_show_that_it_is_no_mistake(
        int before, int after, string value, bool wasImported, bool isTaken)
    {
        using var store = new ChainStore(_storage);
        var latest = Record(Later, wasImported ? [Finished("import")] : []);
        await WriteAsync(store, Record(Earlier), Start, before, "value");
        await WriteAsync(store, latest, Start.AddDays(1), after, value);

        var choice = new BackupCatalog(new("backups"), await store.ListAsync("", default))
            .ChooseAsync(store, time: null, own: null, default);

        Assert.Contains(
            $"restored from {ChainFile.FolderOf(Earlier)[..^1]}",
            isTaken
                ? Assert.Single((await choice).Warnings)
                : (await Assert.ThrowsAsync<ArgumentException>(() => choice)).Message);
    }

    [Fact]
    public void The_keys_of_running_processes_are_those_that_an_import_leaves_out() =>
        Assert.Equal(ReservedKeys.OfProcesses, ClusterChoice.OfProcesses);

    [Fact]
    public void A_cluster_descends_from_what_was_restored_or_imported_but_not_from_what_an_undo_has_used()
    {
        Assert.Equal([Earlier], RestoreState.ListSources(Record(Later, Finished("restore"))));
        Assert.Equal([Earlier], RestoreState.ListSources(Record(Later, Finished("import"))));
        Assert.Empty(RestoreState.ListSources(Record(Later, $"{Finished("import")}, to undo a/b to now")));
    }

    [Fact]
    public void Many_undos_do_not_make_a_stranger_of_the_restored_cluster()
    {
        var undo = $"{Finished("import")}, to undo a/b to now";
        var full = Record(Later, [Finished("restore"), .. Enumerable.Repeat(undo, 100)]);

        Assert.True(RestoreState.MayUndoFrom(full, Earlier));
        Assert.False(RestoreState.MayUndoFrom(full, Guid.NewGuid()));
        Assert.False(RestoreState.MayUndoFrom(Record(Later, undo), Earlier));
    }

    public void Dispose() => _storage.Dispose();

    private static string Finished(string what) => $"finished: {what} of file 0123456789abcdef from cluster {Earlier}";

    private static ConfigurationRecord Record(Guid cluster, params string[] events) => events.Aggregate(
        new ConfigurationRecord(Configuration.Majority(cluster, epoch: 1, [Guid.NewGuid()])),
        static (record, what) => record.After(record, new(1, Start.AddDays(1), "ada", what)));

    private static ExportHeader Header(Guid cluster, DateTimeOffset at) =>
        new(ExportHeader.FormatNow, ExportKind.Backup, cluster, at, "", 0);

    private static async Task WriteAsync(
        ChainStore store, ConfigurationRecord record, DateTimeOffset at, int registers, string value)
    {
        var cluster = record.Configuration.ClusterId;
        var file = new ChainFile(ChainFile.FolderOf(cluster), 1, at, cluster.ToString("n")[..16], Parent: null);
        var header = Header(cluster, at) with
        {
            Moment = at,
            Link = new(file.Id, Parent: null),
            Configuration = JsonElement.Parse(ConfigurationCodec.Encode(record)),
        };
        var lines = Enumerable.Range(100, registers).Select(static i => $"key/{i}")
            .Concat(Enumerable.Range(0, 3).Select(static i => $"{ReservedKeys.Membership}{i}"))
            .Select(key => ExportLine.Of(new(key), new ETag(Guid.NewGuid(), 1), Encoding.UTF8.GetBytes(value)));
        await store.WriteAsync(file, new ExportContent(header, lines), new(TimeProvider.System), logs: null, default);
    }
}
