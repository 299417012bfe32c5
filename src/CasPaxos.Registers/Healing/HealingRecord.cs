using System.Text.Json;
using CasPaxos.Changes;
using CasPaxos.Healing;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Registers.Healing;

/// <summary>
/// The value of the register <see cref="SystemKeys.Healing"/>. It is not a part of the configuration register, because
/// earlier releases drop the fields that they do not know.
/// </summary>
internal sealed record HealingRecord
{
    private const int FormatNow = 1;
    private const int SparesMax = 1024;

    public int Format { get; init; } = FormatNow;

    /// <summary>True if the cluster heals itself. Null if nobody has decided: then only databases rejoin.</summary>
    public bool? On { get; init; }

    /// <summary>Nothing is begun before this time; null for no pause.</summary>
    public DateTimeOffset? PausedUntil { get; init; }

    /// <summary>Where spares have announced themselves. Only the node there can tell if it still is one.</summary>
    public IReadOnlyList<string> Spares { get; init; } = [];

    /// <summary>True if spares form teams without a command.</summary>
    public bool Grows { get; init; }

    /// <summary>So many spares form no team.</summary>
    public int SparesKept { get; init; }

    /// <summary>The nodes that are to be removed. They are no spares, until they have been away.</summary>
    public IReadOnlyList<string> Draining { get; init; } = [];

    /// <summary>In a cluster with weights, the zone that each member has last told, by its address.</summary>
    public IReadOnlyDictionary<string, string> Zones { get; init; } = new Dictionary<string, string>();

    /// <inheritdoc cref="Wishes.Leaving"/>
    public IReadOnlyList<Guid>? Leaving { get; init; }

    /// <summary>The nodes that each team had when a drain named it, so that a repeated command means them.</summary>
    public IReadOnlyDictionary<int, string[]> NamedTeams { get; init; } = new Dictionary<int, string[]>();

    /// <summary>Where the volume of each node is mounted, by its address. The root file system has no entry.</summary>
    public IReadOnlyDictionary<string, string> Volumes { get; init; } = new Dictionary<string, string>();

    /// <summary>The rate of the growing or draining that is unfinished; null if none was chosen.</summary>
    public InheritedRate? Rate { get; init; }

    /// <exception cref="RegisterException">Too few slots answer.</exception>
    /// <exception cref="InvalidOperationException">A newer version has written the register.</exception>
    public static async Task<HealingRecord> ReadAsync(RegisterClient registers, CancellationToken cancellationToken) =>
        (await FindAsync(registers, cancellationToken)).Record;

    /// <summary>Changes the register by a function that may be applied twice.</summary>
    /// <inheritdoc cref="ReadAsync" path="/exception"/>
    public static async Task<HealingRecord> ChangeAsync(
        RegisterClient registers, Func<HealingRecord, HealingRecord> change, CancellationToken cancellationToken)
    {
        while (true)
        {
            var (record, read) = await FindAsync(registers, cancellationToken);
            var next = change(record);
            if (next == record || (await registers.Slots.ExecuteOrThrowAsync(
                SystemKeys.Healing, new Change.CompareAndSwap(read, Documents.Write(next)), cancellationToken))
                .Refusal is null)
            {
                return next;
            }
        }
    }

    /// <summary>Turns healing on for a cluster that is new, unless an operator was faster.</summary>
    /// <inheritdoc cref="ReadAsync" path="/exception"/>
    public static Task StartAsync(RegisterClient registers, CancellationToken cancellationToken) =>
        ChangeAsync(registers, static record => record with { On = record.On ?? true }, cancellationToken);

