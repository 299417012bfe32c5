namespace CasPaxos.Orleans.Overviews;

/// <summary>Adds what only another package knows, such as the settings of a node.</summary>
internal delegate SiloSetup SetupPart(SiloSetup setup);

/// <summary>What the production check must know of one silo's settings. It has no secrets, but is for admins.</summary>
internal sealed record SiloSetup
{
    /// <summary>The address of its node; null for a silo without a store.</summary>
    public string? Node { get; init; }

    public bool CanBeSpare { get; init; }

    public bool HasClusterSecret { get; init; }

    public bool HasAccessRules { get; init; }

    /// <summary>Says that a certificate has expired or will soon; null if none does.</summary>
    public string? CertificateWarning { get; init; }

    /// <summary>Its databases on other machines to which it does not demand TLS; null if it does not say.</summary>
    public IReadOnlyList<string>? PlainDatabases { get; init; }

    /// <summary>The settings in use that lift a safety check for development.</summary>
    public IReadOnlyList<string> Relaxed { get; init; } = [];

    /// <summary>The warnings about settings that the silo has logged at its start.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>The backups that this silo takes part in.</summary>
    public IReadOnlyList<BackupView> Backups { get; init; } = [];

    /// <summary>Why the backups lack data or have no key or a doubtful one; null if they do not.</summary>
    public string? BackupProblem { get; init; }

    /// <summary>Why the continuous backup needs its databases' change logs turned on; null if it does not.</summary>
    public string? ChangeLogProblem { get; init; }

    /// <summary>Its settings that other silos must have too.</summary>
    public IReadOnlyList<SharedSetting>? Shared { get; init; }

    /// <summary>What degrades its health, apart from the slots of the service; null if that is not known.</summary>
    public IReadOnlyList<string>? Degradations { get; init; }
}

/// <summary>A setting that must be the same on all silos that have it.</summary>
/// <param name="Name">Its name, for people.</param>
/// <param name="Value">Its value, or a short digest of a secret.</param>
/// <param name="IsDigest">True if the value tells people nothing.</param>
internal sealed record SharedSetting(string Name, string Value, bool IsDigest = false)
{
    /// <summary>Begins the names of the settings of the continuous backup.</summary>
    public const string OfBackup = "CasPaxos:ContinuousBackup";
}

/// <summary>The scheduled or the continuous backup, as one silo sees it.</summary>
/// <param name="Summary">Its health, in words.</param>
/// <param name="NeedsAttention">True if the health check warns of it.</param>
/// <param name="Verified">The newest backup that was read back; null if there is no recent one.</param>
internal sealed record BackupView(string Summary, bool NeedsAttention, DateTimeOffset? Verified);
