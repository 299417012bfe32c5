using CasPaxos.Orleans.Jobs;

namespace CasPaxos.Orleans.Nodes.Tests.Deployments;

public sealed class SilencesTests
{
    private readonly Silences<string> _silences = new(looksMax: 2);

    [Fact]
    public void A_heartbeat_ends_only_after_enough_unchanged_looks_in_a_row()
    {
        Assert.Equal([false, false, false, false, true], new[] { Ends(1), Ends(1), Ends(2), Ends(2), Ends(2) });
    }

    [Fact]
    public void Looks_before_an_outage_do_not_count()
    {
        Assert.Equal([false, false], new[] { Ends(1), Ends(1) });

        _silences.Restart();

        Assert.Equal([false, false, true], new[] { Ends(1), Ends(1), Ends(1) });
    }

    [Fact]
    public void A_heartbeat_that_disappears_is_reported_once_even_across_an_outage()
    {
        Ends(1);
        _silences.Restart();

        Assert.Equal(["blue"], _silences.Look(new Dictionary<string, ETag>()));
        Assert.Empty(_silences.Look(new Dictionary<string, ETag>()));
    }

    private bool Ends(int version) =>
        _silences.Look(new Dictionary<string, ETag> { ["blue"] = new(Guid.AllBitsSet, version) }).Count > 0;
}
