using CasPaxos.Orleans.Testing;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>
/// Three silos that are nodes, each in its own network namespace. Tests can fill and freeze the disk of the last one.
/// </summary>
public sealed class NodeFaultCluster : IAsyncLifetime
{
    private const int Size = 3;

    private string? _skipReason;
    private SiloNetwork? _network;
    private NodeDisk? _disk;
    private SiloProcessCluster? _silos;

    /// <summary>The number of the node whose disk can fail.</summary>
    public const int Victim = 2;

    public SiloProcessCluster Silos => _silos!;

    public SiloNetwork Network => _network!;

    public NodeDisk Disk => _disk!;

    public async ValueTask InitializeAsync()
    {
        _skipReason = await SiloNetwork.SkipReasonAsync() ?? await NodeDisk.SkipReasonAsync();
        if (_skipReason is not null)
        {
            return;
        }

        _network = await SiloNetwork.CreateAsync(Size);
        _disk = await NodeDisk.CreateAsync();
        _silos = await SiloProcessCluster.StartNodesAsync(new SiloProcessClusterOptions
        {
            Settings = FaultCluster.QuickDetection,
            SettingsOf = SettingsOf,
            LauncherOf = _network.LauncherOf,
            NodeAddressOf = node => new Uri($"http://{_network.AddressOf(node)}:7070"),
        });
    }

    public async ValueTask DisposeAsync()
    {
        if (_silos is not null)
        {
            await _silos.DisposeAsync();
        }

        if (_disk is not null)
        {
            await _disk.DisposeAsync();
        }

        if (_network is not null)
        {
            await _network.DisposeAsync();
        }
    }

    /// <summary>Waits until every silo sees all silos, and all acceptors are on their own silos.</summary>
    public Task HealAsync()
    {
        Skip.For(_skipReason);
        return Silos.HealAsync();
    }

    private Dictionary<string, string> SettingsOf(int silo)
    {
        var settings = _network!.SettingsOf(silo);
        if (silo == Victim)
        {
            settings["CasPaxos:Cluster:DataDirectory"] = Path.Combine(_disk!.Directory, "node");
        }

        return settings;
    }
}
