using System.Collections.Immutable;
using System.Net;
using CasPaxos.Orleans.Streaming;
using Orleans.Metadata;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>Silos that disagree on the owner of a queue send it back and forth, or leave it without an agent.</summary>
public sealed class QueueMapTests
{
    private const string Provider = "events";

    /// <summary>A silo without the provider assigns as many queues as the first silo has in its settings.</summary>
    [Theory, InlineData(16, 4, 4, 4), InlineData(4, 16, 16, 4), InlineData(16, 16, 16, 16)]
    public void Silos_agree_with_each_other_and_with_one_without_the_provider_during_a_growth(params int[] settings)
    {
        for (var generation = 1; generation <= 20; generation++)
        {
            var cluster = new FixedCluster(generation, settings);
            var (knowing, foreign) = (new QueueMap(cluster, cluster, cluster), new QueueMap(cluster, cluster, cluster));
            knowing.SetQueues(Provider, 4);

            var expected = QueueMap.Assign(Provider, settings[0], cluster.Silos)[..4];

            Assert.Equal(expected, knowing.Assign(Provider)[..4]);
            Assert.Equal(expected, foreign.Assign(Provider)[..4]);
        }
    }

    private sealed class FixedCluster(int generation, int[] settings)
        : IClusterMembershipService, IClusterManifestProvider, ILocalSiloDetails
    {
        public SiloAddress[] Silos { get; } =
            [.. settings.Select((_, n) => SiloAddress.New(IPAddress.Loopback, 1000 + n, generation)).Order()];

        public ClusterMembershipSnapshot CurrentSnapshot => new(
            Silos.ToImmutableDictionary(silo => silo, silo => new ClusterMember(silo, SiloStatus.Active, Name)),
            new MembershipVersion(1));

        public ClusterManifest Current => new(
            MajorMinorVersion.Zero,
            Silos.Zip(settings).ToImmutableDictionary(static one => one.First, static one => ManifestOf(one.Second)));

        public GrainManifest LocalGrainManifest => ManifestOf(settings[0]);

        public SiloAddress SiloAddress => Silos[0];

        public SiloAddress GatewayAddress => Silos[0];

        public string Name => "silo";

        public string ClusterId => "blue";

        public string DnsHostName => "localhost";

        public IAsyncEnumerable<ClusterMembershipSnapshot> MembershipUpdates => throw new NotSupportedException();

        public IAsyncEnumerable<ClusterManifest> Updates => throw new NotSupportedException();

        public ValueTask Refresh(MembershipVersion minimumVersion, CancellationToken cancellationToken) => default;

        public Task<bool> TryKill(SiloAddress siloAddress) => throw new NotSupportedException();

        private static GrainManifest ManifestOf(int queues) => new(
            ImmutableDictionary<GrainType, GrainProperties>.Empty.Add(QueueMap.QueueType, new GrainProperties(
                ImmutableDictionary.Create<string, string>(StringComparer.Ordinal)
                    .Add(QueueMap.Label.KeyOf(Provider), StoredQueue.Text(queues)))),
            ImmutableDictionary<GrainInterfaceType, GrainInterfaceProperties>.Empty);
    }
}
