using CasPaxos.Increments;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;

namespace CasPaxos.Backups.Tests;

/// <summary>The restore of an earlier restore point leaves out the grains that later ones know as erased.</summary>
public sealed class ErasedRestoreTests : IDisposable
{
    private readonly TestScope _scope = new();
    private readonly DateTimeOffset _start = ChainFile.Round(DateTimeOffset.UtcNow.AddHours(-1));
    private readonly RegisterClient _source = MemoryCluster.Create(), _target = MemoryCluster.Create();
    private readonly Dictionary<RegisterClient, int> _files = [];
    private ExportLine[] _more = [];

    public void Dispose() => _scope.Dispose();

    [Fact]
    public async Task Erasures_of_the_cluster_and_its_successor_count_but_not_those_of_a_copy_beside_it()
    {
        await BackUpAsync(_source, minute: 0);
        await BackUpAsync(MemoryCluster.Create(), minute: 5, erased: "cy");
        await BackUpAsync(_source, minute: 10, erased: "ada");
        await BackUpAsync(MemoryCluster.Create(), minute: 20, erased: "bob");

        var result = await RestoreAsync();
        await ImportFirstFileAsync(); // The new cluster must have inherited both lists.

        Assert.Equal(["cy"], await ListGrainsAsync());
        Assert.Equal(2, result.Failed);
        Assert.Contains("customer/ada", result.Problems[0]);
    }

    [Fact]
    public async Task A_damaged_last_file_is_passed_over_and_the_new_cluster_inherits_the_erasures()
    {
        await BackUpAsync(_source, minute: 0);
        await BackUpAsync(_source, minute: 10, erased: "ada");
        var last = await BackUpAsync(_source, minute: 20);
        var path = Directory.GetFiles(_scope.PathOf("place"), $"*{last.Id}*", SearchOption.AllDirectories).Single();
        await File.WriteAllTextAsync(path, "damage\n");

        await RestoreAsync();
        await ImportFirstFileAsync();

        Assert.Equal(["bob", "cy"], await ListGrainsAsync());
    }

    [Fact]
    public async Task An_erased_journaled_grain_gets_a_cleared_log_so_that_it_takes_over_no_older_record()
    {
        var events = new GrainKeys("shop", GrainId.Create("customer", "ada"));
        var log = ClearedLog.Encode(events.EventsName, Guid.NewGuid(), _start); // Any log would do.
        _more = [ExportLine.Of(events.Events, new(Guid.NewGuid(), 1), log)];
        await BackUpAsync(_source, minute: 0);
        await BackUpAsync(_source, minute: 10, erased: "ada");

        await RestoreAsync();

        var stored = Assert.IsType<Outcome.Applied>(await _target.GetAsync(events.Events));
        Assert.True(ClearedLog.Is(stored.Current.Payload));
        Assert.NotEqual(log, stored.Current.Payload.ToArray());
    }

    [Fact]
    public void Two_services_that_erase_the_same_name_keep_their_own_times()
    {
        var first = new SelectedGrain("shop", GrainType.Create("customer"), IdSpan.Create("ada"));
        var second = first with { Service = "bank" };
        var late = _start.AddMinutes(10);

        var wasErased = new ForgottenNames([]).With(ForgottenName.Of(first), _start, _start)
            .With(ForgottenName.Of(second), late, late).ToTest();

        Assert.False(wasErased(first, _start.AddMinutes(5)));
        Assert.True(wasErased(second, _start.AddMinutes(5)));
    }

    private async Task ImportFirstFileAsync() => await new BackupAdmin(_target).ImportAsync(
        new(await CopyFirstFileAsync()), new ImportRequest(), isRestore: false, default);

    private async Task<string> CopyFirstFileAsync()
    {
        var input = new BackupInput(new(_scope.PathOf("place")) { At = _start }, static _ => { });
        await using var first = await input.OpenAsync(default);
        await using var copy = File.Create(_scope.PathOf("first"));
        await first.CopyToAsync(copy);
        return copy.Name;
    }

    private Task<RestoreResult> RestoreAsync() => new BackupAdmin(_target)
        .ImportAsync(new(_scope.PathOf("place")) { At = _start }, new(), isRestore: true, default);

    private async Task<List<string>> ListGrainsAsync() =>
        await _target.ListAllAsync("grains/").Select(static one => one.Key.Text.Split('/')[3]).ToListAsync();

    private async Task<ChainFile> BackUpAsync(RegisterClient cluster, int minute, string? erased = null)
    {
        var (moment, id) = (_start.AddMinutes(minute), $"{minute:x16}");
        if (erased is not null)
        {
            var name = ForgottenName.Of(new SelectedGrain("shop", GrainType.Create("customer"), IdSpan.Create(erased)));
            await ForgottenNames.In(cluster)
                .UpdateAsync(_ => new ForgottenNames([]).With(name, moment, moment), default);
        }

        var header = await Exporter.DescribeAsync(cluster, ExportKind.Backup, prefix: "", default);
        header = header with { Began = moment, Moment = moment, Link = new(id, Parent: null) };
        _files.TryAdd(cluster, 0);
        string[] grains = minute == 0 ? ["ada", "bob", "cy"] : [];
        var lines = grains.Select(static key =>
            ExportLine.Of(new($"grains/shop/customer/{key}/state"), new(Guid.NewGuid(), 1), new byte[] { 1, 0, 7 }));
        lines = _more.Where(_ => minute == 0).Concat(lines);
        var file = new ChainFile(ChainFile.FolderOf(header.ClusterId), ++_files[cluster], moment, id, Parent: null);
        using var store = new ChainStore(new FolderStorage(_scope.PathOf("place")));
        return (await store.WriteAsync(file, new(header, lines), new(cluster.Time), logs: null, default)).File;
    }
}
