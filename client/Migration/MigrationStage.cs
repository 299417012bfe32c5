namespace CasPaxos.Client;

/// <summary>How far the migration of one database has come. The database itself shows it.</summary>
internal enum MigrationStage
{
    /// <summary>It has format 1.</summary>
    Old,

    /// <summary>It has today's tables, but perhaps not all rows. It serves nobody.</summary>
    Copying,

    /// <summary>It has all rows, and serves only the command.</summary>
    Copied,

    /// <summary>It has today's format.</summary>
    Current,

    /// <summary>It holds a slot in ADO.NET grain storage, which the silos convert.</summary>
    GrainStorage,
}
