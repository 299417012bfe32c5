using System.Text;
using CasPaxos.Increments;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.PointInTime;
using CasPaxos.Registers;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Membership;
using CasPaxos.Testing;
using CasPaxos.Testing.Clocks;
using static System.FormattableString;

namespace CasPaxos.Backups.Tests;

/// <summary>A restore, an import or an undo is interrupted and repeated, while its source goes on backing up.</summary>
public sealed class RepetitionTests : IDisposable
{
    /// <summary>At one in a second, no run ends before a test has given up waiting.</summary>
    private const int Keys = 200;

    private static readonly MomentRequest UndoRequest = MomentRequest.Of("15m ago", "undo", "k000");

    private readonly TemporaryFolder _folder = new("caspaxos-repetition-");
    private readonly DateTimeOffset _now = ChainFile.Round(DateTimeOffset.UtcNow);
    private readonly Guid _source = Guid.NewGuid();
    private readonly RegisterClient _target = MemoryCluster.Create();

    private string Place => _folder.PathOf("place");

    [Fact]
    public Task A_killed_command_finishes_the_moment_that_was_the_newest() => RepeatCommandAsync([], minutesAgo: 1);

    [Fact]
    [Trait("Category", "Slow")]
    public Task A_killed_command_finishes_the_moment_that_its_relative_time_has_meant() =>
        RepeatCommandAsync(["--at", "15m ago"], minutesAgo: 30);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_cancelled_call_finishes_its_moment(bool isRestore)
    {
        await BackUpAsync(minutesAgo: 9);
        await InterruptAsync(isRestore);
        await BackUpAsync(minutesAgo: 8);

        var result = await RunAsync(isRestore);

        Assert.Equal((Keys, 0), (result.Created + result.Unchanged, result.Failed));
        Assert.Equal(["9"], await ListValuesAsync());
    }

    [Fact]
    public async Task Another_time_is_refused_with_the_one_that_finishes_the_restore()
    {
        var (first, later) = (await BackUpAsync(minutesAgo: 9), await BackUpAsync(minutesAgo: 8));
        await InterruptAsync(isRestore: true, first.Moment);

        foreach (var other in (DateTimeOffset?[])[later.Moment, null])
        {
            var refusal = await Assert.ThrowsAsync<AdminException>(() => RunAsync(isRestore: true, other));
            Assert.Contains($"--at {BackupCatalog.Format(first.Moment)}", refusal.Message);
        }

        Assert.Equal(0, (await RunAsync(isRestore: true, first.Moment)).Failed);
        Assert.Equal(["9"], await ListValuesAsync());
    }

    [Fact]
    public async Task A_restore_whose_moment_has_expired_mixes_in_no_other()
    {
        var first = await BackUpAsync(minutesAgo: 9);
        await InterruptAsync(isRestore: true);
        await BackUpAsync(minutesAgo: 8);
        File.Delete(Path.Combine(Place, first.Name));

        var refusal = await Assert.ThrowsAsync<AdminException>(() => RunAsync(isRestore: true));

        Assert.Contains($"{BackupCatalog.Format(first.Moment)}, which the backup no longer has", refusal.Message);
        Assert.Contains("begin again with empty replicas", refusal.Message);
        Assert.Equal(["9"], await ListValuesAsync());
    }

    [Fact]
    public async Task An_import_takes_a_new_moment_if_the_former_one_has_expired_or_is_finished()
    {
        var first = await BackUpAsync(minutesAgo: 9);
        await InterruptAsync(isRestore: false);
        await BackUpAsync(minutesAgo: 8);
        File.Delete(Path.Combine(Place, first.Name));

        await RunAsync(isRestore: false);
        Assert.Equal(["8"], await ListValuesAsync());

        await BackUpAsync(minutesAgo: 7);
        await RunAsync(isRestore: false);
        Assert.Equal(["7"], await ListValuesAsync());
    }

    [Fact]
    public async Task An_import_of_other_keys_or_much_later_is_no_repetition()
    {
        var first = await BackUpAsync(minutesAgo: 9);
        await InterruptAsync(isRestore: false);
        var record = await new MembershipChanges(_target, new()).ReadAsync(default);
        var options = FileImport.NewOptions() with { Overwrite = true };

        Assert.Equal(first.Moment, await ChooseAsync(options, minutesLater: 10));
        Assert.Null(await ChooseAsync(options, minutesLater: 55));
        Assert.Null(await ChooseAsync(options with { Prefix = "k1" }, minutesLater: 0));

        async Task<DateTimeOffset?> ChooseAsync(ImportOptions asked, int minutesLater)
        {
            using var store = new ChainStore(new MemoryStorage());
            var then = record.History[^1].At.AddMinutes(minutesLater);
            var repetition = new Repetition(record, MomentRequest.Of(null, asked), false, then);
            return (await repetition.ChooseAsync(store, [first], at: null, static _ => { }, default)).At;
        }
    }

