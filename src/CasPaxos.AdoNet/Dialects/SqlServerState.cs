namespace CasPaxos.AdoNet;

/// <summary>What a connection has found out about its database server, of any product.</summary>
/// <param name="Name">Identifies the server, so that two replicas on it are noticed.</param>
/// <param name="Database">The name of the database.</param>
/// <param name="Lineage">Differs on a standby and on a restored copy, as far as the product shows that.</param>
/// <param name="Start">Changes when the server restarts, and when the tables are created again.</param>
internal sealed record SqlServerState(string Name, string Database, string Lineage, string Start)
{
    /// <summary>The number of tables in the schema.</summary>
    public const int TablesOfReplica = 3;

    /// <summary>What each command compares, to notice that these facts no longer hold.</summary>
    public ServerSignature Signature { get; init; }

    /// <summary>
    /// A query for another connection, which returns a row while this one runs a command; null if a login cannot tell.
    /// </summary>
    public string? IsWorking { get; init; }

    /// <summary>The setting that rules the server out for a replica, and its remedy; null if there is none.</summary>
    public string? Unsuitable { get; init; }

    /// <summary>Why the server takes no writes now, and what to do; null if it does.</summary>
    public string? ReadOnly { get; init; }

    /// <inheritdoc cref="Registers.Slots.SlotStatus.Caveat"/>
    public string? Caveat { get; init; }

    /// <summary>How many of the replica's tables exist.</summary>
    public int Tables { get; init; }

    public long RowsEstimate { get; init; }

    /// <summary>The most bytes of keys and records that one command can carry.</summary>
    public long CommandBytesMax { get; init; } = int.MaxValue;

    /// <inheritdoc cref="ServerSignature.HidesHistory"/>
    public bool HidesHistory => Signature.HidesHistory;

    /// <summary>What an init or a rejoin stores as <see cref="HeadState.ProvedStart"/>.</summary>
    public string? StartToProve => HidesHistory ? Start : null;

    public string? Problem => Unsuitable ?? ReadOnly;
}

/// <summary>Two numbers by which a command recognises its server. See <see cref="SqlDialect.Check"/>.</summary>
/// <param name="Hash">A hash of the server's identity, and of the settings that can change while it runs.</param>
/// <param name="Run">Shows a restart, where the hash cannot. It may rise slowly while the server runs.</param>
internal readonly record struct ServerSignature(long Hash, long Run)
{
    /// <summary>True for Aurora and Azure SQL Database, where any start may be a promotion (rule R8).</summary>
    public bool HidesHistory { get; init; }
}
