using CasPaxos.Changes;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Validation;
using CasPaxos.Registers;
using Orleans.Storage;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Grain storage in CASPaxos registers; section <c>Orleans:GrainStorage:{name}</c> with <c>ProviderType</c>
/// <c>CasPaxos</c>. Without databases, it uses the silo's register service (<c>AddCasPaxos</c>), through the silo's own
/// proposers. With databases, the silo accesses them itself, without acceptor grains. The databases must be the same on
/// every silo: a register belongs to one cluster of databases only.
/// </summary>
public sealed class CasPaxosGrainStorageOptions : DirectRegisterOptions, IStorageProviderSerializerOptions
{
    /// <summary>Creates options with the default values.</summary>
    public CasPaxosGrainStorageOptions() => ConnectionsMax = 4;

    /// <summary>
    /// True if a clear deletes the register, false if it leaves a marker in it. Default false, as with Orleans' ADO.NET
    /// storage. Both are safe against outdated activations, since no ETag is used again. A marker takes a few dozen
    /// bytes forever. A deleted register takes none once it is erased.
    /// </summary>
    public bool DeleteStateOnClear { get; set; }

    /// <summary>
    /// True if reads are sealed: if a read does not show a write of a dead activation, this write is never applied.
    /// Orleans' transactions need this, and so does every grain that decides by what it has read. Default true. It
    /// costs one durable write at every database, rarely at nodes, and a second round trip while a replica is silent.
    /// False: reads write nothing. A write that was in flight when its silo died may then appear after the next
    /// activation has read. Neither setting stops an activation that was only paused. Its write fails only if the ETag
    /// has changed.
    /// </summary>
    public bool SealedReads { get; set; } = true;

    /// <summary>
    /// True to guard Orleans' transactions on the states of this storage, so that each one is applied to all of its
    /// grains or to none. Default true. False leaves the faults of Orleans' own protocol. It changes no stored format.
    /// </summary>
    public bool GuardTransactions { get; set; } = true;

    /// <summary>
    /// The beginning of the register keys of all states. Default <c>grains</c>; 1 to 64 printable ASCII characters,
    /// without <c>/</c> and <c>%</c>. Two storages with the same prefix and registers share the states that have the
    /// same grain and name. Do not change it once there are states.
    /// </summary>
    public string KeyPrefix { get; set; } = ReservedKeys.Grains.TrimEnd('/');

    /// <summary>
    /// The phase of a move from the storage <see cref="MoveFrom"/>. Until it is <c>None</c> again, a clear leaves a
    /// marker, whatever <see cref="DeleteStateOnClear"/> says. Default <c>None</c>.
    /// </summary>
    public MovePhase MovePhase { get; set; }

    /// <summary>
    /// The name of the grain storage that has the states so far. Required in the phases <c>Prepare</c> and <c>Move</c>.
    /// Default null.
    /// </summary>
    public string? MoveFrom { get; set; }

    /// <inheritdoc/>
    public IGrainStorageSerializer GrainStorageSerializer { get; set; } = null!;

    /// <summary>
    /// Which serializer writes the states. Each state says what wrote it, so you can change this silo by silo.
    /// <c>Binary</c> is refused in the phases <c>Prepare</c> and <c>Move</c> of a move. Default <c>Default</c>.
    /// </summary>
    public StateSerializer Serializer { get; set; }

    /// <summary>
    /// The grain types that get the binary serializer, whatever <see cref="Serializer"/> says. Name their type or
    /// class, such as <c>basket</c> or <c>BasketGrain</c>. Default none.
    /// </summary>
    public IList<string> BinaryGrainTypes { get; } = [];

    /// <summary>The grain types that keep the default serializer, in the same way. Default none.</summary>
    public IList<string> DefaultGrainTypes { get; } = [];

    /// <summary>
    /// A state that no grain has read, written or held for so long is deleted. It covers the states that are written
    /// from now on, except those of transactions, subscriptions and journaled grains. Default 0, for never; otherwise
    /// 10 s to 10,000 days; the same on every silo.
    /// </summary>
    [MayBeNever]
    public TimeSpan ExpireAfter { get; set; }

    /// <summary>
    /// The grain types and states that expire after another time than <see cref="ExpireAfter"/>. The most specific rule
    /// applies. Default none; the same on every silo.
    /// </summary>
    public IList<StateExpiryRule> ExpiryRules { get; } = [];

    /// <summary>
    /// With databases: true to compress states. Otherwise the service's <see cref="CasPaxosOptions.Compress"/> applies.
    /// Default true.
    /// </summary>
    public bool Compress { get; set; } = true;

    /// <summary>
    /// With databases: the largest state before compression, in bytes. Otherwise the service's
    /// <see cref="CasPaxosOptions.ValueBytesMax"/> applies. Default 1 MiB, but unless it is set, states may have 64
    /// MiB; 1 KiB to 64 MiB; the same on every silo.
    /// </summary>
    public int ValueBytesMax
    {
        get => ValueLimit.Bytes;
        set => ValueLimit.Bytes = value;
    }

    internal ValueLimit ValueLimit { get; } = new();

    /// <summary>
    /// With databases: the most registers whose proposers the silo keeps in memory. The first change of any other
    /// register takes one more round trip. Default 100,000; 1 or more.
    /// </summary>
    public int ProposersMax { get; set; } = 100_000;

    /// <summary>
    /// With databases: the approximate limit of the values that these proposers keep in memory, in bytes. Above it,
    /// unused proposers are removed. Default a sixteenth of the process's memory, at most 256 MiB; 1 MiB or more.
    /// </summary>
    public long ProposerBytesMax { get; set; } = MemoryBudget.OfProcess.ProposerBytes;

    /// <summary>
    /// With databases: the age at which deleted registers are erased; see
    /// <see cref="RegisterClient.TombstoneAgeDefault"/>. Default 1 h; above 0.
    /// </summary>
    public TimeSpan TombstoneAge { get; set; } = RegisterClient.TombstoneAgeDefault;

    /// <summary>
    /// With databases: the time between two background scans that erase deleted registers. One silo of the cluster does
    /// them. 0 for none. Default 10 min.
    /// </summary>
    public TimeSpan EraseInterval { get; set; } = TimeSpan.FromMinutes(10);

    /// <summary>Describes the host of the storage's own databases; null if it has none.</summary>
    internal RegisterHostOptions? ToOwnHost(string name) => !HasDatabases
        ? null
        : ToHostOptions($"grain storage {name}") with
        {
            Limits = new() { Timeout = Timeout, ProposersMax = ProposersMax, ProposerBytesMax = ProposerBytesMax },
            Catalog = () => new ChangeCatalog(ValueBytesMax),
            LargeBytesMax = ValueLimit.StateBytes,
            Compresses = Compress,
            TombstoneAge = TombstoneAge,
            EraseInterval = EraseInterval,
        };

    /// <summary>During a move, a deleted state would return from the source.</summary>
    internal bool DeletesOnClear => DeleteStateOnClear && MovePhase == MovePhase.None;
}