    [Fact]
    public async Task An_undo_that_is_repeated_hours_later_finishes_its_moment_and_one_of_another_day_is_new()
    {
        var first = await BackUpAsync(minutesAgo: 30);
        await BackUpAsync(minutesAgo: 1);
        await Assert.ThrowsAsync<IOException>(() => UndoAsync(NewFailingPace()));
        List<ChainFile> files = [first, await BackUpAsync(minutesAgo: 10)];
        var record = await new MembershipChanges(_target, new()).ReadAsync(default);
        var begun = record.History[^1];
        var notes = new List<string>();

        Assert.Equal(first.Moment, await ChooseAsync(minutesLater: 16));
        Assert.Equal(first.Moment, await ChooseAsync(minutesLater: 11 * 60));
        Assert.Contains("continues it. For another restore point, give --at an exact time.", notes[^1]);
        Assert.Equal(begun.At.AddHours(20), await ChooseAsync(minutesLater: (20 * 60) + 15));
        Assert.Contains("This one is a new run.", notes[^1]);
        record = record with { History = [.. record.History, begun with { At = begun.At.AddHours(11) }] };
        Assert.Equal(first.Moment, await ChooseAsync(minutesLater: (20 * 60) + 15));

        async Task<DateTimeOffset?> ChooseAsync(int minutesLater)
        {
            using var store = new ChainStore(new MemoryStorage());
            var then = begun.At.AddMinutes(minutesLater);
            var repetition = new Repetition(record, UndoRequest, isRestore: false, then);
            return (await repetition.ChooseAsync(store, files, then.AddMinutes(-15), notes.Add, default)).At;
        }
    }

    [Theory]
    [InlineData("latest")]
    [InlineData("15m ago")]
    public async Task A_restore_of_a_release_that_recorded_no_moment_is_found_by_its_checksum(string time)
    {
        await BackUpAsync(minutesAgo: 40);
        await BackUpAsync(minutesAgo: 30);
        var (input, options) = (new BackupInput(new(Place), static _ => { }), FileImport.NewOptions());
        await using (var file = await input.OpenAsync(default))
        {
            var importer = await Importer.CheckAsync(
                _target, file, input.Survey(file, null, default), options with { IsRestore = true }, default);
            await importer.RunAsync(new Pace(TimeProvider.System, rate: 1), default).FirstAsync();
        }

        await BackUpAsync(minutesAgo: 20);
        await BackUpAsync(minutesAgo: 1);
        var again = NewInput(time);
        again.Repetition = await Repetition.ReadAsync(_target, MomentRequest.Of(time), isRestore: true, default);

        var found = await again.ReadAsync(own: null, static (header, _) => Task.FromResult(header.Moment), default);

        Assert.Equal(_now.AddMinutes(-30), found);
    }

    [Fact]
    public async Task An_undo_keeps_to_its_moment_until_it_has_finished()
    {
        await BackUpAsync(minutesAgo: 30);
        await BackUpAsync(minutesAgo: 1);
        await Assert.ThrowsAsync<IOException>(() => UndoAsync(NewFailingPace()));
        await BackUpAsync(minutesAgo: 20);

        Assert.Equal(_now.AddMinutes(-30), await UndoAsync());
        Assert.Equal(["30"], await ListValuesAsync());
        Assert.Equal(_now.AddMinutes(-20), await UndoAsync());
    }

    [Theory]
    [InlineData("k000", 20)]
    [InlineData("k001", 30)]
    public async Task An_undo_is_not_continued_after_another_undo_of_its_target(string other, int minutesAgo)
    {
        var oldest = await BackUpAsync(minutesAgo: 40);
        await BackUpAsync(minutesAgo: 30);
        await BackUpAsync(minutesAgo: 1);
        await Assert.ThrowsAsync<IOException>(() => UndoAsync(NewFailingPace()));
        using (var exact = new UndoSession(_target, UndoTarget.OfKey(other), new(_target), new(_target.Time))
        {
            AcceptsOtherCluster = true,
        })
        {
            await exact.PlanAsync(NewInput(BackupCatalog.Format(oldest.Moment)), applies: true, default);
            await exact.ApplyAsync(default);
        }

        await BackUpAsync(minutesAgo: 20);

        Assert.Equal(_now.AddMinutes(-minutesAgo), await UndoAsync());
    }

