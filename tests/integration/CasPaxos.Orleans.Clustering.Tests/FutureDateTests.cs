using System.Globalization;
using CasPaxos.Orleans.Backups;
using CasPaxos.Orleans.Health;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Clustering.Tests;

/// <summary>What a clock that was ahead has dated does not count as recent.</summary>
public sealed class FutureDateTests
{
    private static readonly DateTimeOffset Noon = new(2026, 12, 21, 12, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly BackupRecord Made = new(Noon) { Written = Noon, Good = new(Noon, "a", "file", true) };

    [Fact]
    public void A_backup_of_the_future_degrades_the_health_and_ages_from_when_it_was_seen()
    {
        var first = BackupWatch.Describe(Made, Hour, Noon.AddYears(-1));
        var later = BackupWatch.Describe(Made, Hour, Noon.AddYears(-1), known: 3 * Hour);

        Assert.True(new RegisterHealth(HasQuorum: true, []) { Backup = first }.IsDegraded);
        Assert.Contains("in the future", $"{first}", StringComparison.Ordinal);
        Assert.Equal((false, true, 3 * Hour), (first.IsOverdue, later.IsOverdue, later.Age));
        Assert.False(BackupWatch.Describe(Made, Hour, Noon.AddSeconds(-2)).IsInFuture);
    }

    [Theory]
    [InlineData(-3, 60, true)]
    [InlineData(-3, 59, false)]
    [InlineData(0, 60, false)]
    public void A_backup_of_the_future_is_made_again_after_a_minute(int hours, int unchanged, bool isMisdated) =>
        Assert.Equal(isMisdated, Made.IsMisdated(Noon.AddHours(hours), TimeSpan.FromSeconds(unchanged)));

    [Fact]
    public void Backups_keep_the_order_in_which_they_were_made_whatever_the_clock_does()
    {
        using var folder = new TemporaryFolder("caspaxos-order-");
        var made = new List<string>();
        foreach (var hour in (int[])[0, 1, 1000, 1001, 4, 5, -9000, -8999, 8])
        {
            var time = Noon.AddHours(hour).UtcDateTime;
            made.Insert(0, folder.PathOf($"b-{time.ToString("yyyyMMdd'T'HHmmss'Z'", CultureInfo.InvariantCulture)}"));
            File.WriteAllText(made[0], "");
            File.SetLastWriteTimeUtc(made[0], time.AddMinutes(1));

            var order = BackupOrder.NewestFirst(made.Order(StringComparer.Ordinal), made[0], timeAt: 2);

            // A second wrong clock gives all earlier files one time.
            var known = hour is < 0 or 8 ? made.Count - 6 : made.Count;
            Assert.Equal(made[..known], order[..known]);
        }
    }

    [Fact]
    public void A_size_of_the_future_does_not_hide_the_growth()
    {
        DateTimeOffset[] ends = [Noon.AddYears(1), Noon, Noon.AddDays(1)];

        var record = ends.Aggregate(new VerificationRecord(), static (all, end) => all.With(new() { Ended = end }));

        Assert.Equal(ends[1..], record.Sizes.Select(static size => size.At));
    }
}
