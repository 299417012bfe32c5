using CasPaxos.Changes;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Maintenance;
using static CasPaxos.Registers.Tests.Imports;
using static CasPaxos.Registers.Tests.RegisterClientTests;

namespace CasPaxos.Registers.Tests;

/// <summary>Registers travel from one cluster to another in a file.</summary>
public sealed class ImporterTests
{
    private static readonly ImportOptions Import = new("a test", LeftOut: ["membership/"]);
    private static readonly ImportOptions Restore = Import with { IsRestore = true, AcceptLoss = true };

    private readonly RegisterClient _source = NewCluster();
    private readonly RegisterClient _target = NewCluster();

    [Fact]
    public async Task A_restore_brings_every_key_and_value_back_but_no_membership_and_nothing_deleted()
    {
        await PutAsync(
            _source, "\0=", "a\n\"b=\0", "gone=1", $"large={new string('x', 300_000)}", "membership/m=1", "😀=ü");
        await _source.DeleteAsync(new RegisterKey("gone"));
        await PutAsync(_target, "membership/own=1");

        Assert.Equal("4 Created, 1 Skipped", await ImportAsync(_target, await ExportAsync(_source), Restore));
        Assert.Equal((await ListAsync(_source)).Replace("/m=", "/own="), await ListAsync(_target));
    }

    [Fact]
    public async Task Versions_continue_above_those_that_the_source_reached_after_the_export()
    {
        await PutAsync(_source, "a=1");
        await ImportAsync(_target, await ExportAsync(_source), Restore);
        var (file, third) = (await ExportAsync(_target), NewCluster());
        await PutAsync(_target, "a=2", "a=3", "later=1", "later=2");

        await ImportAsync(third, file, Restore);
        await PutAsync(third, "later=1");

        var (before, after) = (await _target.ListAsync(""), await third.ListAsync(""));
        Assert.True(after.Registers.Min(one => one.ETag.Version) > before.Registers.Max(one => one.ETag.Version));
    }

    [Theory]
    [InlineData(false, false, "Conflict", "new=1 other=2 same=1")]
    [InlineData(true, false, "Overwritten", "new=1 other=1 same=1")]
    [InlineData(true, true, "Overwritten", "other=2 same=1")]
    public async Task Another_value_stays_unless_it_is_to_be_overwritten(
        bool overwrite, bool dryRun, string result, string after)
    {
        await PutAsync(_source, "new=1", "other=1", "same=1");
        await PutAsync(_target, "other=2", "same=1");

        var counts = await ImportAsync(
            _target, await ExportAsync(_source), Import with { Overwrite = overwrite, DryRun = dryRun });

        Assert.Equivalent(new[] { "1 Created", "1 Unchanged", $"1 {result}" }, counts.Split(", "), strict: true);
        Assert.Equal((after, dryRun ? 1 : 2), (await ListAsync(_target), _target.Configuration.Epoch));
    }

    [Fact]
    public async Task A_restore_can_be_continued_but_not_repeated_and_takes_no_used_cluster()
    {
        await PutAsync(_source, "a=1", "b=1", "c=1");
        var (file, used) = (await ExportAsync(_source), NewCluster());
        await PutAsync(used, "z=1");
        await used.DeleteAsync(new RegisterKey("z"));
        var first = await CheckAsync(_target, file, Restore);
        await first.RunAsync(new Pace(TimeProvider.System, rate: 1), default).FirstAsync();

        Assert.Equal("2 Created, 1 Unchanged", await ImportAsync(_target, file, Restore));
        Assert.Contains("already restored", await RefusalAsync(_target, file, Restore));
        Assert.Contains("from this cluster", await RefusalAsync(_source, file, Restore));
        Assert.Contains("used 'z'", await RefusalAsync(used, file, Restore));
        Assert.Contains("only the keys", await RefusalAsync(NewCluster(), await ExportAsync(_source, "a"), Restore));
    }

    [Fact]
    public async Task No_flipped_bit_and_no_missing_end_gets_into_a_cluster()
    {
        await PutAsync(_source, "a=1", "b=2");
        var file = await ExportAsync(_source);

        for (var at = 0; at < file.Length; at++)
        {
            var flipped = file.ToArray();
            flipped[at] ^= (byte)(1 << (at % 8));
            await Assert.ThrowsAsync<InvalidDataException>(() => ImportAsync(_target, flipped, Import));
            var cut = file[..Math.Min(at, file.Length - 2)]; // Only the last line break may be missing.
            await Assert.ThrowsAsync<InvalidDataException>(() => ImportAsync(_target, cut, Import));
        }

        await Assert.ThrowsAsync<InvalidDataException>(() => ImportAsync(_target, [.. file, .. file], Import));
        Assert.Equal(("", 1), (await ListAsync(_target), _target.Configuration.Epoch));
    }

    [Fact]
    public async Task The_limit_of_values_holds_for_the_file_and_not_for_the_configuration()
    {
        var small = NewCluster(new ChangeCatalog(payloadBytesMax: 2));
        await PutAsync(_source, "a=1", "b=123");
        var file = await ExportAsync(_source);

        Assert.Contains("'b' has 3 bytes, but the limit is 2", await RefusalAsync(small, file, Import));
        Assert.Equal("1 Created, 1 Skipped", await ImportAsync(small, file, Import with { Prefix = "a" }));
        Assert.Equal("2 Skipped", await ImportAsync(small, file, Import with { After = new RegisterKey("b") }));
    }

    [Fact]
    public async Task An_application_can_neither_see_nor_change_the_configuration_register()
    {
        await ImportAsync(_target, await ExportAsync(_source), Import);
        var key = ConfigurationRecord.Key;

        await Assert.ThrowsAsync<ArgumentException>(() => _target.PutAsync(key, Bytes("mine")));
        await Assert.ThrowsAsync<ArgumentException>(() => _target.GetAsync(key));
        await Assert.ThrowsAsync<ArgumentException>(() => _target.ReadPossiblyStaleAsync(key));
        Assert.Equal("", await ListAsync(_target));
    }

    [Fact]
    public async Task An_import_keeps_fences_also_of_deleted_registers_and_never_lowers_one()
    {
        var (old, later) = (new FencingToken("lock", 5), new FencingToken("lock", 6));
        await _source.WithToken(old).PutAsync(new("a"), "1"u8.ToArray());
        await _source.WithToken(old).PutAsync(new("b"), "2"u8.ToArray());
        await _source.WithToken(old).ExecuteAsync(new("c"), new Change.Fence());
        await _target.WithToken(later).PutAsync(new("b"), "3"u8.ToArray());
        var used = new RegisterKey($"{Locks.LockQueue.KeyPrefix}lock");
        await _target.IncrementAsync(used);
        await _target.DeleteAsync(used);

        await ImportAsync(_target, await ExportAsync(_source), Import with { Overwrite = true });

        var reads = await Task.WhenAll("abc".Select(key => _target.GetAsync(new($"{key}"))));
        Assert.True(((Outcome.Applied)await _target.GetAsync(used)).Position?.Version > later.Number);
        Assert.Equal([old, later, old], reads.Select(read => ((Outcome.Applied)read).Fence));
        Assert.Equal("a=1 b=2", await ListAsync(_target));
    }
}
