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
    [InlineData(20, 21, false, true)]
    [InlineData(0, 0, false, true)]
    [InlineData(20, 18, true, true)]
    [InlineData(20, 20, false, false)]
    [InlineData(20, 3, true, false)]
    [InlineData(1, 0, false, false)]
    public async Task The_latest_cluster_is_taken_if_its_registers_show_that_it_is_no_mistake(
        int before, int after, bool wasImported, bool isTaken)
    {
        using var store = new ChainStore(_storage);
        await WriteAsync(store, Record(Earlier), Start, before, silos: 0);
        await WriteAsync(store, Record(Later, wasImported ? [Finished("import")] : []), Start.AddDays(1), after, 3);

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
        var file = Header(Earlier, Start);

        Assert.True(ClusterLineage.MayDescend(Record(Later, Finished("restore")), file));
        Assert.True(ClusterLineage.MayDescend(Record(Later, Finished("import")), file));
        Assert.False(ClusterLineage.MayDescend(Record(Later, $"{Finished("import")}, to undo a/b to now"), file));
        Assert.False(ClusterLineage.MayDescend(Record(Later, Finished("restore")), Header(Guid.NewGuid(), Start)));
    }

    [Fact]
    public void A_restore_that_has_left_the_history_still_counts_for_an_older_backup()
    {
        var restoredAt = Start.AddHours(1);
        var busy = Record(Later, [Finished("restore"), .. Enumerable.Repeat("slot 1 moved", 100)]);
        var restored = busy with
        {
            Configuration = busy.Configuration.RaiseVersionFloor(VersionClock.FindFloor(1, Start, restoredAt)!.Value),
        };

        Assert.True(ClusterLineage.MayDescend(restored, Header(Earlier, Start)));
        Assert.False(ClusterLineage.MayDescend(restored, Header(Earlier, restoredAt.AddHours(1))));
        Assert.False(ClusterLineage.MayDescend(busy, Header(Earlier, Start)));
    }

    public void Dispose() => _storage.Dispose();

    private static string Finished(string what) => $"finished: {what} of file 0123456789abcdef from cluster {Earlier}";

    private static ConfigurationRecord Record(Guid cluster, params string[] events) => events.Aggregate(
        new ConfigurationRecord(Configuration.Majority(cluster, epoch: 1, [Guid.NewGuid()])),
        static (record, what) => record.After(record, new(1, Start.AddDays(1), "ada", what)));

    private static ExportHeader Header(Guid cluster, DateTimeOffset at) =>
        new(ExportHeader.FormatNow, ExportKind.Backup, cluster, at, "", 0);

    private static Task WriteAsync(
        ChainStore store, ConfigurationRecord record, DateTimeOffset at, int registers, int silos)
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
            .Concat(Enumerable.Range(0, silos).Select(static i => $"{ReservedKeys.Membership}{i}"))
            .Select(static key => ExportLine.Of(new(key), new ETag(Guid.NewGuid(), 1), "value"u8.ToArray()));
        return store.WriteAsync(file, new ExportContent(header, lines), new(TimeProvider.System), logs: null, default);
    }
}
