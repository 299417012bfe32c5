using CasPaxos.Grpc;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Parity.Tests;

/// <summary>
/// Two teams of three nodes, and the back office. The teams exchange half of their partitions again and again, so the
/// tests also meet the end of a hand-over and the dropping of leftovers. Each test begins during a hand-over.
/// </summary>
public sealed class Teams : SharedCluster
{
    private const int NodeCount = 6;

    private readonly Lazy<HandOvers> _handOvers;

    public Teams()
        : this(new Lazy<NodeProviders>(() => new NodeProviders(NodeCount)))
    {
    }

    private Teams(Lazy<NodeProviders> nodes)
        : base(() => Task.FromResult<IProviders>(new TeamProviders(nodes.Value)), NodeCount + 1) =>
        _handOvers = new(() => new HandOvers(() => ConnectAsync(nodes.Value), seconds: 3));

    /// <summary>May be used after <see cref="GetAsync"/>.</summary>
    public HandOvers HandOvers => _handOvers.Value;

    public override async Task<Cluster> GetAsync()
    {
        var cluster = await base.GetAsync();
        await HandOvers.WaitUntilUnderWayAsync();
        return cluster;
    }

    /// <summary>Fails unless the last hand-over can end too. The suite would otherwise prove too little.</summary>
    public override async ValueTask DisposeAsync()
    {
        try
        {
            await using var handOvers = _handOvers.IsValueCreated ? HandOvers : null;
            await (handOvers?.WaitUntilMovedAsync(moreThan: handOvers.Moved) ?? Task.CompletedTask);
        }
        finally
        {
            await base.DisposeAsync();
        }
    }

    private static async Task<(RegisterClient, IDisposable)> ConnectAsync(NodeProviders nodes)
    {
        var cluster = await GrpcCluster.OpenAsync(
            [.. nodes.Addresses.Select(address => new Uri(address))],
            new PeerOptions
            {
                Security = new NodeSecurity { Secrets = () => [NodeProviders.Secret] },
                AllowSharedServer = true,
            });
        return (new RegisterClient(cluster.Configuration, cluster.Acceptors, options: PatientOptions.Client), cluster);
    }

    private sealed class TeamProviders(NodeProviders nodes) : IProviders
    {
        public string[] ClientSettings => nodes.ClientSettings;

        /// <summary>The back office keeps its number, and is the silo without a slot.</summary>
        public string[] SettingsOf(int silo) =>
        [
            .. nodes.SettingsOf(silo == Cluster.BackOffice ? NodeCount : silo == NodeCount ? Cluster.BackOffice : silo),

            // As long as the control waits. On a busy machine, seven silos in one process can be silent for 5 s.
            "--StorageTimeout=00:00:30",
        ];

        public Task InitializeAsync() => nodes.CommandAsync("init", "--teams", "2", "--wait", "170");

        public ValueTask DisposeAsync() => nodes.DisposeAsync();
    }
}
