using CasPaxos.Testing;

namespace CasPaxos.Orleans.Testing;

/// <summary>Where the replicas of a cluster are.</summary>
public enum ReplicaKind
{
    /// <summary>In the files of the first silos.</summary>
    Embedded,

    /// <summary>Each in a PostgreSQL server.</summary>
    Postgres,

    /// <summary>In a file of a silo, in PostgreSQL, and in a grain storage on MariaDB.</summary>
    Mixed,

    /// <summary>In MariaDB, PostgreSQL and MySQL. Without MySQL, two are in MariaDB.</summary>
    AdoNet,
}

/// <summary>What the replicas are stored on.</summary>
public enum DiskKind
{
    Ordinary,

    /// <summary>A <see cref="NodeDisk"/> for each node, which can fill up or hang.</summary>
    Small,

    /// <summary>A model of a network disk for each replica.</summary>
    Modelled,
}

/// <summary>Options of a <see cref="SiloProcessCluster"/>.</summary>
public sealed record SiloProcessClusterOptions
{
    /// <summary>
    /// The number of silos. Silo 0 belongs to slot 0, and so on. Silos without a slot of the same number belong to
    /// none. Default 3.
    /// </summary>
    public int Silos { get; init; } = 3;

    /// <summary>The number of members at the start.</summary>
    public int Replicas { get; init; } = 3;

    public ReplicaKind Store { get; init; }

    /// <summary>The products for <see cref="ReplicaKind.AdoNet"/>. Null for the installed ones.</summary>
    public IReadOnlyList<DatabaseProduct>? Products { get; init; }

    public DiskKind Disks { get; init; }

    /// <summary>Has a namespace for each silo. Null for the loopback interface. The caller must dispose it.</summary>
    public SiloNetwork? Network { get; init; }

    /// <summary>True to put a proxy before each replica, which can delay or lose its messages.</summary>
    public bool HasProxies { get; init; }

    /// <summary>True to start each silo again that ends, until something holds it down.</summary>
    public bool IsSupervised { get; init; }

    /// <summary>False to leave commands their default timeout, which a busy machine can miss.</summary>
    public bool HasPatientCommands { get; init; } = true;

    /// <summary>Settings of all silos. They replace the settings of the test harness.</summary>
    public IReadOnlyDictionary<string, string> Settings { get; init; } = new Dictionary<string, string>();

    /// <summary>Returns settings of one silo, by its number. They replace all other settings.</summary>
    public Func<int, IReadOnlyDictionary<string, string>> SettingsOf { get; init; } =
        _ => new Dictionary<string, string>();

    /// <summary>Returns the command that starts a silo, by its number, for example with a limit.</summary>
    public Func<int, IReadOnlyList<string>> LauncherOf { get; init; } = _ => [];

    /// <summary>
    /// The program of the silos. Its commands are <c>run</c>, and <c>init</c> for slots that only this program knows.
    /// Null for the host in <c>silo</c>.
    /// </summary>
    public string? Program { get; init; }

    /// <summary>Returns the address of a node, by its number. Null for the address of its silo.</summary>
    public Func<int, Uri>? NodeAddressOf { get; init; }

    /// <summary>The database with the membership tables. Null for a new database on the server of slot 0.</summary>
    public string? MembershipConnectionString { get; init; }

    /// <summary>Configures the clients of these silos, for example with TLS.</summary>
    public Action<IClientBuilder> ConfigureClient { get; init; } = static _ => { };

    /// <summary>Stores the membership table in registers, and not in tables of a database. Default false.</summary>
    public bool MembershipInRegisters { get; init; }
}
