using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>The options of a backup.</summary>
public sealed class BackupRequest : AdminRequest
{
    /// <summary>True to fail if the file cannot show one moment. Otherwise it is then a listing.</summary>
    public bool RequireOneMoment { get; init; }

    /// <summary>True to continue the partial file that an interrupted backup has left.</summary>
    public bool Resume { get; init; }

    /// <summary>
    /// The file whose first key encrypts the backup; empty for no encryption. Default: a silo's
    /// <c>ContinuousBackupKeyFile</c>, and in other programs the variable <c>CASPAXOS_BACKUP_KEY_FILE</c>.
    /// </summary>
    public string? KeyFile { get; init => field = PathText.Read(value); }
}
