namespace CasPaxos.Orleans.Admin;

/// <summary>What a backup has written.</summary>
public sealed class BackupResult
{
    /// <summary>The full path of the file.</summary>
    public required string Path { get; init; }

    /// <summary>The moment that it shows; null if its registers were read one after the other.</summary>
    public DateTimeOffset? Moment { get; init; }

    /// <summary>The registers in the file.</summary>
    public long Registers { get; init; }

    /// <summary>The registers that could not be read. The file names them.</summary>
    public long Unreadable { get; init; }
}
