using System.Collections.Immutable;
using System.Net;
using CasPaxos.Orleans.Direct;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;

namespace CasPaxos.Orleans.Tests;

public sealed class ProtocolGateTests
{
    [Theory]
    [InlineData(SiloStatus.Active, 5, true)]
    [InlineData(SiloStatus.Active, 4, false)]
    [InlineData(SiloStatus.ShuttingDown, 4, false)]
    [InlineData(SiloStatus.Stopping, 4, false)]
    [InlineData(SiloStatus.Dead, 4, true)]
    public void An_old_silo_keeps_the_gate_closed_until_it_is_dead(SiloStatus status, int protocol, bool isOpen)
    {
        var other = new OtherSilo(status, protocol);
        using var services = new ServiceCollection()
            .AddSingleton<IClusterMembershipService>(other).AddSingleton<IClusterManifestProvider>(other)
            .AddSingleton(new GrainInterfaceTypeResolver([new FixedName()], typeConverter: null!))
            .BuildServiceProvider();

        Assert.Equal(isOpen, new ProtocolGate(services, protocol: 5).IsOpen);
    }

    private sealed class FixedName : IGrainInterfaceTypeProvider
    {
        public static GrainInterfaceType Name { get; } = GrainInterfaceType.Create("service");

        public bool TryGetGrainInterfaceType(Type type, out GrainInterfaceType grainInterfaceType)
        {
            grainInterfaceType = Name;
            return true;
        }
    }

    private sealed class OtherSilo(SiloStatus status, int protocol)
        : IClusterMembershipService, IClusterManifestProvider
    {
        private readonly SiloAddress _address = SiloAddress.New(IPAddress.Loopback, 1000, 1);

        public ClusterMembershipSnapshot CurrentSnapshot => new(
            ImmutableDictionary<SiloAddress, ClusterMember>.Empty.Add(_address, new(_address, status, "other")),
            new MembershipVersion(1));

        public ClusterManifest Current => new(
            MajorMinorVersion.Zero,
            ImmutableDictionary<SiloAddress, GrainManifest>.Empty.Add(_address, LocalGrainManifest));

        public GrainManifest LocalGrainManifest => new(
            ImmutableDictionary<GrainType, GrainProperties>.Empty,
            ImmutableDictionary<GrainInterfaceType, GrainInterfaceProperties>.Empty.Add(FixedName.Name, new(
                ImmutableDictionary.Create<string, string>(StringComparer.Ordinal)
                    .Add("caspaxos.protocol", $"{protocol}"))));

        public IAsyncEnumerable<ClusterMembershipSnapshot> MembershipUpdates => throw new NotSupportedException();

        public IAsyncEnumerable<ClusterManifest> Updates => throw new NotSupportedException();

        public ValueTask Refresh(MembershipVersion minimumVersion, CancellationToken cancellationToken) => default;

        public Task<bool> TryKill(SiloAddress siloAddress) => throw new NotSupportedException();
    }
}
