using System.Net;
using CasPaxos.Grpc;
using CasPaxos.Orleans.Failover;
using CasPaxos.Sqlite;

namespace CasPaxos.Orleans;

/// <summary>
/// The settings of a cluster: section <c>CasPaxos:Cluster</c>. Its replicas are in <see cref="Databases"/>, or on
/// <see cref="Nodes"/>. A node is a silo that has the store of one replica.
/// </summary>
public sealed class CasPaxosClusterOptions
{
    /// <summary>
    /// The connection strings of the databases that hold the replicas, in the same order on every silo; 1 to 9. For
    /// another product than PostgreSQL, each names its driver, as in
    /// <c>Invariant=MySql.Data.MySqlConnector;Server=db0;Database=app</c>. Set either this or <see cref="Nodes"/>.
    /// </summary>
    [Redact]
    public IList<string> Databases { get; } = [];

    /// <summary>
    /// The addresses of the seed nodes, such as <c>http://db0:7070</c>; 1 to 9. A new cluster lists its first members.
    /// Later, one present member is enough, because it names all others. If some of its replicas are in databases, list
    /// their connection strings here too.
    /// </summary>
    [Redact]
    public IList<string> Nodes { get; } = [];

    /// <summary>
    /// The address of this silo, written exactly as in <see cref="Nodes"/>. With <see cref="CanBeSpare"/>, it need not
    /// be one of them. Default null: the silo has no replica.
    /// </summary>
    public string? Node { get; set; }

    /// <summary>
    /// The directory of this node's store, on a local disk. It is created if it does not exist. The store is the file
    /// <c>registers.db</c> in it. Required with <see cref="Node"/>, and not allowed without it.
    /// </summary>
    public string? DataDirectory { get; set; }

    /// <summary>
    /// The IP address and the port on which this node serves its replica, such as <c>10.0.0.5:7070</c> or
    /// <c>[fd00::5]:7070</c>. The host may also be <c>localhost</c>, or <c>*</c> for all addresses. Default null: the
    /// port of <see cref="Node"/>, on the loopback address if <see cref="Node"/> is one, otherwise on all IPv4 and IPv6
    /// addresses of the machine.
    /// </summary>
    public string? Listen { get; set; }

    /// <summary>
    /// Secrets with which silos and nodes authenticate each other: random text of 32 characters or more, the same on
    /// every silo. 1 or 2; none only with <see cref="Tls"/>, or with <see cref="Databases"/> and a silo that no other
    /// machine can reach. To replace a secret, first add the new one on every silo, then remove the old one.
    /// </summary>
    [Redact]
    public IList<string> ClusterSecrets { get; } = [];

    /// <summary>
    /// Secrets with which clients authenticate themselves when they ask this node for gateways. The same rules apply as
    /// for <see cref="ClusterSecrets"/>. Use different secrets, because a client that knows a secret of the cluster can
    /// change every register. Default none: no client asks the nodes, or all clients have certificates.
    /// </summary>
    [Redact]
    public IList<string> ClientSecrets { get; } = [];

    /// <summary>
    /// Encrypts the connections to nodes. Their addresses must then begin with <c>https</c>. It does not apply to
    /// Orleans' own connections. Default null: no encryption. From code only.
    /// </summary>
    public NodeTls? Tls { get; set; }

    /// <summary>
    /// True to accept any file system for the store. If false, the store accepts only local file systems that are known
    /// to keep synced data. A store in memory, on a network or in the writable layer of a container can lose promises.
    /// Default false.
    /// </summary>
    public bool AllowAnyFileSystem { get; set; }

    /// <summary>
    /// Lets a node whose data directory was copied serve although some other members do not answer. The value is the
    /// name that the node's log gives to this copy, such as <c>copy-3f9a0c1b77de</c>, or several names with commas
    /// between them. Confirm only a copy that was made after the node had stopped for the last time. Default null.
    /// </summary>
    public string? ConfirmedCopy { get; set; }

