using System.Text.Json;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Backups;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;
using Microsoft.Extensions.Options;

namespace CasPaxos.Silo.Tests;

/// <summary>Backups that the silos make by themselves.</summary>
public sealed class BackupScheduleTests : IDisposable
{
    private static readonly DateTimeOffset Noon = new(2026, 12, 21, 12, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly BackupRecord Made = new(Noon) { Written = Noon, Good = new(Noon, "a", "file", true) };

    private readonly TemporaryFolder _folder = new("caspaxos-schedule-");
    private readonly Guid _cluster = Guid.NewGuid();

    private string Folder => _folder.PathOf("backups");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("made", "a", 3599, 100, false)]
    [InlineData("made", "a", 3600, 0, true)]
    [InlineData("made", "b", 3600, 0, false)]
    [InlineData("made", "b", 3620, 0, true)]
    [InlineData("made", "a", -90_000, 3600, true)] // The clock of the last silo was ahead.
    [InlineData("running", "b", 4000, 39, false)]
    [InlineData("running", "b", 4000, 40, true)]
    [InlineData("failed", "a", 4000, 60, false)]
    [InlineData("failed", "b", 4000, 60, true)]
    [InlineData("failed", "a", 4000, 120, true)]
    public void A_silo_begins_when_the_interval_is_over_and_no_other_one_works(
        string state, string silo, int secondsLater, int unchanged, bool isDue)
    {
        var record = Made with
        {
            Running = state == "running" ? new(Guid.NewGuid(), "a") : null,
            FailedOn = state == "failed" ? "a" : null,
        };

        Assert.Equal(isDue, record.IsDue(silo, Hour, Noon.AddSeconds(secondsLater), TimeSpan.FromSeconds(unchanged)));
    }

    [Fact]
    public void A_backup_is_overdue_after_two_intervals_also_if_there_never_was_one()
    {
        Assert.False(BackupWatch.Describe(Made, Hour, Noon.AddMinutes(121)).IsOverdue);
        Assert.True(BackupWatch.Describe(Made, Hour, Noon.AddMinutes(122)).IsOverdue);
        Assert.Equal(
            "There is no good backup yet, after 03:00:00. The next one is overdue.",
            $"{BackupWatch.Describe(new BackupRecord(Noon), Hour, Noon.AddHours(3))}");
    }

    [Fact]
    public void A_backup_that_is_no_snapshot_degrades_the_health()
    {
        var torn = BackupWatch.Describe(Made with { Good = Made.Good! with { OneMoment = false } }, Hour, Noon);

        Assert.False(BackupWatch.Describe(Made, Hour, Noon).NeedsAttention);
        Assert.True(torn.Degrades);
        Assert.Contains("not a consistent snapshot", $"{torn}");
    }

    [Fact]
    public async Task An_encrypted_file_is_checked_and_deleted_only_with_its_key()
    {
        var lost = await WriteAsync(new BackupFolder(Folder, _cluster, NewKeys()), 1);
        await WriteAsync(new BackupFolder(Folder, _cluster), 2);
        var keys = NewKeys();
        var folder = new BackupFolder(Folder, _cluster, keys);
        await WriteAsync(folder, 3);
        var latest = await WriteAsync(folder, 4);
        var check = new LastBackupCheck(TimeProvider.System, rate: 1000, () => keys);

        folder.Prune(latest, kept: 1);

        Assert.Equal([lost, latest], Files());
        Assert.Null(await check.FindDamageAsync(latest, isOwn: true, default));
        await File.AppendAllTextAsync(latest, "x");
        Assert.NotNull(await check.FindDamageAsync(latest, isOwn: true, default));

        BackupKeys NewKeys()
        {
            File.WriteAllText(_folder.PathOf("key"), $"{Guid.NewGuid():N}");
            return BackupKeys.Read(_folder.PathOf("key"));
        }
    }

    [Fact]
    public async Task Only_own_files_are_deleted_and_never_the_last_good_one()
    {
        var folder = new BackupFolder(Folder, _cluster);
        string[] good = [await WriteAsync(folder, 1), await WriteAsync(folder, 2), await WriteAsync(folder, 3, false)];
        var twin = Guid.Parse($"{_cluster}"[..8] + $"{Guid.NewGuid()}"[8..]);
        string[] foreign =
        [
            await WriteAsync(new BackupFolder(Folder, twin), 0, cluster: twin),
            good[0].Replace("T13", "T11"),
            $"{good[0]}.keep",
        ];
        await File.WriteAllTextAsync(foreign[1], "no backup");
        File.Copy(good[0], foreign[2]);
        await WriteAsync(folder, 4, isComplete: false);
        var latest = await WriteAsync(folder, -5, isComplete: false);
        await Assert.ThrowsAsync<InvalidDataException>(
            () => folder.WriteAsync(Guid.NewGuid(), static _ => Task.CompletedTask, default));

        folder.Prune(latest, kept: 1);

        Assert.Equivalent((string[])[good[1], good[2], latest, .. foreign], Directory.GetFiles(Folder), strict: true);
    }

