using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>A backup file, or one moment of a continuous backup.</summary>
public sealed class BackupSource(string location)
{
    /// <summary>A file, or the place of a continuous backup, such as a folder or <c>s3://bucket/shop</c>.</summary>
    public string Location { get; } = PathText.Read(location ?? throw new ArgumentNullException(nameof(location)));

    /// <summary>For a place: takes the last moment up to this time. Null for the newest one.</summary>
    public DateTimeOffset? At { get; init; }

    /// <summary>The keys of an encrypted backup. The default is that of <see cref="BackupRequest.KeyFile"/>.</summary>
    public string? KeyFile { get; init => field = PathText.Read(value); }
}
