namespace CasPaxos.Orleans.Admin;

/// <summary>The options of a backup.</summary>
public sealed class BackupRequest : AdminRequest
{
    /// <summary>True to fail if the file cannot show one moment. Otherwise it is then a listing.</summary>
    public bool RequireOneMoment { get; init; }

    /// <summary>True to continue the partial file that an interrupted backup has left.</summary>
    public bool Resume { get; init; }
}
