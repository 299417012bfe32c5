using CasPaxos.Changes;
using CasPaxos.Coordination;
using CasPaxos.Postgres;
using CasPaxos.Registers;
using Npgsql;

namespace CasPaxos.Orleans;

/// <summary>Settings of a silo's register service; section <c>CasPaxos</c>.</summary>
public sealed class CasPaxosOptions
{
    /// <summary>The most stripes of a replica.</summary>
    public const int ShardsMax = 64;

    internal const int GatewayConnectionsDefault = 10_000;

    /// <summary>
    /// The replicas of the configuration, in their order; 1 to 9; the same on every silo. Every silo needs access to
    /// the database of every replica, since <see cref="AcceptorPlacementPolicy.Preferred"/> may place any acceptor on
    /// any silo.
    /// </summary>
    public IList<CasPaxosSlotOptions> Slots { get; } = [];

    /// <summary>
    /// The replica whose acceptors belong on this silo. It is in the same failure domain. Null for none.
    /// </summary>
    public int? Slot { get; set; }

    /// <summary>
    /// Where the acceptors of a replica run if none of its silos is active. Default
    /// <see cref="AcceptorPlacementPolicy.Preferred"/>; the same on every silo.
    /// </summary>
    public AcceptorPlacementPolicy Placement { get; set; } = AcceptorPlacementPolicy.Preferred;

    /// <summary>
    /// Number of acceptor grains for each replica. Each serves a fixed part of the keys. One acceptor has the largest
    /// batches. Several use more processors, and more silos of a replica. Default 1; 1 to 64; the same on every silo.
    /// </summary>
    public int Shards { get; set; } = 1;

