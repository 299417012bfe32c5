using System.Text.Json.Serialization;
using CasPaxos.Orleans.Health;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Membership;
using static System.FormattableString;

namespace CasPaxos.Orleans.Overviews;

/// <summary>The whole cluster at one moment, for the console and for <c>caspaxos top</c>. It is sent as JSON.</summary>
/// <param name="Epoch">The epoch of the configuration.</param>
/// <param name="HasQuorum">True if the slots that serve are enough for every operation.</param>
/// <param name="Silos">The silos that are not declared dead.</param>
/// <param name="Slots">The slots.</param>
/// <param name="Samples">The recent load, the oldest sample first.</param>
/// <param name="Busiest">The registers with the most operations.</param>
/// <param name="Change">The change of the members under way; null for none, or if it is not known.</param>
/// <param name="VerifiedAt">When the lag was measured; null for never.</param>
internal sealed record Overview(
    long Epoch,
    bool HasQuorum,
    IReadOnlyList<SiloView> Silos,
    IReadOnlyList<SlotView> Slots,
    IReadOnlyList<Sample> Samples,
    IReadOnlyList<BusyRegister> Busiest,
    MemberChangeProgress? Change,
    DateTimeOffset? VerifiedAt)
{
    /// <summary>True if one more node may stop; null if the silo that answered is too old to tell.</summary>
    public bool? MayStop { get; init; }

    /// <summary>The latest decisions of the running silos, the newest first.</summary>
    public IReadOnlyList<EvictionNote>? Evictions { get; init; }

    /// <summary>Why no node may stop; null if one may.</summary>
    public string? StopObstacle { get; init; }

    /// <summary>The scheduled backups; null if the silo that answered has no schedule.</summary>
    public BackupHealth? Backup { get; init; }

    /// <summary>The continuous backup; null if the silo that answered has none.</summary>
    public BackupHealth? ContinuousBackup { get; init; }

    /// <summary>What is wrong with the clock of the silo that answered; null if nothing is.</summary>
    public string? ClockWarning { get; init; }

    /// <summary>Says whether the cluster heals itself; null if it has no nodes, or if that is not known.</summary>
    public string? Healing { get; init; }

    /// <summary>True if self-healing is on, and not paused; null if that is not known.</summary>
    public bool? Heals { get; init; }

    /// <summary>The latest events of the members, the newest first; null if they are not known.</summary>
    public IReadOnlyList<ConfigurationEvent>? History { get; init; }

    /// <summary>The teams; null unless there are several.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<TeamHealth>? Teams { get; init; }

    public bool IsHealthy => ClockWarning is null
        && Slots.All(static slot => slot.Problem is null && slot.Store?.Warning is null)
        && Silos.All(static silo => silo.Ways?.All(static way => way.Milliseconds is not null) == true);

    public string Summary =>
        $"{(IsHealthy ? "Healthy" : IsUsable ? "Degraded" : "No quorum answers in time")}: " +
        $"{Slots.Count(static slot => slot.Problem is null)} of {Slots.Count} replicas serve, and " +
        $"{Silos.Count(static silo => silo.Ways is not null)} of {Silos.Count} silos answer. Epoch {Epoch}.";

    internal static string[] TeamColumns =>
        ["Shard", "Health", "Serving", "Share", "Partitions", "Change", "Replicas", "Zones"];

    internal string[] SlotColumns =>
        ["Replica", "Health", .. Teams is null ? [] : (string[])["Shard", "Zone"], .. SlotView.Columns];

    internal string? StopNote => MayStop is null ? null : StopRule.Describe(StopObstacle);

    /// <summary>The rows of the <see cref="NodeTable"/>.</summary>
    internal IEnumerable<string[]> NodeRows =>
        from slot in Slots
        where slot.Store is not null
        select NodeTable.Row(slot.Slot, slot.Store!, TimeProvider.System.GetUtcNow());

    internal IEnumerable<string> Warnings => Slots.Where(static slot => slot.Problem is null)
        .Select(static slot => NodeTable.FindWarning(slot.Slot, slot.Store, TimeProvider.System.GetUtcNow()))
        .Append(ClockWarning).OfType<string>();

    internal string LagNote => VerifiedAt is { } at
        ? $"Behind: the registers that a replica lacked in the verification of {at:u}."
        : "Behind: not known before the first verification.";

    private bool IsUsable => HasQuorum || Teams?.Any(static team => team.ServesRegisters) == true;

    /// <summary>Returns the cells after the first two <see cref="TeamColumns"/>.</summary>
    public static string[] FiguresOf(TeamHealth health) =>
    [
        $"{health.Serving} of {health.Team.Slots.Count}", health.Team.Share, Invariant($"{health.Team.Partitions:N0}"),
        health.Team.Activity, string.Join(", ", health.Team.Slots),
        health.Zones.Count > 0 ? string.Join(", ", health.Zones) : "–",
    ];

    /// <summary>Returns the cells after the first two <see cref="SlotColumns"/>.</summary>
    public string[] FiguresOf(SlotView slot) => Teams?.First(one => one.Team.Slots.Contains(slot.Slot)) is { } own
        ? [$"{own.Team.Number}", slot.Store?.Zone ?? "–", .. slot.Figures()]
        : slot.Figures();

    public string Describe(MemberChangeProgress change) =>
        (Teams?.Sum(static one => one.Team.Giving) is > 0 and var moving
            ? Invariant($"A rebalancing of {moving:N0} partitions")
            : "A change") +
        Invariant($" by {change.By} is under way: {change.Registers:N0}") +
        $"{(change.Total is { } total ? Invariant($" of about {total:N0}") : "")} registers copied" +
        $"{(change.TimeLeft is { } left ? $", about {left} left" : "")}.";

    /// <summary>Removes what only admins may see: names, addresses, and the messages of stores and sockets.</summary>
    public Overview WithoutPlaces() => this with
    {
        Silos = [.. Silos.Select(static (silo, i) => silo with { Name = $"Silo {i + 1}", Setup = null })],
        Slots =
        [
            .. Slots.Select(static slot => slot with
            {
                Address = null,
                Problem = slot.Problem is null ? null : PublicProblems.NotServing,
                Store = slot.Store?.WithoutPlaces(),
            }),
        ],
        Teams = TeamHealth.WithoutPlaces(Teams),
        Change = Change is null ? null : Change with { By = "an admin" },
        Evictions = Evictions?.Select(static note =>
            note with { Silo = "a silo", By = "a silo", Reason = "An admin can see why." }).ToList(),
        History = null,
    };
}

