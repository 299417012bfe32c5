using System.Globalization;
using CasPaxos.Increments;
using CasPaxos.Orleans.PointInTime;
using CasPaxos.Registers.Backups;

namespace CasPaxos.Backups.Tests;

/// <summary>From a time as people type it to the files that restore it.</summary>
public sealed class MomentTests
{
    private static readonly DateTimeOffset Now = new(2026, 12, 21, 23, 30, 0, TimeSpan.Zero);
    private static readonly string Shop = ChainFile.FolderOf(Guid.NewGuid()),
        Staging = ChainFile.FolderOf(Guid.NewGuid());

    /// <summary>An hour ahead of UTC, and two from April to September.</summary>
    private static readonly TimeZoneInfo Zone = TimeZoneInfo.CreateCustomTimeZone(
        "Home", TimeSpan.FromHours(1), "", "", "",
    [
        TimeZoneInfo.AdjustmentRule.CreateAdjustmentRule(
            DateTime.MinValue,
            DateTime.MaxValue.Date,
            TimeSpan.FromHours(1),
            TimeZoneInfo.TransitionTime.CreateFixedDateRule(new DateTime(1, 1, 1, 2, 0, 0), month: 4, day: 1),
            TimeZoneInfo.TransitionTime.CreateFixedDateRule(new DateTime(1, 1, 1, 3, 0, 0), month: 10, day: 1)),
    ]);

    [Theory]
    [InlineData("2026-12-21T14:05:00Z", "2026-12-21T14:05:00Z")]
    [InlineData("2026-12-21t14:05:00.1234567890z", null)]
    [InlineData(" '2026-12-21 14:05:07,25 utc' ", "2026-12-21T14:05:07.25Z")]
    [InlineData("2026-12-21 14:05", "2026-12-21T13:05:00Z")]
    [InlineData("2026-7-1\u00a09:05", "2026-07-01T07:05:00Z")]
    [InlineData("2026-12-21 14:05:00.5 -0530", "2026-12-21T19:35:00.5Z")]
    [InlineData("2026-12-21 14:05:00+02", "2026-12-21T12:05:00Z")]
    [InlineData("20261221T140500.123Z", "2026-12-21T14:05:00.123Z")]
    [InlineData("2026-12-21", "2026-12-20T23:00:00Z")]
    [InlineData("0:10", "2026-12-21T23:10:00Z")]
    [InlineData("23:10Z", "2026-12-21T23:10:00Z")]
    [InlineData("Yesterday 14:05", "2026-12-21T13:05:00Z")]
    [InlineData("20m ago", "2026-12-21T23:10:00Z")]
    [InlineData("1 hour 5 Minutes ago", "2026-12-21T22:25:00Z")]
    [InlineData("20m", null)]
    [InlineData("", null)]
    [InlineData("Z", null)]
    [InlineData("12/11/2026 14:05", null)]
    [InlineData("2026-02-30", null)]
    [InlineData("2026-12-21 24:00", null)]
    [InlineData("999999d ago", null)]
    [InlineData("2026-04-01 02:30", null)]
    [InlineData("2026-10-01 02:30", null)]
    public void A_time_is_read_as_it_is_meant_or_refused(string text, string? expected)
    {
        if (expected is null)
        {
            var refusal = Assert.Throws<ArgumentException>(() => MomentText.Read(text, Now, Zone));
            Assert.Contains($"'{text}'", refusal.Message, StringComparison.Ordinal);
            return;
        }

        Assert.Equal(DateTimeOffset.Parse(expected, CultureInfo.InvariantCulture), MomentText.Read(text, Now, Zone));
    }

    [Fact]
    public void Printed_moments_and_names_are_read_again_and_damaged_ones_never_crash()
    {
        var random = new Random(1);
        for (var i = 0; i < 5_000; i++)
        {
            var moment = ChainFile.Round(Now.AddTicks(random.NextInt64(-TimeSpan.TicksPerDay * 9_000, 0)));
            var file = new ChainFile(i % 2 == 0 ? Shop : "", i, moment, IdOf(i), i % 3 == 0 ? null : IdOf(i + 1));
            file = file with { IsEncrypted = i % 5 == 0 };

            Assert.Equal(moment, MomentText.Read(BackupCatalog.Format(moment), Now, Zone));
            Assert.Equal(file, ChainFile.Parse(file.Name, bytes: 0));
            var (name, time) = (Damage(file.Name), Damage(BackupCatalog.Format(moment)));
            Assert.Equal(name, ChainFile.Parse(name, bytes: 0)?.Name ?? name);
            Assert.True(Record.Exception(() => MomentText.Read(time, Now, Zone)) is null or ArgumentException, time);
        }

        string Damage(string text)
        {
            var at = random.Next(text.Length);
            return text.Remove(at, 1).Insert(at, random.GetString("-/.:+9aZ ", random.Next(3)));
        }
    }

    [Fact]
    public void The_last_moment_up_to_the_time_is_chosen_and_a_time_outside_is_refused_with_the_range()
    {
        var catalog = Catalog(Chain(Shop, 0, 10));

        Assert.Equal([0, 1, 2, 3], catalog.Choose(At(3.9)).Chain.Select(file => file.Number));
        Assert.Equal((At(0), At(9)), (catalog.Choose(At(0)).Moment, catalog.Choose(time: null).Moment));
        Assert.All([-0.1, 9.1], minutes => Assert.EndsWith(
            "reaches from 2026-12-21T23:30:00.000Z to 2026-12-21T23:39:00.000Z.",
            Assert.Throws<ArgumentException>(() => catalog.Choose(At(minutes))).Message,
            StringComparison.Ordinal));
    }

