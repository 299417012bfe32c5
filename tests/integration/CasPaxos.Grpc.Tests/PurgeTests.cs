using System.Collections.Concurrent;
using CasPaxos.Changes;
using CasPaxos.Grpc.Tests.Cuts;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;
using CasPaxos.Sqlite.Storage;
using CasPaxos.Testing;

namespace CasPaxos.Grpc.Tests;

/// <summary>A purge reaches every node over the network (rule 53).</summary>
public sealed class PurgeTests
{
    private const string Secret = "a secret that is not compressed";

    private readonly ConcurrentQueue<string> _reported = [];

    [Fact]
    public async Task A_purge_waits_for_a_node_that_has_missed_the_deletion_and_leaves_no_copy_and_no_part()
    {
        await using var cluster = await CutCluster.StartAsync("nnn");
        var kept = await cluster.FillAsync(1500);
        var large = System.Text.Encoding.UTF8.GetBytes(string.Concat(Enumerable.Repeat(Secret, 50_000)));
        await Task.WhenAll(cluster.PutAsync("deleted", Secret), cluster.PutAsync("replaced", Secret));
        var parts = await cluster.Client.Parts.UploadAsync(new("large"), Guid.NewGuid(), 0, large, default);
        await cluster.ApplyAsync("large", new Change.Put(LargeValue.Encode(parts)));
        await Eventually.HoldsAsync(async () => (await cluster.BallotsAsync(2)) is var rows
            && rows.ContainsKey("large") && rows.ContainsKey("deleted") && rows.ContainsKey("replaced"));
        await cluster.StopAsync(2);
        await cluster.ApplyAsync("deleted", new Change.Delete(null));
        await cluster.ApplyAsync("large", new Change.Delete(null));
        await cluster.PutAsync("replaced", "new");

        var purge = PurgeAsync(cluster);
        await Eventually.HoldsAsync(() => Task.FromResult(
            _reported.Any(text => text.Contains("waits. Replica 2"))));
        Assert.False(purge.IsCompleted);
        Assert.NotEmpty(await FileSearch.FindAsync(cluster.FolderOf(2), Secret));
        await cluster.StartAsync(2);

        Assert.Empty(await purge);
        Assert.Empty(await FileSearch.FindAsync(Path.GetDirectoryName(cluster.FolderOf(0))!, Secret));
        await cluster.StopAsync(0);
        Assert.Equal(
            [.. kept.Values, "new"],
            await cluster.Client.ListAllAsync(new ListQuery("") { WithValues = true })
                .Select(static one => System.Text.Encoding.UTF8.GetString(one.Value.Span)).ToListAsync());
    }

    [Fact]
    public async Task A_purge_ends_at_a_damaged_page_and_names_its_node()
    {
        await using var cluster = await CutCluster.StartAsync("nnn");
        await SharedStore.UseAsync(cluster.OptionsOf(2), static store => store.WriteAsync(static step =>
        {
            // A store that meets damage by itself stops serving. Only a purge reads this page.
            step.Connection.Execute("CREATE TABLE unread AS SELECT 'a page that rots' AS words");
            return true;
        }));
        Assert.Empty(await PurgeAsync(cluster)); // Moves the page from the log into the file.
        await cluster.StopAsync(2);
        var path = cluster.OptionsOf(2).Path;
        var bytes = await File.ReadAllBytesAsync(path);
        bytes[bytes.AsSpan().IndexOf("a page that rots"u8)] ^= 1;
        await File.WriteAllBytesAsync(path, bytes);
        await cluster.StartAsync(2);

        var remains = await PurgeAsync(cluster).WaitAsync(TimeSpan.FromMinutes(2));

        Assert.Matches("^Replica 2.* may keep deleted bytes: page [0-9]+ .* is damaged", Assert.Single(remains));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_purge_names_a_database_a_former_store_and_a_resting_collector()
    {
        await using var cluster = await CutCluster.StartAsync("nnp");
        var former = Directory.CreateDirectory(
            Path.Combine(cluster.FolderOf(1), $"set-aside-{cluster.Client.Configuration.ClusterId:n}-0-1"));
        await LargeValues.WriteAsync(cluster.Client, new("large"), ETag.Absent, new byte[2 << 20], default);
        await cluster.Client.Parts.RestAsync("an import", default);

        var remains = await PurgeAsync(cluster);

        Assert.Collection(
            remains,
            static text => Assert.Contains("rests: an import", text),
            text => Assert.Matches($"^Replica 1.* former store in {former.FullName}", text),
            static text => Assert.Matches("^Replica 2.* is a database", text));
    }

    private Task<List<string>> PurgeAsync(CutCluster cluster) =>
        new ClusterPurge(cluster.Client, new Pace(TimeProvider.System), _reported.Enqueue).RunAsync(default);
}
