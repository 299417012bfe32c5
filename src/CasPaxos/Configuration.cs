using System.Collections.Immutable;
using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;

namespace CasPaxos;

/// <summary>
/// The acceptors of a cluster and the sizes of its quorums (paper §2.2, flexible quorums). Immutable: an attempt keeps
/// the configuration that it began with (rule 10). An epoch has only one configuration (rule 18).
/// </summary>
public sealed class Configuration
{
    /// <summary>The most slots that one team can have. A cluster that has not grown is one team.</summary>
    public const int SlotsMax = 9;

    /// <summary>Describes a cluster of acceptors.</summary>
    /// <param name="clusterId">The id of the cluster, which is written into each of its databases.</param>
    /// <param name="epoch">Rises by one with each change of membership; 1 or more.</param>
    /// <param name="incarnations">
    /// For each slot, the random id that was written into its database when it was initialised. 1 to 9 ids, all
    /// different: a database that is listed twice would be counted twice.
    /// </param>
    /// <param name="prepareQuorum">How many slots must promise; 1 to the number of slots.</param>
    /// <param name="acceptQuorum">
    /// How many slots must accept; 1 to the number of slots. The sum of both quorums must exceed the number of slots,
    /// so that every prepare quorum and every accept quorum have a slot in common (rule 8).
    /// </param>
    /// <exception cref="ArgumentException">
    /// A number is outside its range, or the quorums do not always intersect.
    /// </exception>
    public Configuration(
        Guid clusterId, long epoch, IEnumerable<Guid> incarnations, int prepareQuorum, int acceptQuorum)
        : this(
            clusterId,
            epoch,
            incarnations.Select(static incarnation => new Member(incarnation)),
            prepareQuorum,
            acceptQuorum)
    {
    }

    /// <summary>The same for members with addresses.</summary>
    /// <inheritdoc cref="Configuration(Guid, long, IEnumerable{Guid}, int, int)"/>
    /// <param name="clusterId">The id of the cluster, which is written into each of its databases.</param>
    /// <param name="epoch">Rises by one with each change of membership; 1 or more.</param>
    /// <param name="members">The store of each slot.</param>
    /// <param name="prepareQuorum">How many slots must promise; 1 to the number of slots.</param>
    /// <param name="acceptQuorum">How many slots must accept; 1 to the number of slots.</param>
    internal Configuration(
        Guid clusterId, long epoch, IEnumerable<Member> members, int prepareQuorum, int acceptQuorum)
        : this(clusterId, epoch, [.. members], floors: default)
    {
        All = SlotSet.First(Members.Length);
        Halves = [new Half(All, prepareQuorum, acceptQuorum)];
        Check();
    }

    /// <summary>Makes a configuration of any form.</summary>
    /// <exception cref="ArgumentException">The configuration is not possible.</exception>
    internal Configuration(
        Guid clusterId, long epoch, ImmutableArray<Member> members, ImmutableArray<Half> halves, Floors floors)
        : this(clusterId, epoch, members, floors)
    {
        All = halves.Aggregate(default(SlotSet), static (all, half) => all.Union(half.Slots));
        Halves = halves;
        Check();
    }

    /// <summary>Makes a configuration with teams. Its own halves are those of home.</summary>
    /// <exception cref="ArgumentException">The configuration is not possible.</exception>
    internal Configuration(Guid clusterId, long epoch, ImmutableArray<Member> members, PartitionMap map, Floors floors)
        : this(clusterId, epoch, members, floors)
    {
        map.Check();
        (Map, All, Halves) = (map, SlotSet.UnionOf(map.Teams.Select(static team => team.Slots)), map.Teams[0].Halves);
        Check();
        Routes = new Routes(this, map);
    }

    /// <summary>Makes a view; see <see cref="Partitions.Routes"/>.</summary>
    internal Configuration(Configuration whole, Holder holder, ImmutableArray<Half> halves)
    {
        (ClusterId, Epoch, Floors) = (whole.ClusterId, whole.Epoch, whole.Floors);
        (Members, Incarnations, Whole, Map, Holder) = (whole.Members, whole.Incarnations, whole, whole.Map, holder);
        (All, Halves) = (halves[0].Slots.Union(halves[^1].Slots), halves);
    }

