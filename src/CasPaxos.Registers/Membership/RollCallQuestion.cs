using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Rejoining;

namespace CasPaxos.Registers.Membership;

/// <summary>Why a silo does not want a change to begin.</summary>
/// <param name="Silo">Its name and address.</param>
/// <param name="Problem">What it cannot use; null while it is still trying.</param>
/// <param name="KeepsQuorum">True if the silo has a quorum all the same, so that this is only a warning.</param>
internal sealed record Objection(string Silo, string? Problem, bool KeepsQuorum = false);

/// <summary>The value of the register of a <see cref="RollCall"/>. Silos without a problem write nothing.</summary>
/// <param name="Id">Random.</param>
/// <param name="Epoch">The epoch before the change. In any other, the question is out of date.</param>
/// <param name="Address">Where the new member is, which a silo must be able to use; null for none.</param>
/// <param name="Votes">The votes of the members that stay, by their slots.</param>
/// <param name="VotesNeeded">How many of these votes a silo needs for a quorum after the change.</param>
/// <param name="Until">Silos that start later do not try a store that may have been given up.</param>
internal sealed record RollCallQuestion(
    Guid Id, long Epoch, string? Address, IReadOnlyDictionary<int, int> Votes, int VotesNeeded, DateTimeOffset Until)
{
    private const string Name = "roll-call";
    private const int ObjectionsMax = 16;
    private const int ProblemMax = 800;

    /// <summary>Far more than the clocks of a cluster may differ.</summary>
    private static readonly TimeSpan Life = TimeSpan.FromMinutes(10);

    public static RegisterKey Key { get; } = new($"{ConfigurationRecord.Key.Text}/{Name}");

    /// <summary>
    /// The votes of the new member. Null in a question that release 0.7 has stored. Every silo must then use it.
    /// </summary>
    public int? JoiningVotes { get; init; }

    /// <summary>Null unless it asks about a rejoin. To release 0.8, such a question demands nothing.</summary>
    public RejoinQuestion? Rejoin { get; init; }

    /// <summary>Those that hold the change up come first, since the register has no room for all silos.</summary>
    public IReadOnlyList<Objection> Objections { get; init; } = [];

    public static SystemRecord<RollCallQuestion> In(RegisterClient registers) => new(registers, Name);

    /// <param name="planned">The joint configuration of the change.</param>
    /// <param name="now">The time.</param>
    public static RollCallQuestion Of(Configuration planned, DateTimeOffset now)
    {
        var (before, after) = (planned.Changing.Halves[0], planned.Changing.Halves[^1]);
        var joining = after.Slots.Except(before.Slots);
        return new(
            Surroundings.NewGuid(),
            planned.Epoch - 1,
            joining.ToList().Select(slot => planned.Members[slot].Address).FirstOrDefault(),
            after.Slots.Except(joining).ToList().ToDictionary(static slot => slot, after.WeightOf),
            after.ReadQuorum - after.VotesOf(joining),
            now + Life)
        {
            JoiningVotes = after.VotesOf(joining),
        };
    }

    /// <summary>Makes the question before a rejoin.</summary>
    public static RollCallQuestion Of(Configuration current, RejoinQuestion rejoin, DateTimeOffset now) =>
        new(Surroundings.NewGuid(), current.Epoch, null, new Dictionary<int, int>(), 0, now + Life) { Rejoin = rejoin };

    /// <summary>True if both ask about the same change.</summary>
    public bool IsLike(RollCallQuestion other) =>
        (Epoch, Address, VotesNeeded, Votes.Count) == (other.Epoch, other.Address, other.VotesNeeded, other.Votes.Count)
        && Votes.All(other.Votes.Contains) && Rejoin == other.Rejoin;

    /// <summary>True if this is about a rejoin, and a command has asked its question less than a time before.</summary>
    public bool YieldsTo(RollCallQuestion? other, TimeSpan time) =>
        Rejoin is not null && other is { Rejoin: null } && other.Epoch == Epoch && Until - other.Until < time;

    /// <summary>Replaces the objection of a silo, or withdraws it.</summary>
    /// <returns>Null if nothing changes.</returns>
    public RollCallQuestion? With(string silo, Objection? objection)
    {
        if (objection?.Problem is { Length: > ProblemMax } text)
        {
            objection = objection with { Problem = text[..ProblemMax] };
        }

        var others = Objections.Where(one => one.Silo != silo);
        List<Objection> next =
        [
            .. (objection is null ? others : others.Append(objection))
                .OrderBy(static one => one.KeepsQuorum).ThenBy(static one => one.Problem is null)
                .ThenBy(static one => one.Silo, StringComparer.Ordinal).Take(ObjectionsMax),
        ];
        return next.SequenceEqual(Objections) ? null : this with { Objections = next };
    }
}
