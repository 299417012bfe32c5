using CasPaxos.Journals.Tests.Simulated;
using CasPaxos.Orleans.EventSourcing;

namespace CasPaxos.Journals.Tests;

public sealed class TrimRuleTests
{
    private static readonly LastingCodec<List<string>> Codec = new(new TextSerializer(), [], version: 0);

    [Theory]
    [InlineData(null, false, 0, 0, 100, null)] // It is off by default.
    [InlineData(10, false, 0, 0, 100, 90)]
    [InlineData(10, false, 90, 0, 100, null)]
    [InlineData(int.MaxValue, false, 0, 0, 100, null)]
    [InlineData(null, true, 0, 0, 100, 100)]
    [InlineData(10, true, 0, 0, 40, 40)]
    [InlineData(10, true, 0, 0, 95, 90)]
    [InlineData(10, false, 49, 50, 100, 90)]
    [InlineData(10, false, 48, 50, 100, null)] // A clear is not finished.
    [InlineData(50, false, 49, 50, 100, null)] // Only the origin would go.
    public void Rule_51_a_trim_takes_only_what_no_limit_keeps(
        int? events, bool hasAge, int first, int start, int firstYoung, int? expected)
    {
        var keep = new Retention(events, hasAge ? TimeSpan.FromDays(1) : null);

        Assert.Equal(expected, TrimRules.FindLimit(keep, first, new(Next: 100, start, StartVersion: 0), firstYoung));
    }

    [Theory]
    [InlineData(0, 0, 0, false, 0)]
    [InlineData(1, 0, 0, true, 1)]
    [InlineData(49, 50, 0, false, 0)]
    [InlineData(50, 50, 0, true, 0)]
    [InlineData(0, 1, 40, false, 40)]
    [InlineData(11, 1, 40, true, 50)]
    public void Versions_count_from_the_origin_also_when_it_is_trimmed(
        int first, int start, int startVersion, bool isTrimmed, int firstVersion)
    {
        var at = new EventPosition(Next: 100, start, startVersion);

        Assert.Equal((isTrimmed, firstVersion), (TrimRules.IsTrimmed(first, at), TrimRules.FirstVersion(first, at)));
    }

    [Fact]
    public void Ages_count_by_the_earliest_clock_and_not_at_all_if_no_other_silo_answers()
    {
        var now = DateTimeOffset.UnixEpoch;

        Assert.Equal(now, TrimRules.FindNow(now, []));
        Assert.Equal(now, TrimRules.FindNow(now.AddYears(1), [null, now]));
        Assert.Equal(now, TrimRules.FindNow(now, [now.AddYears(1)]));
        Assert.Null(TrimRules.FindNow(now, [null, null]));
    }

    [Fact]
    public void A_lasting_snapshot_comes_back_and_a_changed_header_is_refused_or_has_a_valid_version()
    {
        var (random, refused) = (new Random(51), 0);
        for (var i = 0; i < 2000; i++)
        {
            var start = random.NextInt64(1L << 40);
            var at = new EventPosition(start + random.Next(1 << 30), start, random.Next(1 << 30));
            List<string> state = [.. Enumerable.Range(0, random.Next(5)).Select(_ => $"{random.Next()}")];
            var data = Codec.Encode(at, state).ToArray();

            var read = Codec.Decode(at.Next, data);
            Assert.Equal((at, 0), (read.At, read.VersionOrder));
            Assert.Equal(state, read.State);

            data[random.Next(20)] ^= (byte)random.Next(1, 256);
            var failure = Record.Exception(() => read = Codec.Decode(at.Next, data.AsMemory(0, data.Length - i % 2)));
            Assert.True(failure is null or InvalidDataException or IOException or FormatException, $"{failure}");
            Assert.True(read.At.Version >= 0);
            refused += failure is null ? 0 : 1;
        }

        Assert.InRange(refused, 500, 1900);
    }
}