    private Configuration(Guid clusterId, long epoch, ImmutableArray<Member> members, Floors floors)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(epoch, 1);
        ClusterId = clusterId;
        Epoch = epoch;
        Members = members;
        Incarnations = [.. members.Select(static member => member.Incarnation)];
        Floors = floors;
        Whole = this;
    }

    /// <summary>Makes a configuration whose quorums are both the smallest majority.</summary>
    /// <exception cref="ArgumentException">See the constructor.</exception>
    public static Configuration Majority(Guid clusterId, long epoch, IEnumerable<Guid> incarnations)
    {
        ImmutableArray<Guid> slots = [.. incarnations];
        var majority = (slots.Length / 2) + 1;
        return new Configuration(clusterId, epoch, slots, majority, majority);
    }

    /// <summary>
    /// Begins a change of the slots, or of the sizes of the quorums (rule 18). <see cref="Finish"/> and
    /// <see cref="Abort"/> end it.
    /// </summary>
    /// <param name="added">
    /// The store of a new slot; null for none. The slot gets the lowest free number, and the weight of the removed one.
    /// </param>
    /// <param name="removed">The slot that leaves the cluster; null for none.</param>
    /// <param name="prepareQuorum">How many slots must promise afterwards; null for a majority.</param>
    /// <param name="acceptQuorum">How many slots must accept afterwards; null for a majority.</param>
    /// <returns>The joint configuration of the next epoch.</returns>
    /// <exception cref="InvalidOperationException">Another change is under way.</exception>
    /// <exception cref="ArgumentException">
    /// There is no such slot, the new one is already there, or the number of slots or the quorums are out of range.
    /// </exception>
    internal Configuration BeginChange(
        Member? added = null, int? removed = null, int? prepareQuorum = null, int? acceptQuorum = null)
    {
        CheckStable();
        var team = removed is { } leaving ? Whole.TeamOf(leaving) : Whole.Teams[0];
        var (members, slots) = (Members, team.All);
        if (removed is { } gone)
        {
            CheckHas(gone);
            slots = slots.Except(default(SlotSet).With(gone));
        }

        if (added is { } member)
        {
            member = member with { Since = Epoch + 1 };

            // Not the number of the slot that is leaving: for some time, both are members.
            (members, var free) = Add(members, member);
            slots = slots.With(free);
        }

        var after = team.Halves[0].ChangeTo(slots, prepareQuorum, acceptQuorum);
        return team.Next(members, [team.Halves[0], after], Floors);
    }

    /// <summary>Begins a change of the weights of this team. It is joint like any other (rule W2).</summary>
    /// <inheritdoc cref="Half.Of"/>
    internal Configuration BeginWeighing(IReadOnlyList<int> weights, int? prepare = null, int? accept = null)
    {
        CheckStable();
        return Next(Members, [Halves[0], Half.Of(Halves[0].Slots, weights, prepare, accept)], Floors);
    }

    /// <summary>Ends a change: makes the stable configuration with the slots after it.</summary>
    /// <param name="floors">The greatest floors of the slots that have listed their registers for the change.</param>
    /// <exception cref="InvalidOperationException">The configuration is not joint.</exception>
    internal Configuration Finish(Floors floors) => EndChange(half: 1, Floors.Merge(floors));

    /// <summary>Takes a change back: makes the stable configuration with the slots before it.</summary>
    /// <exception cref="InvalidOperationException">The configuration is not joint.</exception>
    internal Configuration Abort() => EndChange(half: 0, Floors);

    /// <summary>
    /// Gives a slot another address, after its store has moved with all its data. Slots and quorums stay, so this needs
    /// no joint configuration.
    /// </summary>
    /// <param name="slot">The slot that has moved.</param>
    /// <param name="address">See <see cref="Member"/>.</param>
    /// <exception cref="InvalidOperationException">A change is under way.</exception>
    /// <exception cref="ArgumentException">There is no such slot, or the address is too long.</exception>
    internal Configuration Readdress(int slot, string address)
    {
        CheckStable();
        CheckHas(slot);
        var members = Members.SetItem(slot, Members[slot] with { Address = address });
        return Next(members, Halves, Floors);
    }

    /// <summary>
    /// Gives slots the new incarnations of their rejoining stores. Those answer nothing yet, so each quorum is also one
    /// of this epoch, and no joint configuration is needed (rule R3).
    /// </summary>
    /// <exception cref="InvalidOperationException">A change is under way.</exception>
    /// <exception cref="ArgumentException">There is no such slot.</exception>
    internal Configuration Reincarnate(params IEnumerable<(int Slot, Guid Incarnation)> stores)
    {
        CheckStable();
        var members = Members;
        foreach (var (slot, incarnation) in stores)
        {
            CheckHas(slot);
            members = members.SetItem(slot, members[slot] with { Incarnation = incarnation });
        }

        return Next(members, Halves, Floors);
    }

    /// <summary>
    /// Makes new registers begin above a version, for an import from another cluster (rule 19). Slots and quorums stay,
    /// so this needs no joint configuration.
    /// </summary>
    /// <param name="version">The new version floor. A lower one than the present floor has no effect.</param>
    /// <exception cref="InvalidOperationException">A change is under way.</exception>
    internal Configuration RaiseVersionFloor(long version)
    {
        CheckStable();
        return Next(Members, Halves, Floors.Merge(new Floors(default, version)));
    }

    /// <summary>The id of the cluster.</summary>
    public Guid ClusterId { get; }

    /// <summary>Rises by one with each change of membership.</summary>
    public long Epoch { get; }

    /// <summary>
    /// By the number of each slot, the store that holds it. <c>default</c> for a number that no slot has. A slot keeps
    /// its number as long as it is in the cluster.
    /// </summary>
    internal ImmutableArray<Member> Members { get; }

    /// <summary>By the number of each slot, the incarnation of its store; empty for a number without slot.</summary>
    public ImmutableArray<Guid> Incarnations { get; }

    /// <summary>How many slots there are.</summary>
    public int Slots => All.Count;

    /// <summary>All slots.</summary>
    internal SlotSet All { get; }

    /// <summary>
    /// One half if the configuration is stable. Two while it is joint: the slots before the change, and those after it.
    /// In a cluster with several teams, these and all quorums are those of the first team.
    /// </summary>
    internal ImmutableArray<Half> Halves { get; }

    /// <summary>
    /// What slots that have left the cluster had promised for registers that they erased. The slots that adopt the
    /// configuration take the floors over, and its proposers begin above the ballot (rule 18).
    /// </summary>
    internal Floors Floors { get; }

    /// <summary>True while the slots or quorums of the cluster are being changed.</summary>
    public bool IsJoint => Halves.Length > 1 || Routes is { Joint.IsEmpty: false };

    /// <summary>How many slots must promise. While the configuration is joint: after the change.</summary>
    public int PrepareQuorum => Halves[^1].PrepareQuorum;

    /// <summary>How many slots must accept. While the configuration is joint: after the change.</summary>
    public int AcceptQuorum => Halves[^1].AcceptQuorum;

    /// <summary>See <see cref="Half.ReadQuorum"/>.</summary>
    public int ReadQuorum => Halves[^1].ReadQuorum;

    /// <summary>True if a slot of any team has more than one vote, before or after a change.</summary>
    internal bool IsWeighted => this.Teams.Any(static team => team.Halves.Any(static half => half.IsWeighted));

    /// <summary>The teams and their partitions; null for a cluster that has never had a second team.</summary>
    internal PartitionMap? Map { get; }

    /// <summary>Null without a map, and in a view.</summary>
    internal Routes? Routes { get; }

    /// <summary>The configuration of the cluster. It differs from this one only if this is a view.</summary>
    internal Configuration Whole { get; }

    /// <summary>The team of a view; home for the whole configuration.</summary>
    internal Holder Holder { get; }

    /// <summary>Returns the slot that a store holds; null if the store is no member.</summary>
    public int? FindSlot(Guid incarnation) =>
        Incarnations.IndexOf(incarnation) is >= 0 and var slot && All.Contains(slot) ? slot : null;

    /// <summary>Returns true if the promises of these slots are enough for an accept (paper §2.2, step 4).</summary>
    /// <remarks>
    /// During a change, they must be a read quorum of the old half, and so meet every old prepare quorum (rule M2).
    /// Otherwise a low ballot could reach a quorum of the new half, and an older but higher one would replace it.
    /// </remarks>
    internal bool IsPrepareQuorum(SlotSet slots) =>
        Suffices(slots, static half => half.PrepareQuorum)
        && (Halves.Length == 1 || Halves[0].IsReadQuorum(slots));

    /// <summary>Returns true if a value that these slots have accepted is chosen (paper §2.2, step 6).</summary>
    internal bool IsAcceptQuorum(SlotSet slots) => Suffices(slots, static half => half.AcceptQuorum);

    /// <summary>Returns true if a read may answer without writing when these slots agree (rule 13).</summary>
    internal bool IsReadQuorum(SlotSet slots) => Suffices(slots, static half => half.ReadQuorum);

    /// <summary>Returns true if the other configuration is the same in every respect.</summary>
    public bool IsSameAs(Configuration other)
    {
        ArgumentNullException.ThrowIfNull(other);
        return (ClusterId, Epoch, Floors) == (other.ClusterId, other.Epoch, other.Floors)
            && Members.SequenceEqual(other.Members)
            && Halves.SequenceEqual(other.Halves)
            && (Map is null ? other.Map is null : other.Map is not null && Map.IsSameAs(other.Map));
    }

    /// <summary>Gives a store the lowest free number.</summary>
    internal static (ImmutableArray<Member> Members, int Slot) Add(ImmutableArray<Member> members, Member member) =>
        members.IndexOf(default) is >= 0 and var free
            ? (members.SetItem(free, member), free)
            : (members.Add(member), members.Length);

    private Configuration EndChange(int half, Floors floors)
    {
        if (!IsJoint)
        {
            throw new InvalidOperationException(
                $"No change is under way: the configuration of epoch {Epoch} is stable.");
        }

        if (Whole.IsHandingOver)
        {
            return new Configuration(ClusterId, Epoch + 1, Members, Map!.EndHandOver(half == 1, Epoch + 1), floors);
        }

        var team = Whole.Changing;
        var left = team.Halves[half];
        var gone = team.All.Except(left.Slots);
        return team.Next([.. Members.Select((member, slot) => gone.Contains(slot) ? default : member)], [left], floors);
    }

    /// <summary>Returns the configuration of the next epoch, in which this team has other halves.</summary>
    private Configuration Next(ImmutableArray<Member> members, ImmutableArray<Half> halves, Floors floors) =>
        Map is null
            ? new(ClusterId, Epoch + 1, members, halves, floors)
            : new(ClusterId, Epoch + 1, members, Map.With(Map.Find(Holder.Team) with { Halves = halves }), floors);

    internal void CheckStable()
    {
        if (Whole.IsJoint)
        {
            throw new InvalidOperationException(
                $"A change is under way: the configuration of epoch {Epoch} is joint. Finish or abort it first.");
        }
    }

    private void CheckHas(int slot)
    {
        if (!All.Contains(slot))
        {
            throw new ArgumentException($"The cluster has no replica {slot}.", nameof(slot));
        }
    }

    private void Check()
    {
        List<Guid> stores = [.. Incarnations.Where((_, slot) => All.Contains(slot))];
        if (stores.Count != All.Count || stores.Distinct().Count() != stores.Count || stores.Contains(Guid.Empty))
        {
            throw new ArgumentException(
                "Two replicas have the same incarnation, or one replica has none. Give each replica a database of " +
                "its own: an acceptor must not count twice.");
        }

        if (Members.Any(static member => member.Address?.Length > Member.AddressMax))
        {
            throw new ArgumentException($"An address has at most {Member.AddressMax} characters.");
        }

        foreach (var half in Halves)
        {
            half.Check();
        }
    }

    private bool Suffices(SlotSet slots, Func<Half, int> quorumOf)
    {
        foreach (var half in Halves)
        {
            if (!half.IsQuorum(slots, quorumOf(half)))
            {
                return false;
            }
        }

        return true;
    }
}