    [Theory]
    [InlineData("b", "24:00:00", 7, "BackupInterval: 24.00:00:00 is outside 1 s to 7 days. Write")]
    [InlineData("b", "01:00:00", 0, "BackupsKept: 0 is outside 1 to 10000")]
    [InlineData(null, "01:00:00", 7, "BackupDirectory: is missing")]
    public void A_wrong_setting_is_refused(string? folder, string interval, int kept, string message)
    {
        var errors = new ValidateOptionsResultBuilder();

        BackupSettings.Check(
            new() { BackupDirectory = folder, BackupInterval = TimeSpan.Parse(interval, null), BackupsKept = kept },
            errors);

        Assert.Contains(message, errors.Build().FailureMessage);
    }

    [Fact]
    public void A_folder_that_cannot_be_written_is_refused()
    {
        File.WriteAllText(Folder, "a file");
        var settings = new BackupSettings(Options.Create(new CasPaxosOptions { BackupDirectory = $" {Folder}\n" }));

        var refusal = Assert.Throws<OrleansConfigurationException>(settings.ValidateConfiguration);

        Assert.Contains($"BackupDirectory is '{Folder}'", refusal.Message);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Another_node_takes_over_from_one_that_is_killed_in_a_backup()
    {
        await using var silos = await SiloProcessCluster.StartNodesAsync(new() { Settings = Settings(rate: 10) });
        using var http = new HttpClient { BaseAddress = silos.HttpUrls[0] };
        await Task.WhenAll(Enumerable.Range(0, 10).Select(i => http.PutAsync($"registers/{i}", null)));

        // The silo that wrote the last file goes first.
        var before = await Eventually.ReachedAsync(() => Task.FromResult(Files()), static files => files.Count == 2);
        var writer = await Eventually.ReachedAsync(
            () => Task.FromResult(silos.Silos.FirstOrDefault(silo => silo.ReadLog().Contains(before[^1]))),
            static silo => silo is not null);
        await Eventually.HoldsAsync(() => Task.FromResult(Directory.GetFiles(Folder, "*.partial").Length > 0));
        await writer!.KillAsync();
        var (known, left) = (Files(), Directory.GetFiles(Folder, "*.partial"));
        await Eventually.HoldsAsync(() => Task.FromResult(
            Files() is { Count: 2 } files && !files.Intersect(known).Any() && !left.Any(File.Exists)));

        using var other = new HttpClient { BaseAddress = silos.Silos.First(silo => silo != writer).HttpUrl };
        await AssertShownAsync(other);
        using var file = File.OpenRead(Files()[^1]);
        Assert.Equal(10, new ExportSurvey(file, static key => key.Text.Length == 1, logs: null, default).Wanted);
    }

    [Fact]
    public async Task A_silo_backs_up_its_databases_and_reports_a_folder_that_is_lost()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var postgres = await PostgresTestCluster.ShareAsync();
        await using var silos = await SiloProcessCluster.StartAsync(
            postgres, new() { Silos = 1, MembershipInRegisters = true, Settings = Settings(rate: 1000) });
        using var http = new HttpClient { BaseAddress = silos.HttpUrls[0] };

        await AssertShownAsync(http);
        silos.Silos[0].Pause();
        Directory.Move(Folder, _folder.PathOf("moved"));
        await File.WriteAllTextAsync(Folder, "a file");
        silos.Silos[0].Resume();

        await Eventually.ReachedAsync(
            () => http.GetStringAsync("health/ready"), static text => text.Contains("The last attempt failed"));
        await Eventually.ReachedAsync(
            () => http.GetStringAsync("metrics"), static text => text.Contains("caspaxos_backup_failures_total"));
    }

    private static async Task AssertShownAsync(HttpClient http)
    {
        await Eventually.ReachedAsync(
            async () => (await (await http.GetAsync("health/ready")).Content.ReadFromJsonAsync<JsonElement>())
                .TryGetProperty("backup", out var backup) ? $"{backup}" : "",
            static backup => backup.Contains("\"oneMoment\":true"));
        Assert.Matches(@"caspaxos_backup_age_seconds\S* \d", await http.GetStringAsync("metrics"));
        Assert.Contains("The last good backup is", await http.GetStringAsync("console/cluster"));
    }

    private List<string> Files() => [.. Directory.GetFiles(Folder, "*.jsonl.gz").Order(StringComparer.Ordinal)];

    private Dictionary<string, string> Settings(int rate) => new()
    {
        ["CasPaxos:BackupDirectory"] = Folder,
        ["CasPaxos:BackupInterval"] = "00:00:02",
        ["CasPaxos:BackupsKept"] = "2",
        ["CasPaxos:BackupRate"] = $"{rate}",
        ["Silo:Console"] = "true",
        ["Silo:Prometheus"] = "true",
    };

    private async Task<string> WriteAsync(
        BackupFolder folder, int hour, bool isOneMoment = true, bool isComplete = true, Guid? cluster = null)
    {
        var header = new ExportHeader(1, ExportKind.Backup, cluster ?? _cluster, Noon.AddHours(hour), "", 0)
        {
            Moment = isOneMoment ? Noon : null,
        };
        IReadOnlyList<ExportLine>[] pages = [isComplete ? [] : [new() { Key = "a", Unreadable = "damaged" }]];
        var (path, _) = await folder.WriteAsync(
            Guid.NewGuid(),
            async writer =>
            {
                await writer.BeginAsync(header with { Prefix = "a first try" }, default);
                await writer.RestartAsync(header, default);
                await writer.FinishAsync(pages.ToAsyncEnumerable(), new(TimeProvider.System), default, isOneMoment);
            },
            default);
        return path;
    }
}
