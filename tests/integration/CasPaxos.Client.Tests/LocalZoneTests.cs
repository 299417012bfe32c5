using System.Globalization;
using CasPaxos.Orleans.PointInTime;

namespace CasPaxos.Client.Tests;

/// <summary>A local time is read in the zone that TZ names, or else refused.</summary>
public sealed class LocalZoneTests
{
    private static readonly DateTimeOffset Now = new(2026, 12, 21, 23, 30, 0, TimeSpan.Zero);

    [Theory]
    [InlineData("CET-1CEST", "2026-12-21 14:05", "+01:00")]
    [InlineData("CET-1CEST", "2026-07-21 14:05", "+02:00")]
    [InlineData("CET-1CEST,M3.5.0,M10.5.0/3", "2026-03-29 01:59", "+01:00")]
    [InlineData("CET-1CEST,M3.5.0,M10.5.0/3", "2026-03-29 03:00", "+02:00")]
    [InlineData("AAA3BBB,J60/0,300", "2028-02-29 12:00", "-03:00")]
    [InlineData("AAA3BBB,J60/0,300", "2028-03-01 12:00", "-02:00")]
    [InlineData("AAA3BBB,59/0,300", "2028-02-29 12:00", "-02:00")]
    [InlineData("<+0545>-5:45", "2026-12-21 14:05", "+05:45")]
    [InlineData("\"JST-9\"\r", "2026-12-21 14:05", "+09:00")]
    [InlineData("UTC+2", "2026-12-21 14:05", "-02:00")]
    [InlineData("UTC0", "2026-12-21 14:05", "Z")]
    [InlineData(":UTC", "2026-12-21 14:05", "Z")]
    [InlineData(":/etc/localtime", "2026-12-21 14:05", "Z")]
    [InlineData("", "2026-12-21 14:05", "Z")]
    public void A_local_time_has_the_offset_of_the_variable(string variable, string time, string offset) =>
        Assert.Equal(
            DateTimeOffset.Parse($"{time}{offset}", CultureInfo.InvariantCulture),
            MomentText.Read(time, Now, LocalZone.Find(variable, TimeZoneInfo.Utc)));

    [Theory]
    [InlineData("Europe/Berlin", "CET-1CEST,M3.5.0,M10.5.0/3")]
    [InlineData("America/Chicago", "AAA6BBB")]
    [InlineData("Australia/Lord_Howe", "<+1030>-10:30<+11>-11,M10.1.0,M4.1.0")]
    [InlineData("Asia/Jerusalem", "IST-2IDT,M3.4.4/26,M10.5.0")]
    [InlineData("Europe/Dublin", "IST-1GMT0,M10.5.0,M3.5.0/1")]
    public void A_zone_of_POSIX_agrees_with_the_zone_files_in_each_hour(string name, string variable)
    {
        Assert.SkipUnless(TimeZoneInfo.TryFindSystemTimeZoneById(name, out var known), "The zone files are missing.");
        var zone = PosixZone.Read(variable)!;

        foreach (var time in Enumerable.Range(1, 5 * 365 * 24).Select(hours => Now.AddYears(-2).AddHours(-hours)))
        {
            Assert.Equal((time, known.GetUtcOffset(time)), (time, zone.GetUtcOffset(time)));
        }
    }

    [Theory]
    [InlineData("Europe/Berln")]
    [InlineData("CEST")]
    [InlineData(":/no/such/file")]
    [InlineData("AAA-99")]
    [InlineData("CET-1CEST,M13.5.0,M10.5.0")]
    public void An_unknown_zone_refuses_only_the_times_that_need_it(string variable)
    {
        var zone = LocalZone.Find(variable, TimeZoneInfo.Utc);

        Assert.Contains("TZ", Assert.Throws<ArgumentException>(() => MomentText.Read("14:05", Now, zone)).Message);
        Assert.Equal(Now, MomentText.Read("23:30Z", Now, zone));
        Assert.Equal(Now.AddMinutes(-20), MomentText.Read("20m ago", Now, zone));
        Assert.Equal("2026-12-21 23:30:00.000 UTC", MomentText.Describe(Now, zone));
    }

    [Fact]
    public void Noise_is_a_usable_zone_or_none()
    {
        string[] times = ["0", "-1", "+14", "15", "999", "1:59:59", "-0:30", "24", ""];
        string[] days = ["M3.5.0", "M0.1.0", "M12.5.6", "M1.1.0", "J0", "J365", "0", "365", "999", "M3", ""];
        var (random, zones) = (new Random(1), 0);
        for (var round = 0; round < 1_000; round++)
        {
            var (time, day) = (random.GetItems(times, 4), random.GetItems(days, 2));
            var text = $"AAA{time[0]}BBB{time[1]},{day[0]}/{time[2]},{day[1]}/{time[3]}";

            if (PosixZone.Read(text[..random.Next(4, text.Length + 1)]) is { } zone)
            {
                zones++;
                Assert.Equal(Now, TimeZoneInfo.ConvertTime(Now, zone));
            }
        }

        Assert.InRange(zones, 50, 950);
    }

    [Theory]
    [InlineData("CET-1CEST,M3.5.0,M10.5.0/3", "exists twice or not at all")]
    [InlineData("Europe/Berln", "TZ is 'Europe/Berln'")]
    public async Task The_command_line_reads_the_variable(string variable, string expected)
    {
        var result = await CliProcess.RunAsync(
            ["check", "backup", "none", "--at", "2026-10-25 02:30"],
            variables: new Dictionary<string, string> { ["TZ"] = variable });

        Assert.Contains(expected, result.Errors);
    }
}
