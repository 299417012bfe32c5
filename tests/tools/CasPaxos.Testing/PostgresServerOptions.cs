namespace CasPaxos.Testing;

/// <summary>Options of a <see cref="PostgresServer"/>.</summary>
public sealed record PostgresServerOptions
{
    /// <summary>Settings for postgresql.conf. They replace the settings of the test harness.</summary>
    public IReadOnlyDictionary<string, string> Settings { get; init; } = new Dictionary<string, string>();

    /// <summary>Further arguments on the server's command line.</summary>
    public IReadOnlyList<string> Arguments { get; init; } = [];

    /// <summary>
    /// Puts the data into memory (/dev/shm, if it has room), where durable writes take no time. Do not use this for
    /// measurements. Default false.
    /// </summary>
    public bool InMemory { get; init; }

    /// <summary>The modelled disk that holds the data; null for the machine's own.</summary>
    public Disks.CloudDisk? Disk { get; init; }

    /// <summary>A stopped server whose data the new server copies; null for an empty server.</summary>
    public PostgresServer? CopyOf { get; init; }

    /// <summary>Starts the copy as a replica. Default false.</summary>
    public bool AsReplica { get; init; }
}