    /// <summary>
    /// How often a node asks the other nodes which registers they have changed, and copies the writes that it has
    /// missed. With 0 it does not, and so cannot tell whether it is in sync. Default 2 s; 0, or 100 ms to 10 minutes.
    /// </summary>
    public TimeSpan CatchUpInterval { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// True to make this node a spare whenever it is not a member. A spare runs grains like any silo, and its store
    /// stays empty until it takes the place of a dead node. If the node returns after it was replaced, it sets its old
    /// files aside and is a spare again. Default false.
    /// </summary>
    public bool CanBeSpare { get; set; }

    /// <summary>
    /// True to activate each grain on a node of the shard that has its state. A silo then sends its writes to one
    /// shard, and so in larger batches. Silos without a store get grains only if no such node can. It replaces Orleans'
    /// default placement, and not that of an attribute. Default false.
    /// </summary>
    public bool PlaceGrainsNearState { get; set; }

    /// <summary>
    /// The zone of this silo, such as a rack, an availability zone or a region. Self-healing keeps the members in
    /// different zones as far as the spares allow, and clients of a zone prefer its gateways. Up to 63 characters.
    /// Default null: each machine is a zone of its own.
    /// </summary>
    public string? Zone { get; set; }

    /// <summary>
    /// True to activate a grain in the <see cref="Zone"/> of its caller, if a silo there can run it. It narrows the
    /// default placement, and not that of an attribute. It also makes <c>Registers</c> the default of
    /// <see cref="GrainDirectory"/>, so that no call depends on a silo of another zone. Default false.
    /// </summary>
    public bool PlaceGrainsInCallerZone { get; set; }

    /// <summary>
    /// How long a node may be down before a spare takes its place. Use the same value on every silo, and make it longer
    /// than a restart of a machine. Default 10 minutes; 5 s to 30 days.
    /// </summary>
    public TimeSpan ReplaceAfter { get; set; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// How long a node that was told to stop keeps its store in service while the running silos need it for a quorum.
    /// Its grains have left by then. Set it if a rollout may stop a node while another is down, and let the supervisor
    /// wait a minute longer. Default 0: the node waits 20 s for that. At most 1 day.
    /// </summary>
    public TimeSpan StopDelayMax { get; set; }

    /// <summary>
    /// For development only: allows several nodes on one machine, which gives no redundancy. This causes a warning
    /// instead of an error. Default false.
    /// </summary>
    public bool AllowSharedServer { get; set; }

    /// <summary>
    /// The directory of the grains that name none: <c>Orleans</c> or <c>Registers</c>. Default null: the one that the
    /// cluster has recorded, and <c>Orleans</c> for a new cluster. With <see cref="Databases"/>, give
    /// <c>Registers</c> to every silo. To change it, stop all silos first.
    /// <c>UseCasPaxosGrainDirectoryAsDefault</c> always means <c>Registers</c>. Only for <c>UseCasPaxosCluster</c>.
    /// </summary>
    public GrainDirectoryKind? GrainDirectory { get; set; }

    /// <summary>
    /// For how long a silo may be silent before it is evicted, and its grains move. Up to the default, a crashed silo
    /// is evicted at once. Probe settings in Orleans' <c>ClusterMembershipOptions</c> override it. Default 15 s; 9 s to
    /// 1 min, or 1 day for development.
    /// </summary>
    public TimeSpan PauseLimit { get; set; } = ProbeSettings.PauseLimitDefault;

    /// <summary>The store of this node. Its path is full, so that a folder named ~ is not expanded later.</summary>
    internal SqliteAcceptorOptions Store => new()
    {
        Path = Path.GetFullPath(Path.Combine(DataDirectory!, SqliteAcceptorOptions.FileOfNode)),
        AllowAnyFileSystem = AllowAnyFileSystem,
        ConfirmedCopy = ConfirmedCopy,
    };

    /// <summary>True if <see cref="Node"/> is in <see cref="Nodes"/> only because this node can be a spare.</summary>
    internal bool IsUnlisted { get => field && Node is not null; private set; }

    /// <summary>The addresses or connection strings of the replicas, from the list that is set.</summary>
    internal IList<string> Replicas => Databases.Count > 0 ? Databases : Nodes;

    /// <summary>The address on which this node listens.</summary>
    internal EndPoint EndPoint => Listen is null ? ListenAddress.Of(new Uri(Node!)) : ListenAddress.Read(Listen)!;

    /// <summary>Adds a spare to its own nodes, so that all silos can have the same list in their settings.</summary>
    internal void ListSpare()
    {
        if (CanBeSpare && Nodes.Count > 0 && Node is { } own && ReplicaLists.IsAddress(own) && !Nodes.Contains(own))
        {
            Nodes.Add(own);
            IsUnlisted = true;
        }
    }

    /// <summary>Copies these settings to the options of the register service, unless they are set there.</summary>
    internal void ApplyTo(CasPaxosOptions registers, bool guardsSilos = true)
    {
        if (registers.Slots.Count == 0)
        {
            for (var slot = 0; slot < Replicas.Count; slot++)
            {
                registers.Slots.Add(SlotOf(slot));
            }
        }

        if (guardsSilos && registers.ClusterSecrets.Count == 0)
        {
            foreach (var secret in ClusterSecrets)
            {
                registers.ClusterSecrets.Add(secret);
            }
        }

        registers.Slot ??= SlotIn(registers);
        registers.AllowSharedServer |= AllowSharedServer;
    }

    /// <summary>Returns the slot of this node; null for a silo without one.</summary>
    internal int? SlotIn(CasPaxosOptions registers) => Node is null
        ? null
        : registers.Slots.Index().Where(slot => slot.Item.Node == Node).Select(slot => (int?)slot.Index)
            .FirstOrDefault();

    private CasPaxosSlotOptions SlotOf(int number) => ReplicaLists.IsAddress(Replicas[number])
        ? new CasPaxosSlotOptions { Node = Replicas[number] }
        : new CasPaxosSlotOptions { ConnectionString = Replicas[number] };
}
