using CasPaxos.Orleans.Health;

namespace CasPaxos.Orleans;

/// <summary>
/// Status of the register service, as one silo sees it. Clients without the right <c>Admin</c> do not see the addresses
/// of silos and databases, nor the details of their problems.
/// </summary>
[GenerateSerializer, Immutable, Alias("caspaxos.ServiceStatus")]
public sealed record ServiceStatus
{
    /// <summary>The id of the cluster of acceptors.</summary>
    [Id(0)]
    public required Guid ClusterId { get; init; }

    /// <summary>The configuration epoch of the silo that answered.</summary>
    [Id(1)]
    public required long Epoch { get; init; }

    /// <summary>Number of slots that must promise.</summary>
    [Id(2)]
    public required int PrepareQuorum { get; init; }

    /// <summary>Number of slots that must accept.</summary>
    [Id(3)]
    public required int AcceptQuorum { get; init; }

    /// <summary>The silos of the cluster that are not dead.</summary>
    [Id(4)]
    public required IReadOnlyList<SiloStatusInfo> Silos { get; init; }

    /// <summary>The slots, in their order.</summary>
    [Id(5)]
    public required IReadOnlyList<SlotStatusInfo> Slots { get; init; }

    /// <summary>True if enough slots serve for every operation.</summary>
    /// <remarks>With several teams, this is the quorum of team 0, which every silo needs.</remarks>
    public bool HasQuorum => !LacksOtherQuorum && Quorums.IsReadQuorum(SlotSet.Of(Serving));

    /// <summary>
    /// The votes of the <see cref="Slots"/>, in their order; null if each has one. The quorums then count votes.
    /// </summary>
    [Id(9)]
    public IReadOnlyList<int>? Weights { get; init; }

    /// <summary>Always true. The command line of release 0.8 sets no weights without it.</summary>
    [Id(10)]
    internal bool SilosKnowWeights { get; init; }

    /// <summary>True if a change of team 0 is under way, and the slots that serve are no quorum of each half.</summary>
    [Id(11)]
    internal bool LacksOtherQuorum { get; init; }

    /// <summary>The teams and their shares; null unless the cluster has grown.</summary>
    [Id(7)]
    public IReadOnlyList<TeamStatusInfo>? Teams { get; init; }

    /// <summary>True while the members are being changed.</summary>
    public bool IsChanging
    {
        get => Teams is null ? IsOnlyTeamChanging : IsAnyTeamChanging;
        init => IsOnlyTeamChanging = IsAnyTeamChanging = value;
    }

    /// <summary>Release 0.8 reads this field if there are no <see cref="Teams"/>, and else the next one.</summary>
    [Id(6)]
    internal bool IsOnlyTeamChanging { get; init; }

    [Id(8)]
    internal bool IsAnyTeamChanging { get; init; }

    /// <summary>True if any one node or database may stop, so that a quorum remains.</summary>
    public bool MayStop => StopObstacle is null;

    /// <summary>Why no further node or database may stop; null if one may.</summary>
    public string? StopObstacle => StopRule.FindObstacle(Slots.Select(SlotHealth.Of), Quorums, IsChanging, Teams);

    /// <summary>The quorums of team 0.</summary>
    internal Half Quorums => Teams is [var home, ..]
        ? home.Quorums
        : Half.Of(SlotSet.Of(Slots.Select(static slot => slot.Slot)), Weights, PrepareQuorum, AcceptQuorum);

    internal IEnumerable<int> Serving => Slots.Where(static slot => slot.Serves).Select(static slot => slot.Slot);

    /// <summary>Removes what is not public: addresses, names, and messages of databases and sockets.</summary>
    internal ServiceStatus WithoutPlaces() => this with
    {
        Silos = [.. Silos.Select(silo => silo.WithErrors(static _ => null) with { Address = null, Name = null })],
        Slots =
        [
            .. Slots.Select(slot => slot with
            {
                Problem = slot.Serves ? null : PublicProblems.NotServing,
                Store = slot.Store?.WithoutPlaces(),
                Warning = slot.Warning is null ? null : "It needs attention. An admin can see why.",
                Caveat = slot.Caveat is null ? null : "A restart of its server may stop it. An admin can see why.",
                Acceptors = [.. slot.Acceptors.Select(acceptor => acceptor with { Silo = null })],
            }),
        ],
    };
}
