using CasPaxos.Grpc;
using CasPaxos.Registers;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Orleans;

/// <summary>
/// Tells a volume that is not mounted from a new disk (rule M19). Both show an empty data directory, so the cluster
/// remembers where the volume of each node was mounted.
/// </summary>
internal sealed class NodeVolume(CasPaxosClusterOptions options)
{
    private string Address => NodeAddress.Of(new Uri(options.Node!));

    private string Folder => Mounts.Resolve(options.DataDirectory!);

    /// <summary>The file by which an operator confirms that the node has no volume any more.</summary>
    private string Confirmation => Path.Combine(Folder, "no-volume");

    /// <summary>Returns the mount point that the cluster remembers for this node; null for none.</summary>
    /// <exception cref="RegisterException">Too few slots answer.</exception>
    public async Task<string?> RecallAsync(OpenedCluster cluster, HostEnvironment host, CancellationToken stop)
    {
        var registers = new RegisterClient(
            cluster.Configuration,
            stripes: 1,
            (members, _) => [.. cluster.Open(members).Select(static slot => slot?.Acceptor)],
            static _ => 0,
            options: new() { HostEnvironment = host });
        try
        {
            return (await HealingRecord.ReadAsync(registers, stop)).Volumes.GetValueOrDefault(Address);
        }
        catch (InvalidOperationException)
        {
            return null; // A newer release has written the record.
        }
    }

    /// <summary>Says why no store may be made in the data directory; null if one may, or if it has one.</summary>
    /// <param name="remembered">The result of <see cref="RecallAsync"/>; null if the cluster is not known.</param>
    public string? FindProblem(string? remembered)
    {
        if (File.Exists(options.Store.Path))
        {
            return null;
        }

        const string Remedy = "Stop this silo, mount the volume, and start the silo again.";
        var (folder, present) = (Folder, Mounts.ReadPresent());
        if (Mounts.PointsOf(Mounts.ReadPlanned()).FirstOrDefault(IsMissing) is { } planned)
        {
            return $"/etc/fstab has a volume for {planned}, but it is not mounted. {Remedy} If the volume is gone " +
                "for good, remove its line.";
        }

        return remembered is not null && IsMissing(remembered) && !File.Exists(Confirmation)
            ? $"This node had a volume at {remembered}, but it is not mounted. {Remedy} To make a new store on the " +
                $"disk below it instead, create the file {Confirmation}."
            : null;

        bool IsMissing(string point) => Mounts.IsMissing(point, folder, present);
    }

    /// <summary>Tells the cluster where the volume of this running node is mounted.</summary>
    /// <returns>The mount point; null for the root file system, or if it is not known.</returns>
    /// <inheritdoc cref="HealingRecord.ReadAsync" path="/exception"/>
    public async Task<string?> RecordAsync(RegisterClient registers, CancellationToken stop)
    {
        var point = Mounts.Find(Folder, Mounts.ReadPresent()).Point.TrimEnd('/') is [_, ..] found ? found : null;
        await HealingRecord.ChangeAsync(registers, record => record.WithVolume(Address, point), stop);
        if (File.Exists(Confirmation))
        {
            File.Delete(Confirmation); // It must not excuse a later volume.
        }

        return point;
    }
}
