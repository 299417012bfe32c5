using System.Text.Unicode;
using CasPaxos.Client.Tests.Forgetting;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Storage;
using CasPaxos.Simulation;

namespace CasPaxos.Client.Tests;

public sealed class GrainKeyFormatTests
{
    [Fact]
    public void Each_format_reads_the_grain_that_it_has_written() => Assert.All(Enumerable.Range(0, 2000), seed =>
    {
        var random = new SimulationRandom(seed);
        var (service, any) = Names.Any(random);
        var grain = random.Chance(0.2) ? new GrainId(GrainType.Create("eu/a"), any.Key) : any;
        var state = random.Pick<string>(Names.States);
        var key = GrainStateKey.Of("a", service, grain, state);

        Assert.Equal(key.FullName is not null, GrainStateKey.IsHashed(key.Register.Text));
        Assert.True(GrainStateKey.TryParse(key.FullName ?? key.Register.Text, out var name));
        Assert.Equal(new("a", service, grain, state), name);
        Assert.True(GrainLogNames.TryParseEvents(GrainLogNames.EventsOf(service, grain), out var events));
        Assert.Equal((service, grain), events);
        Assert.True(GrainLogNames.TryParseJournal(GrainLogNames.JournalsPrefixOf(service, "b/c") + grain, out var log));
        Assert.Equal((service, "b/c", $"{grain}"), (log.Service, log.Storage, $"{log.Grain}"));
        if (Utf8.IsValid(grain.Key.AsSpan()))
        {
            Assert.True(ReminderKeys.TryParse(
                new ReminderKeys(service).Of(grain, "b/c").Text, grain.ToString, out var reminder));
            Assert.Equal((service, grain, "b/c"), reminder);
        }
    });

    [Theory]
    [InlineData("grains/s/type/key")]
    [InlineData("grains/s/type/%41/state")]
    [InlineData("grains/s/type/%2f/state")]
    [InlineData("grains/s/type/100%/state")]
    [InlineData("grains/%FF/type/key/state")]
    public void A_key_that_no_storage_writes_names_no_state(string key) =>
        Assert.False(GrainStateKey.TryParse(key, out _));
}