/// <summary>A silo. Its ways are null if it did not answer.</summary>
internal sealed record SiloView(string Name, string Health, string? Version, IReadOnlyList<Way>? Ways)
{
    /// <summary>What the silo's store is used for; null if the silo has not said.</summary>
    public string? Role { get; init; }

    /// <summary>Its settings; null if the silo has not said, and for a caller who is no admin.</summary>
    public SiloSetup? Setup { get; init; }

    /// <summary>The views and projections that it writes; null if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<QueryView>? Queries { get; init; }

    public Way? FindWay(int slot) => Ways?.FirstOrDefault(way => way.Slot == slot);
}

/// <summary>The figures of a view or a projection.</summary>
internal sealed record QueryView(string Name, double LagSeconds, long FailedKeys, bool IsFailing);

/// <summary>How a silo reaches a slot.</summary>
/// <param name="Slot">The slot.</param>
/// <param name="Milliseconds">The time for a check of the slot; null if the silo cannot use it.</param>
/// <param name="HasAcceptor">True if an acceptor grain of the slot runs on this silo.</param>
internal sealed record Way(int Slot, double? Milliseconds, bool HasAcceptor)
{
    /// <summary>The shortest time in which the slot has ever voted for this silo; null if that is not known.</summary>
    public double? TripMilliseconds { get; init; }

    public override string ToString() =>
        (Milliseconds is { } time ? Invariant($"{time:0.0} ms") : "unusable") + (HasAcceptor ? ", acceptor here" : "");
}

/// <summary>A slot. It has a problem if no silo can use it. Figures that are not known are null.</summary>
internal sealed record SlotView(
    int Slot, MemberState State, string? Address, string? Problem, long? Epoch, long? Rows, long? Behind, long? Bytes)
{
    public static readonly string[] Columns = ["Role", "Epoch", "Rows", "Behind", "Size", "Address"];

    /// <summary>The store of a node; null for other slots, or if it did not answer.</summary>
    public StoreStatusInfo? Store { get; init; }

    public string Health => Problem is null ? "serves" : "down";

    /// <summary>Returns the cells of the <see cref="Columns"/>.</summary>
    public string[] Figures() => Array.ConvertAll(
        [
            $"{State}".ToLowerInvariant(), $"{Epoch}", Invariant($"{Rows:N0}"), Invariant($"{Behind:N0}"),
            Bytes is null ? "unknown" : Invariant($"{Bytes / 1024.0 / 1024:#,0.0 MiB}"), $"{Address}",
        ],
        static cell => cell is "" ? "–" : cell);
}

/// <summary>The operations a second of all silos, by outcome, and their latency in milliseconds.</summary>
internal sealed record Sample(
    double Second,
    double Applied,
    double Refused,
    double Unavailable,
    double Unknown,
    double Faulted,
    double? Median,
    double? P99);

/// <summary>A register, and its estimated share of all operations, from 0 to 1.</summary>
internal sealed record BusyRegister(string Key, double Share);

/// <summary>An eviction that a silo has made or refused. It names silos, but no addresses.</summary>
internal sealed record EvictionNote(DateTimeOffset At, string Silo, string By, bool IsRefused, string Reason);
