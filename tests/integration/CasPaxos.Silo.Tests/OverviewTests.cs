using System.Text;
using CasPaxos.Orleans.Overviews;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Silo.Tests;

/// <summary>What the console and <c>caspaxos top</c> show of a cluster.</summary>
public sealed class OverviewTests
{
    [Fact]
    public void Only_admins_see_the_names_in_an_eviction()
    {
        var note = new EvictionNote(DateTimeOffset.UnixEpoch, "web-1", "web-2", IsRefused: true, "web-3 has seen it.");
        var cluster = new Overview(1, HasQuorum: true, [], [], [], [], null, null) { Evictions = [note] };

        var shown = cluster.WithoutPlaces();

        Assert.True(Assert.Single(shown.Evictions!).IsRefused);
        Assert.DoesNotContain("web-", Encoding.UTF8.GetString(Documents.Write(shown)));
    }
}
