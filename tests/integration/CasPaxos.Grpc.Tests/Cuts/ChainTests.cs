using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using CasPaxos.Changes;
using CasPaxos.Erasing;
using CasPaxos.Increments;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;

namespace CasPaxos.Grpc.Tests.Cuts;

/// <summary>The continuous backup of real stores (rules 46 to 48).</summary>
#pragma warning disable CA1001 // xUnit calls DisposeAsync.
public sealed class ChainTests : IAsyncLifetime
#pragma warning restore CA1001
{
    private readonly TemporaryFolder _folder = new("caspaxos-chain-");
    private readonly ConcurrentQueue<string> _warnings = [];
    private CutCluster _cluster = null!;
    private ChainStore _store = null!;
    private ChainKeeper _keeper = null!;
    private BackupKeys? _keys;

    private string Place => _folder.PathOf("place");

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await (_keeper?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_cluster?.DisposeAsync() ?? ValueTask.CompletedTask);
        _folder.Dispose();
    }

    [Fact]
    public async Task Each_moment_comes_back_through_deletions_an_absent_node_and_a_change_of_the_writer()
    {
        var values = await StartAsync("nnn");
        var moments = new Dictionary<string, Dictionary<string, string>>();
        for (var round = 0; round < 6; round++)
        {
            await (round == 2 ? _cluster.StopAsync(0) : round == 4 ? _cluster.StartAsync(0) : Task.CompletedTask);
            await _cluster.PutAsync($"m/{round:0000}", values[$"m/{round:0000}"] = new string('x', round * 5_000));
            await _cluster.PutAsync($"new/{round}", values[$"new/{round}"] = "new");
            await _cluster.ApplyAsync($"m/{10 + round:0000}", new Change.Delete(null));
            values.Remove($"m/{10 + round:0000}");
            await Eventually.HoldsAsync(async () =>
                round > 0 || await _cluster.Client.EraseAsync(new("m/0010")) == ErasureResult.Erased);
            await (round == 3 ? BeginAsync(_keeper.State) : Task.CompletedTask);
            moments[await (round == 0 ? StepFromAllNodesAsync() : StepAsync())] = new(values);
        }

        var folder = await ListAsync();
        Assert.Single(folder.Files, file => file.Parent is null);
        Assert.Equal(3, _keeper.State.Head!.Stores.Count);
        Assert.Equal(folder.Restorable[^1].Moment, _keeper.State.Newest);
        foreach (var (id, expected) in moments)
        {
            Assert.Equal(expected, await RestoreAsync(folder.ChainOf(id)));
        }
    }

    [Fact]
    public async Task Writes_during_the_cuts_are_never_torn_or_lost_and_a_long_chain_merges_into_the_same_base()
    {
        await StartAsync("nnn");
        var (acknowledged, moments) = (0, new List<(string Id, int Least)>());
        using var stop = new CancellationTokenSource();
        var writing = Task.Run(async () =>
        {
            for (var i = 1; !stop.IsCancellationRequested; Volatile.Write(ref acknowledged, i++))
            {
                await _cluster.PutAsync($"w/{i:000000}", "once");
                await Task.Delay(2);
            }
        });
        while (moments.Count < 70)
        {
            var least = Volatile.Read(ref acknowledged);
            moments.Add((await (moments.Count == 0 ? StepFromAllNodesAsync() : StepAsync()), least));
        }

        await stop.CancelAsync();
        await writing;
        await (_keeper.Merge ?? Task.CompletedTask);

        var folder = await ListAsync();
        var increments = new ChainFolder(folder.Files.Where(file => file.Parent is not null || file.Number == 1));
        Assert.InRange(folder.ChainOf(moments[^1].Id).Count, 1, 20);
        foreach (var (id, least) in moments.Where((_, i) => i % 23 == 0))
        {
            var restored = await RestoreAsync(increments.ChainOf(id));
            var numbers = restored.Keys.Where(key => key[0] == 'w')
                .Select(key => int.Parse(key[2..], CultureInfo.InvariantCulture));
            Assert.Equal(Enumerable.Range(1, Math.Max(least, numbers.Count())), numbers);
            Assert.Equal(restored, await RestoreAsync(folder.ChainOf(id)));
        }
    }

    [Fact]
    public async Task The_chain_goes_on_after_an_outage_of_the_storage_and_begins_again_after_a_loss_or_a_new_key()
    {
        var values = await StartAsync("nnn");
        await StepFromAllNodesAsync();
        var (own, away) = (Directory.GetDirectories(Place).Single(), _folder.PathOf("away"));
        Directory.Move(own, away);
        await File.WriteAllTextAsync(own, "A file in place of the folder refuses all writes.");
        await _cluster.PutAsync("during", values["during"] = "the outage");
        await Assert.ThrowsAnyAsync<IOException>(() => _keeper.StepAsync(() => null, default));
        File.Delete(own);
        Directory.Move(away, own);

        var id = await StepAsync();
        Assert.Equal(values, await RestoreAsync((await ListAsync()).ChainOf(id)));
        Assert.Single((await ListAsync()).Files, file => file.Parent is null);

        File.Delete(Path.Combine(Place, (await ListAsync()).Files[1].Name));
        id = await Eventually.ReachedAsync(StepAsync, _ => !_warnings.IsEmpty);
        Assert.Equal(values, await RestoreAsync((await ListAsync()).ChainOf(id)));

        await File.WriteAllTextAsync(_folder.PathOf("key"), new string('k', 32));
        _keys = BackupKeys.Read(_folder.PathOf("key"));
        id = await Eventually.ReachedAsync(StepAsync, _ => _keeper.State.KeyId is not null);
        Assert.All((await ListAsync()).ChainOf(id), file => Assert.True(file.IsEncrypted));
        Assert.Equal(values, await RestoreAsync((await ListAsync()).ChainOf(id)));
    }

    [Fact]
    public async Task A_node_that_the_base_has_missed_gets_a_new_one_and_old_files_go()
    {
        var values = await StartAsync("nnn", kept: TimeSpan.FromTicks(1));
        await _cluster.StopAsync(2);
        var first = await StepAsync();
        await _cluster.StartAsync(2);

        await Eventually.ReachedAsync(StepAsync, _ => _keeper.State.Head!.Stores.Count == 3);
        await _cluster.StopAsync(0);
        await _cluster.PutAsync("late", values["late"] = "value");
        var id = await Eventually.ReachedAsync(
            StepAsync, _ => !Directory.EnumerateFiles(Place, $"*{first}*", SearchOption.AllDirectories).Any());

        await (_keeper.Merge ?? Task.CompletedTask);
        Assert.Equal(values, await RestoreAsync((await ListAsync()).ChainOf(id)));
    }

    [Theory]
    [InlineData(0, "emptied")]
    [InlineData(0, "flipped")]
    [InlineData(1, "halved")]
    public async Task A_damaged_file_leads_to_a_new_base_and_its_moments_return_with_a_good_copy(int index, string how)
    {
        var values = await StartAsync("n");
        var first = await StepAsync();
        await Eventually.ReachedAsync(StepAsync, _ => _keeper.State.Verified > _keeper.State.BaseAt);
        var file = (await ListAsync()).Files[index];
        var path = Path.Combine(Place, file.Name);
        var good = await File.ReadAllBytesAsync(path);
        var half = good.Length / 2;
        byte[] flipped = [.. good[..half], (byte)~good[half], .. good[(half + 1)..]];

        await ReplaceAsync(path, how == "emptied" ? [] : how == "halved" ? good[..half] : flipped);
        var id = await Eventually.ReachedAsync(StepAsync, _ => _keeper.State is { DamagedFiles: 1, IsBroken: false });

        Assert.Equal(values, await RestoreAsync((await ListAsync()).ChainOf(id)));
        Assert.False((await ListAsync()).CanRestore(first));
        Assert.Contains(_warnings, warning => warning.Contains(file.Name, StringComparison.Ordinal));

        await ReplaceAsync(path, good);
        await Eventually.ReachedAsync(StepAsync, _ => _keeper.State.DamagedFiles == 0);
        Assert.Equal(values, await RestoreAsync((await ListAsync()).ChainOf(first)));
    }

    [Fact]
    public async Task The_oldest_kept_moment_becomes_a_base_so_that_a_deleted_value_leaves_all_files()
    {
        var values = await StartAsync("n");
        await StepAsync();
        await _cluster.ApplyAsync("m/0001", new Change.Delete(null));
        values.Remove("m/0001");
        var oldest = await StepAsync();

        await BeginAsync(_keeper.State, kept: TimeSpan.FromTicks(1));
        await StepAsync();
        await _keeper.Merge!;
        await StepAsync();

        var folder = await ListAsync();
        Assert.Equal(oldest, folder.Files[0].Id);
        Assert.Equal(values, await RestoreAsync([Assert.Single(folder.ChainOf(oldest))]));
    }

    [Fact]
    public async Task A_damaged_merge_of_an_earlier_writer_replaces_no_file()
    {
        var values = await StartAsync("n");
        await StepAsync();
        var merged = (await ListAsync()).Files[^1] with { Parent = null };
        await ReplaceAsync(Path.Combine(Place, merged.Name), [1, 2, 3]);

        await BeginAsync(_keeper.State, kept: TimeSpan.FromTicks(1));
        var id = await StepAsync();

        var rest = new ChainFolder((await ListAsync()).Files.Where(file => file.Name != merged.Name));
        Assert.Equal(values, await RestoreAsync(rest.ChainOf(id)));
    }

    [Fact]
    public async Task A_merge_that_the_storage_damages_is_deleted_and_its_sources_stay()
    {
        var values = await StartAsync("n");
        await StepAsync();
        _store = new ChainStore(new DamagingStorage(new FolderStorage(Place)));

        await BeginAsync(_keeper.State, kept: TimeSpan.FromTicks(1));
        var id = await StepAsync();
        await Assert.ThrowsAsync<InvalidDataException>(() => _keeper.Merge!);

        var folder = await ListAsync();
        Assert.DoesNotContain(folder.Files, static file => file.IsDamaged);
        Assert.Equal(values, await RestoreAsync(folder.ChainOf(id)));
    }

    [Fact]
    public async Task Databases_get_one_base_in_their_interval_and_another_if_that_is_damaged()
    {
        var values = await StartAsync("ppp");

        await _keeper.StepAsync(() => null, default);
        await _keeper.Base!;
        await _keeper.StepAsync(() => null, default);

        Assert.Equal((true, null, null), (_keeper.State.OnlyBases, _keeper.State.Head, _keeper.Base));
        Assert.Equal(values, await RestoreAsync([Assert.Single((await ListAsync()).Files)]));

        await ReplaceAsync(Path.Combine(Place, (await ListAsync()).Files[0].Name), [1, 2, 3]);
        await Eventually.ReachedAsync(
            () => _keeper.StepAsync(() => null, default), _ => _keeper.State is { DamagedFiles: 1, IsBroken: false });
        Assert.Equal(values, await RestoreAsync((await ListAsync()).NewestChain));
    }

    /// <summary>The keeper may have the file open.</summary>
    private static async Task ReplaceAsync(string path, byte[] content)
    {
        await File.WriteAllBytesAsync($"{path}.new", content);
        File.Move($"{path}.new", path, overwrite: true);
    }

    private async Task<Dictionary<string, string>> StartAsync(string kinds, TimeSpan? kept = null)
    {
        _cluster = await CutCluster.StartAsync(kinds);
        _store = new ChainStore(new FolderStorage(Place));
        await BeginAsync(new ChainState(), kept);
        return await _cluster.FillAsync(50);
    }

    private async Task BeginAsync(ChainState state, TimeSpan? kept = null)
    {
        await (_keeper?.DisposeAsync() ?? ValueTask.CompletedTask);
        var settings = new ChainSettings(
            TimeSpan.FromSeconds(1), TimeSpan.FromDays(1), kept ?? TimeSpan.FromDays(1), Rate: 100_000, () => null);
        _keeper = new ChainKeeper(_cluster.Client, _store, settings, Documents.Read<ChainState>(Documents.Write(state)))
        {
            Warn = (warning, _) => _warnings.Enqueue(warning),
        };
    }

    /// <summary>
    /// Steps until there is an increment that was taken after the call. A busy machine may fail a cut.
    /// </summary>
    private async Task<string> StepAsync()
    {
        var before = _keeper.State.Head?.Id;
        await Eventually.HoldsAsync(async () =>
        {
            await (_keeper.Base ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return await Record.ExceptionAsync(() => _keeper.StepAsync(() => _keys, default)) is null
                && _keeper.State.Head?.Id is { } id && id != before
                && (await ListAsync()).Files.Any(file => file.Id == id && file.Parent is not null);
        });
        return _keeper.State.Head!.Id;
    }

    /// <summary>
    /// Takes the first step. On a busy machine, the base may miss a node, and a second base would follow. The chain
    /// then begins anew in an empty place.
    /// </summary>
    private Task<string> StepFromAllNodesAsync() => Eventually.ReachedAsync(
        async () =>
        {
            if (_keeper.State.Head is not null)
            {
                await BeginAsync(new ChainState());
                Directory.Delete(Place, recursive: true);
            }

            return await StepAsync();
        },
        _ => _keeper.State.Head!.Stores.Count == 3);

    private async Task<ChainFolder> ListAsync() => new(await _store.ListAsync("", default));

    private async Task<Dictionary<string, string>> RestoreAsync(IReadOnlyList<ChainFile> chain)
    {
        using var reader = await ChainReader.OpenAsync(_store, chain, new Pace(TimeProvider.System), default);
        return reader.Lines.ToDictionary(line => line.Key!, line => Encoding.UTF8.GetString(line.Value!.Value.Span));
    }
}
