using System.Net;
using Aspire.Hosting.ApplicationModel;

namespace Aspire.Hosting;

/// <summary>The nodes that an AppHost starts. Each port is that of the first node, and the others count up.</summary>
public sealed class CasPaxosAspireOptions
{
    private const int NodePortDefault = 7070;

    /// <summary>
    /// How many nodes. Default 3; 1 to 9. The folder records it at the first run. With <see cref="Databases"/>, it is
    /// the number of silos, and may change.
    /// </summary>
    public int Nodes { get; set; } = 3;

    /// <summary>
    /// The databases that hold the replicas, in their order, and each on a server of its own; at most 9. The silos then
    /// need no disks. A plain connection string for another product than PostgreSQL must have its <c>Invariant</c>.
    /// Default none: each node holds a replica. From code only.
    /// </summary>
    public IList<IResourceBuilder<IResourceWithConnectionString>> Databases { get; } = [];

    /// <summary>
    /// The folder of a local run, relative to the AppHost. Each node has a subfolder. Default null: <c>data/NAME</c>.
    /// </summary>
    public string? DataDirectory { get; set; }

    /// <summary>The port of a node's replica. Default 7070. The folder records it at the first run.</summary>
    public int NodePort { get; set; } = NodePortDefault;

    /// <summary>The port of a silo. Default 11111.</summary>
    public int SiloPort { get; set; } = 11111;

    /// <summary>The port for Orleans clients. Default 30000.</summary>
    public int GatewayPort { get; set; } = 30000;

    /// <summary>The path of the project's health checks; null if it has none. Default <c>/health</c>.</summary>
    public string? HealthPath { get; set; } = "/health";

    /// <summary>The path of the project's console; null if it has none. Default <c>/console</c>.</summary>
    public string? ConsolePath { get; set; } = "/console";

    /// <summary>
    /// True if your deployment gives each node a persistent local disk at the parameter <c>NAME-data-directory</c>, and
    /// replaces one node at a time. Aspire does neither by itself. Default false: publishing fails.
    /// </summary>
    public bool HasPersistentDisks { get; set; }

    internal void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(Nodes, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Nodes, CasPaxos.Configuration.SlotsMax);
        var hasDatabases = Databases.Count > 0;
        int[] ports = [.. new[] { NodePort, SiloPort, GatewayPort }.Skip(hasDatabases ? 1 : 0).Order()];
        if (ports[0] < 1 || ports[^1] > IPEndPoint.MaxPort - Nodes + 1
            || ports.Zip(ports.Skip(1)).Any(pair => pair.Second - pair.First < Nodes))
        {
            throw new ArgumentException(
                (hasDatabases ? "" : $"NodePort {NodePort}, ") +
                $"SiloPort {SiloPort} and GatewayPort {GatewayPort} each begin a range of " +
                $"{Nodes} ports. Choose ranges from 1 to {IPEndPoint.MaxPort} that do not overlap.");
        }

        if (hasDatabases && FindDatabaseProblem() is { } problem)
        {
            throw new ArgumentException(problem);
        }
    }

    private string? FindDatabaseProblem()
    {
        if (Databases.Count > CasPaxos.Configuration.SlotsMax)
        {
            return $"Databases has {Databases.Count} entries, but a cluster has at most " +
                $"{CasPaxos.Configuration.SlotsMax} replicas. Use three or five.";
        }

        if (Databases.CountBy(static one => one.Resource.Name).FirstOrDefault(static one => one.Value > 1).Key
            is { } twice)
        {
            return $"Databases has '{twice}' more than once. Give each replica a database of its own.";
        }

        return HasPersistentDisks || NodePort != NodePortDefault
            ? $"{(HasPersistentDisks ? "HasPersistentDisks" : $"NodePort {NodePort}")} has no effect, because the " +
                "replicas are in Databases. Remove it."
            : null;
    }
}
