namespace CasPaxos.Orleans.Admin;

/// <summary>A backup file, or one moment of a continuous backup.</summary>
public sealed class BackupSource(string location)
{
    /// <summary>A file, or the place of a continuous backup, such as a folder or <c>s3://bucket/shop</c>.</summary>
    public string Location { get; } = location ?? throw new ArgumentNullException(nameof(location));

    /// <summary>For a place: takes the last moment up to this time. Null for the newest one.</summary>
    public DateTimeOffset? At { get; init; }

    /// <summary>The file with the keys of an encrypted backup.</summary>
    public string? KeyFile { get; init; }
}

/// <summary>The options of a restore.</summary>
public class RestoreRequest : AdminRequest
{
    /// <summary>True to report what would happen, and to change nothing.</summary>
    public bool DryRun { get; init; }

    /// <summary>True to accept a file of salvage, which may lack acknowledged changes.</summary>
    public bool AcceptLoss { get; init; }

    /// <summary>True to accept a file from the future. The clock of this machine must be right.</summary>
    public bool IgnoreFileTime { get; init; }
}

/// <summary>The options of an import.</summary>
public sealed class ImportRequest : RestoreRequest
{
    /// <summary>Only the keys that begin with this text are imported.</summary>
    public string Prefix { get; init; } = "";

    /// <summary>True to overwrite registers that have another value. Later changes are then lost.</summary>
    public bool Overwrite { get; init; }
}

/// <summary>What a restore or an import has done, or would do.</summary>
public sealed class RestoreResult
{
    /// <summary>The registers that did not exist.</summary>
    public long Created { get; init; }

    /// <summary>The registers that had another value.</summary>
    public long Overwritten { get; init; }

    /// <summary>The registers that had the value of the backup.</summary>
    public long Unchanged { get; init; }

    /// <summary>The registers that keep another value, or that the backup has no value for.</summary>
    public long Failed { get; init; }

    /// <summary>Warnings, and a sentence for each of the first 1,000 failed registers.</summary>
    public IReadOnlyList<string> Problems { get; init; } = [];
}
