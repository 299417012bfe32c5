using CasPaxos.Orleans.PointInTime;
using CasPaxos.Orleans.Validation;

namespace CasPaxos.Client.Tests;

public sealed class DurationTextTests
{
    [Theory]
    [InlineData("90s", 90)]
    [InlineData(" 2 Hours ", 7_200)]
    [InlineData("1h 30min", 5_400)]
    [InlineData("1,5h", 5_400)]
    [InlineData("23:00:00", 82_800)]
    [InlineData("1H30M", 5_400)]
    [InlineData("1M30S", 90)]
    [InlineData("5 Min", 300)]
    [InlineData("24:00:00", null)]
    [InlineData("3M", null)]
    [InlineData("1 M 15 days", null)]
    [InlineData("5000ms", 5)]
    [InlineData("2", null)]
    [InlineData("2:30", null)]
    [InlineData("-2h", null)]
    [InlineData("1,000s", null)]
    [InlineData("2 months", null)]
    [InlineData("", null)]
    public void A_time_needs_its_unit(string text, int? seconds) =>
        Assert.Equal(seconds, DurationText.Read(text)?.TotalSeconds);

    [Fact]
    public void A_moment_some_months_ago_is_not_taken_for_minutes() =>
        Assert.Throws<ArgumentException>(static () => MomentText.Read("3M ago", DateTimeOffset.UtcNow, null));

    [Fact]
    public void Every_time_is_read_back_in_both_forms_and_no_text_throws()
    {
        const string Signs = "0123456789:., dhms-\n";
        var random = new Random(7);
        for (var i = 0; i < 5_000; i++)
        {
            var time = TimeSpan.FromSeconds(random.Next(10_000_000));
            var noise = new string(random.GetItems(Signs.AsSpan(), random.Next(14)));

            Assert.Equal(time, DurationText.Read($"{time.Days}d{time.Hours}h {time.Minutes} m{time.Seconds}s"));
            Assert.Equal(time, DurationText.Read($"{time.Days}.{time.Hours}:{time.Minutes:00}:{time.Seconds:00}"));
            Assert.False(DurationText.Read(noise) < TimeSpan.Zero);
        }
    }
}