    /// <exception cref="InvalidOperationException">The bytes are of a newer version, or are no such record.</exception>
    public static HealingRecord Decode(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return Documents.Read<HealingRecord>(bytes) is { Format: FormatNow } record
                ? record
                : throw new JsonException($"This version knows only format {FormatNow}.");
        }
        catch (JsonException wrong)
        {
            throw new InvalidOperationException(
                $"The settings of self-healing cannot be read. {wrong.Message} Upgrade this process.", wrong);
        }
    }

    /// <summary>True if healing is on, and not paused.</summary>
    public bool IsActive(DateTimeOffset now) => On == true && !(PausedUntil > now);

    /// <summary>True unless an operator has turned healing off or paused it.</summary>
    public bool AllowsRejoin(DateTimeOffset now) => On != false && !(PausedUntil > now);

    /// <summary>Says whether the cluster heals itself.</summary>
    public string Describe(DateTimeOffset now) =>
        On != true ? "Self-healing is off."
        : PausedUntil > now ? $"Self-healing is paused until {PausedUntil:u}."
        : Grows ? "Self-healing is on, and spares form new shards."
        : "Self-healing is on.";

    public Wishes ToWishes() => new(Grows, Draining, SparesKept) { Leaving = Leaving };

    /// <summary>Gives silent members their last known zones.</summary>
    public HealingView Recall(HealingView view) => view with
    {
        Members = [.. view.Members.Select(
            one => one with { Zone = one.Zone ?? ZoneOf(view.Record.Configuration, one.Slot) })],
    };

    public string? ZoneOf(Configuration configuration, int slot) =>
        configuration.IsWeighted ? Zones.GetValueOrDefault(configuration.Members[slot].Address ?? "") : null;

    /// <summary>Remembers the zones of the members. Returns this very record if they are known already.</summary>
    public HealingRecord WithZones(HealingView view)
    {
        var configuration = view.Record.Configuration;
        var zones = Recall(view).Members
            .Where(one => one is { IsNode: true, Zone: not null } && configuration.IsWeighted)
            .DistinctBy(one => configuration.Members[one.Slot].Address)
            .ToDictionary(one => configuration.Members[one.Slot].Address!, static one => one.Zone!);
        return zones.Count == Zones.Count && zones.All(Zones.Contains) ? this : this with { Zones = zones };
    }

    /// <summary>Remembers the rate of the change under way, if that is a hand-over.</summary>
    public HealingRecord WithRateOf(ConfigurationRecord record) =>
        record is { Change.RegistersPerSecond: { } rate, Configuration: { IsHandingOver: true, Epoch: var epoch } }
        && !(Rate?.Epoch > epoch)
            ? this with { Rate = new(rate, epoch) }
            : this;

    /// <summary>
    /// Forgets a rate whose work has ended, and learns that of the hand-over under way. A rate that was chosen in
    /// the same epoch stays, because it may be newer than the view.
    /// </summary>
    public HealingRecord FollowRate(HealingView view)
    {
        var record = Rate?.Epoch == view.Record.Configuration.Epoch ? this : WithRateOf(view.Record);
        return record.Rate?.HasEnded(view, ToWishes()) == true ? record with { Rate = null } : record;
    }

    /// <summary>Adds a spare. If the list is full, the oldest entry makes room.</summary>
    public HealingRecord WithSpare(string address) =>
        Spares.Contains(address) ? this : this with { Spares = [.. Spares.TakeLast(SparesMax - 1), address] };

    /// <summary>Sets the mount point of a node; null for none. The oldest entry of a full list makes room.</summary>
    public HealingRecord WithVolume(string address, string? mountPoint)
    {
        if (Volumes.GetValueOrDefault(address) == mountPoint)
        {
            return this;
        }

        var volumes = Volumes.Where(one => one.Key != address).TakeLast(SparesMax - 1).ToDictionary();
        if (mountPoint is not null)
        {
            volumes[address] = mountPoint;
        }

        return this with { Volumes = volumes };
    }

    private static async Task<(HealingRecord Record, ETag Read)> FindAsync(
        RegisterClient registers, CancellationToken cancellationToken)
    {
        var (current, _) =
            await registers.Slots.ExecuteOrThrowAsync(SystemKeys.Healing, new Change.Read(), cancellationToken);
        return (current.Exists ? Decode(current.Payload.Span) : new(), current.ETag);
    }
}
