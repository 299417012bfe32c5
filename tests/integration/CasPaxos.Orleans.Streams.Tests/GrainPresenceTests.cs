using System.Collections.Immutable;
using CasPaxos.Testing.Clocks;
using Orleans.Metadata;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>The clock of an absent class, in virtual time.</summary>
public sealed class GrainPresenceTests
{
    [Theory]
    [InlineData(1, true, 1)]
    [InlineData(20, false, 20)]
    [InlineData(20, true, 0)]
    public void An_absence_begins_again_only_if_silos_have_changed_in_a_long_pause(int pause, bool changes, int minutes)
    {
        var (time, manifests, removed) = (new ManualClock(), new Manifests(), GrainType.Create("removed"));
        var presence = new GrainPresence(manifests, time);
        Assert.Equal(TimeSpan.Zero, presence.FindAbsence(removed));

        time.Advance(TimeSpan.FromMinutes(pause));
        manifests.Current = changes ? Empty(2) : manifests.Current;

        Assert.Equal(TimeSpan.FromMinutes(minutes), presence.FindAbsence(removed));
    }

    private static ClusterManifest Empty(long version) =>
        new(new(version, 0), ImmutableDictionary<SiloAddress, GrainManifest>.Empty);

    private sealed class Manifests : IClusterManifestProvider
    {
        public ClusterManifest Current { get; set; } = Empty(1);

        public IAsyncEnumerable<ClusterManifest> Updates => throw new NotSupportedException();

        public GrainManifest LocalGrainManifest => throw new NotSupportedException();
    }
}