    [Fact]
    public void A_missing_file_never_gives_an_earlier_moment_silently()
    {
        var catalog = Catalog(Chain(Shop, 0, 10).Where(file => file.Number != 5));

        Assert.Equal((At(4), 4), (catalog.Choose(At(4)).Moment, catalog.Orphans.Count()));
        Assert.All(new DateTimeOffset?[] { null, At(7) }, time => Assert.Contains(
            BackupCatalog.Format(At(4)), Assert.Throws<ArgumentException>(() => catalog.Choose(time)).Message));
    }

    [Fact]
    public void A_copy_for_staging_is_never_taken_for_its_original_but_a_successor_is()
    {
        var beside = Catalog([.. Chain(Shop, 0, 10), .. Chain(Staging, 5, 10)]);
        var after = Catalog([.. Chain(Shop, 0, 10), .. Chain(Staging, 20, 10)]);

        Assert.Contains("Several clusters", Assert.Throws<ArgumentException>(() => beside.Choose(time: null)).Message);
        Assert.Equal(Shop, beside.Choose(At(4)).Chain[0].Folder);
        Assert.Equal(Shop, beside.Choose(At(7), own: Guid.Parse(Shop[..^1])).Chain[0].Folder);
        Assert.Equal(At(29), after.Choose(time: null, origins: new() { [Staging] = Shop }).Moment);
        Assert.Equal(At(9), after.Choose(At(9)).Moment);
        Assert.Throws<ArgumentException>(() => after.Choose(At(15)));
    }

    [Fact]
    public void A_later_cluster_is_taken_only_if_it_descends_from_all_earlier_ones()
    {
        var third = ChainFile.FolderOf(Guid.NewGuid());
        var three = Catalog([.. Chain(Shop, 0, 10), .. Chain(Staging, 20, 10), .. Chain(third, 40, 10)]);
        var baseless = Catalog([.. Chain(Shop, 0, 10).Skip(1), .. Chain(Staging, 20, 10)]);

        Assert.Equal(At(49), three.Choose(null, origins: new() { [third] = Staging, [Staging] = Shop }).Moment);
        Assert.All<Func<object>>(
            [
                () => three.Choose(At(25)), () => baseless.Choose(time: null),
                () => three.Choose(null, origins: new() { [third] = Staging }),
            ],
            choose => Assert.Contains($"restored from {Shop[..^1]}", Assert.Throws<ArgumentException>(choose).Message));
    }

    [Fact]
    public void A_damaged_file_is_avoided_if_possible_and_is_otherwise_tried_with_a_warning()
    {
        var files = Chain(Shop, 0, 10).ToList();
        var merged = Catalog([.. files, files[5] with { Parent = null, IsDamaged = true }]);
        var broken = Catalog(files.Select(file => file with { IsDamaged = file.Number == 5 }));

        Assert.Equal(files, merged.Choose(time: null).Chain);
        Assert.Equal(At(4), Assert.Single(broken.Ranges).To);
        Assert.Equal(files, broken.Choose(time: null).Chain);
        Assert.Contains(BackupCatalog.Format(At(4)), Assert.Single(broken.Choose(time: null).Warnings));
    }

    [Fact]
    public void An_idle_day_is_not_merged_but_a_busy_hour_and_an_old_base_are()
    {
        var week = TimeSpan.FromDays(7);

        Assert.False(IsDue(1_500, bytes: 2_000, week));
        Assert.True(IsDue(62, bytes: 30_000_000, week));
        Assert.True(IsDue(1_500, bytes: 2_000, TimeSpan.FromDays(1)));

        static bool IsDue(int count, long bytes, TimeSpan kept) => new ChainFolder(
                Chain(Shop, 0, count).Select(file => file with { Bytes = file.Parent is null ? 1_000_000_000 : bytes }))
            .IsMergeDue(IdOf(count - 1), kept);
    }

    [Fact]
    public void A_former_copy_is_not_taken_for_a_cluster_whose_files_of_that_time_are_deleted()
    {
        var catalog = Catalog(
            [.. Chain(Staging, 0, 10), .. Chain(Shop, 50, 10).Select(file => file with { Number = file.Number + 60 })]);

        var refusal = Assert.Throws<ArgumentException>(() => catalog.Choose(At(5), Guid.Parse(Shop[..^1])));

        Assert.Contains("Several clusters", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(At(55), catalog.Choose(At(55), Guid.Parse(Shop[..^1])).Moment);
    }

    private static DateTimeOffset At(double minutes) => Now.AddMinutes(minutes);

    private static string IdOf(int number) => $"{number:x16}";

    private static BackupCatalog Catalog(IEnumerable<ChainFile> files) => new(new BackupPlace("backups"), files);

    private static IEnumerable<ChainFile> Chain(string folder, int start, int count) => Enumerable.Range(0, count)
        .Select(i => new ChainFile(folder, i, At(start + i), IdOf(i), i == 0 ? null : IdOf(i - 1)));
}