    public void Dispose() => _folder.Dispose();

    private static Pace NewFailingPace() => new(
        new ManualClock { AutoAdvanceAmount = TimeSpan.FromMinutes(1) },
        rate: null,
        static _ => throw new IOException("The terminal is gone."));

    private async Task<DateTimeOffset?> UndoAsync(Pace? pace = null)
    {
        using var undo = new UndoSession(_target, UndoTarget.OfKey("k000"), new(_target), pace ?? new(_target.Time))
        {
            AcceptsOtherCluster = true,
            Request = UndoRequest,
        };
        var file = await undo.PlanAsync(NewInput("15m ago"), applies: true, default);
        await undo.ApplyAsync(default);
        return file.Moment;
    }

    private BackupInput NewInput(string time) =>
        new(new(Place) { At = MomentText.Read(time, DateTimeOffset.UtcNow, TimeZoneInfo.Utc) }, static _ => { });

    /// <summary>Writes a base in which each register has the age of that moment.</summary>
    private async Task<ChainFile> BackUpAsync(int minutesAgo)
    {
        var (moment, id) = (_now.AddMinutes(-minutesAgo), $"{minutesAgo:x16}");
        var header = new ExportHeader(ExportHeader.FormatNow, ExportKind.Backup, _source, moment, "", VersionFloor: 0)
        {
            Moment = moment,
            Link = new(id, Parent: null),
        };
        var lines = Enumerable.Range(0, Keys).Select(
            i => ExportLine.Of(new($"k{i:D3}"), new ETag(_source, 1), Encoding.UTF8.GetBytes($"{minutesAgo}")));
        var file = new ChainFile(ChainFile.FolderOf(_source), 100 - minutesAgo, moment, id, Parent: null);
        using var store = new ChainStore(new FolderStorage(Place));
        return (await store.WriteAsync(file, new(header, lines), new(_target.Time), logs: null, default)).File;
    }

    private Task<RestoreResult> RunAsync(
        bool isRestore, DateTimeOffset? at = null, int? rate = null, CancellationToken stop = default) =>
        new BackupAdmin(_target).ImportAsync(
            new(Place) { At = at },
            isRestore ? new RestoreRequest { Rate = rate } : new ImportRequest { Rate = rate, Overwrite = true },
            isRestore,
            stop);

    private async Task InterruptAsync(bool isRestore, DateTimeOffset? at = null)
    {
        using var stop = new CancellationTokenSource();
        var run = RunAsync(isRestore, at, rate: 1, stop.Token);
        await Eventually.HoldsAsync(async () => run.IsCompleted
            || await _target.GetAsync(new("k000")) is Outcome.Applied { Current.Exists: true });
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => run);
    }

    private async Task<string[]> ListValuesAsync() =>
    [
        .. (await _target.ListAsync(new ListQuery("k") { WithValues = true })).Registers
            .Select(static one => Encoding.UTF8.GetString(one.Value.Span)).Distinct(),
    ];

    private async Task RepeatCommandAsync(string[] time, int minutesAgo)
    {
        Skip.For(PostgresBinaries.SkipReason);
        var environment = new Dictionary<string, string>
        {
            ["CASPAXOS_DIRECT"] = await SharedServers.NewPostgresDatabaseAsync(),
            ["CASPAXOS_TIMEOUT"] = "60",
        };
        await BackUpAsync(minutesAgo: 30);
        await BackUpAsync(minutesAgo: 1);
        await using (var first = Start(["restore", Place, "--init", "--rate", "1", .. time]))
        {
            await Eventually.HoldsAsync(() => Task.FromResult(first.ReadLog().Contains("registers imported")));
            await first.KillAsync();
        }

        await BackUpAsync(minutesAgo: 20);
        await BackUpAsync(minutesAgo: 0);
        await using var again = Start(["restore", Place, "--init", .. time]);

        Assert.True(await again.WaitForExitAsync() == 0, again.ReadLog());
        Assert.Contains(
            Invariant($"shows {_now.AddMinutes(-minutesAgo):yyyy-MM-dd HH:mm:ss.fff} UTC"), again.ReadLog());

        LoggedProcess Start(string[] arguments)
        {
            var command = new LoggedProcess(
                _folder.PathOf($"{Guid.NewGuid()}.log"),
                ["dotnet", "exec", Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll"), .. arguments],
                environment);
            command.Start();
            return command;
        }
    }
}