    /// <summary>
    /// Longest time for an operation. After it, the outcome is unavailable or unknown. Default 5 s; above 0, at most 10
    /// min.
    /// </summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Longest silence of an acceptor grain. After it, no new attempt counts on the replica until it answers again. A
    /// batch fails if the grain answers no probe for as long, or after 30 s. While a quorum answers, this delays no
    /// operation. Default 1 s; above 0, at most 1 min.
    /// </summary>
    public TimeSpan AcceptorTimeout { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Longest wait of a starting silo for a quorum of the databases. After it, the start fails. Default 30 s; 0 or
    /// more.
    /// </summary>
    public TimeSpan StartTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How often a silo looks for a change of the members. If it has not advanced since the last look, the silo
    /// continues it.
    /// </summary>
    internal TimeSpan MemberChangeRest { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The largest value, in bytes. Default 1 MiB, but unless it is set, grain states may have 64 MiB; 1 to 64 MiB; the
    /// same on every silo.
    /// </summary>
    public int ValueBytesMax
    {
        get => ValueLimit.Bytes;
        set => ValueLimit.Bytes = value;
    }

    internal ValueLimit ValueLimit { get; } = new();

    /// <summary>
    /// The most registers whose proposers a silo keeps in memory. The first change of any other register takes one more
    /// round trip. Default 100,000; 1 or more.
    /// </summary>
    public int ProposersMax { get; set; } = 100_000;

    /// <summary>
    /// Approximate limit of the values that these proposers keep in memory, in bytes. Above it, unused proposers are
    /// removed. Default a sixteenth of the process's memory, at most 256 MiB; 1 MiB or more.
    /// </summary>
    public long ProposerBytesMax { get; set; } = MemoryBudget.OfProcess.ProposerBytes;

    /// <summary>
    /// The age at which deleted registers are erased; see <see cref="RegisterClient.TombstoneAgeDefault"/>. Default 1
    /// h; above 0.
    /// </summary>
    public TimeSpan TombstoneAge { get; set; } = RegisterClient.TombstoneAgeDefault;

    /// <summary>Time between two background scans that erase deleted registers; 0 for none. Default 10 min.</summary>
    public TimeSpan EraseInterval { get; set; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// Time between two verifications, in which one silo compares the copies of all registers; 0 for none. Default 10
    /// min; at most 30 days.
    /// </summary>
    public TimeSpan VerifyInterval { get; set; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// Most registers that a verification reads in a second. Each 4 KiB of values count as one more. Default 500; 1 or
    /// more.
    /// </summary>
    public int VerifyRate { get; set; } = 500;

    /// <summary>True if a verification repairs the copies that it can repair. Default true.</summary>
    public bool VerifyRepairs { get; set; } = true;

    /// <summary>The folder for scheduled backups. One of the silos that have it makes each. Default none.</summary>
    public string? BackupDirectory { get; set; }

    /// <summary>Time between two scheduled backups. Default 1 day; 1 s to 7 days.</summary>
    public TimeSpan BackupInterval { get; set; } = TimeSpan.FromDays(1);

    /// <summary>How many scheduled backups a folder keeps. Default 7; 1 to 10,000.</summary>
    public int BackupsKept { get; set; } = 7;

    /// <summary>Most registers that a full backup on a silo reads in a second. Default 3,000; 1 or more.</summary>
    public int BackupRate { get; set; } = Registers.Maintenance.Backup.RateDefault;

    /// <summary>
    /// True to compress grain states and events from 1 KiB on. Compressed ones stay readable when it is false. Default
    /// true.
    /// </summary>
    public bool Compress { get; set; } = true;

    /// <summary>
    /// Where the continuous backup goes: a folder, <c>s3://BUCKET/PREFIX</c>, <c>azure://CONTAINER/PREFIX</c>, or the
    /// address of an Azure container. S3 and Azure need their packages. Default none.
    /// </summary>
    public string? ContinuousBackup { get; set; }

    /// <summary>How many days the continuous backup reaches back. Default 7; 1 to 3,650.</summary>
    public int ContinuousBackupDays { get; set; } = 7;

    /// <summary>
    /// Time between two restore points of the continuous backup. Replicas in databases without a change log use
    /// <see cref="BackupInterval"/> instead. Default 1 minute; 1 s to 1 hour.
    /// </summary>
    public TimeSpan ContinuousBackupInterval { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// A file with the keys that encrypt all backups of the silo, one on each line. The first one is used for new
    /// files. Default none: backups are not encrypted, and a new one in S3 or Azure is not begun, unless its address
    /// ends with <c>#unencrypted</c>.
    /// </summary>
    public string? ContinuousBackupKeyFile { get; set; }

    /// <summary>How often the silo looks for the notices of an undo. Tests that count requests turn it off.</summary>
    internal TimeSpan UndoInterval { get; set; } = Registers.Maintenance.UndoNotices.Interval;

    /// <summary>The <see cref="BackupDirectory"/> without white space around it; null for none.</summary>
    internal string? BackupFolder => string.IsNullOrWhiteSpace(BackupDirectory) ? null : BackupDirectory.Trim();

    /// <summary>
    /// Rules for callers from outside the cluster, by Orleans or HTTP: who may use the service, and for what; the same
    /// on every silo. Default none: every caller can read and change all registers that are not reserved, so a
    /// gateway that other machines can reach needs a rule or <see cref="AllowOpenSiloPort"/>. Changes of the rules in
    /// the configuration take effect without a restart. Removing the last rule shuts every caller out.
    /// </summary>
    public IList<CasPaxosAccessRule> Access { get; } = [];

    /// <summary>
    /// Secrets that silos prove to know when they connect to each other: random text of 32 characters or more, the same
    /// on every silo of the Orleans cluster; at most 2. Two silos connect if they have one in common. So you can
    /// replace a secret in two rounds of restarts: first add the new one to every silo, then remove the old one.
    /// Default none, which is enough if only this machine can reach the silo. Otherwise a silo without a secret does
    /// not start, unless <see cref="AllowOpenSiloPort"/> is set.
    /// </summary>
    [Redact]
    public IList<string> ClusterSecrets { get; } = [];

    /// <summary>
    /// True declares the network trusted. A silo that other machines can reach then starts without TLS, without rules
    /// in <see cref="Access"/> and without <see cref="ClusterSecrets"/>. Rules and secrets that are set still apply.
    /// Without them, everybody who reaches the silo can change its registers. Default false.
    /// </summary>
    public bool AllowOpenSiloPort { get; set; }

    /// <summary>
    /// The most connections of clients to this silo's gateway. Further ones are closed at once. Each can make the silo
    /// hold one message of Orleans' maximum size. Default 10,000; 1 or more.
    /// </summary>
    public int GatewayConnectionsMax { get; set; } = GatewayConnectionsDefault;

    /// <summary>
    /// True allows clients of the service, and HTTP, to read and change the registers that hold the state of Orleans
    /// itself: see <see cref="ReservedKeys"/>. These callers can then stop the cluster. Default false; the same on
    /// every silo.
    /// </summary>
    public bool ClientsMayUseReservedKeys { get; set; }

    /// <summary>
    /// The id of the cluster of registers, as <c>caspaxos cluster show</c> prints it. Stores of other clusters are then
    /// never used, even if they have taken over all addresses in these settings. Default null: the cluster of most of
    /// the stores.
    /// </summary>
    public Guid? ClusterId { get; set; }

    /// <summary>
    /// For development only: allows several replicas on one server, which gives no redundancy. This causes a warning
    /// instead of an error. Default false.
    /// </summary>
    public bool AllowSharedServer { get; set; }

    /// <summary>
    /// Configures the data source of each replica that has a connection string, for example with a password provider
    /// for rotating tokens; the same as in <see cref="PostgresAcceptorOptions"/>. It receives the replica's number.
    /// Providers of the silo share their connections if they have the same databases and the same method here. Default
    /// null. From code only.
    /// </summary>
    public Action<int, NpgsqlDataSourceBuilder>? ConfigureDataSource { get; set; }

    /// <summary>The application's own changes, by name; the same on every silo. From code only.</summary>
    public IDictionary<string, ChangeFunction> Changes { get; } =
        new Dictionary<string, ChangeFunction>(StringComparer.Ordinal);

    /// <summary>The settings of the <see cref="Coordinator"/> among the services.</summary>
    public CoordinationOptions Coordination { get; set; } = new();

    /// <summary>
    /// How often one silo lists the sessions, to end those of dead processes. Waiters do that too, so it matters only
    /// for locks that nobody waits for. Default 2 s; 0 for never.
    /// </summary>
    public TimeSpan SessionCheckInterval { get; set; } = TimeSpan.FromSeconds(2);
}
