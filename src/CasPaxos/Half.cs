namespace CasPaxos;

/// <summary>
/// Slots that decide by quorums of certain sizes. A stable configuration has one half. While the members of a cluster
/// are being changed, the configuration is joint: it has the slots before the change as one half, and those after it as
/// the other half. Then every decision needs a quorum in each half (rule 18).
/// </summary>
/// <remarks>Sizes count votes. A slot has one vote, unless it was given a greater weight (rule W1).</remarks>
/// <param name="Slots">The slots of the half.</param>
/// <param name="PrepareQuorum">How many of them must promise.</param>
/// <param name="AcceptQuorum">How many of them must accept.</param>
internal sealed record Half(SlotSet Slots, int PrepareQuorum, int AcceptQuorum)
{
    internal const int WeightMax = 9;

    private const int BitsPerWeight = 4;
    private const int WeightMask = (1 << BitsPerWeight) - 1;

    /// <summary>The votes of all slots.</summary>
    public int Votes => VotesOf(Slots);

    /// <summary>
    /// How many of them must report the same accepted ballot before a read may answer without writing (rule 13). So
    /// many slots are an accept quorum, so the value is chosen, and a prepare quorum, so no newer value is.
    /// </summary>
    public int ReadQuorum => Math.Max(PrepareQuorum, AcceptQuorum);

    /// <summary>
    /// How many of them must list their registers before the list is complete. So many slots have one in common with
    /// every prepare quorum and with every accept quorum.
    /// </summary>
    public int ScanQuorum => Votes - Math.Min(PrepareQuorum, AcceptQuorum) + 1;

    /// <summary>True if a slot has more than one vote.</summary>
    internal bool IsWeighted => ExtraVotes != 0;

    /// <summary>The weights in the order of the slots.</summary>
    internal int[] Weights => [.. Slots.ToList().Select(WeightOf)];

    /// <summary>What the sizes count, for people.</summary>
    internal string Unit => IsWeighted ? "votes" : "replicas";

    /// <summary>
    /// Each slot's weight less one, with the lowest slot in the lowest bits. As a number, it keeps halves comparable.
    /// </summary>
    private long ExtraVotes { get; init; }

    /// <summary>Returns the votes of a slot; 0 if it is not in this half.</summary>
    public int WeightOf(int slot) => Slots.Contains(slot) ? VotesOf(default(SlotSet).With(slot)) : 0;

    /// <summary>Makes a half.</summary>
    /// <param name="slots">The slots.</param>
    /// <param name="weights">One for each slot, in their order; null for one vote each.</param>
    /// <param name="prepare">Null for the smallest majority of the votes.</param>
    /// <param name="accept">The same.</param>
    /// <exception cref="ArgumentException">A weight is out of range, or their number is wrong.</exception>
    internal static Half Of(SlotSet slots, IReadOnlyList<int>? weights, int? prepare = null, int? accept = null)
    {
        if (weights is not null && weights.Count != slots.Count)
        {
            throw new ArgumentException(
                $"There are {weights.Count} weights for {slots.Count} replicas. Give one weight to each of the " +
                $"replicas {string.Join(", ", slots.ToList())}, in this order.");
        }

        var extra = 0L;
        foreach (var weight in weights?.Reverse() ?? [])
        {
            extra = weight is >= 1 and <= WeightMax
                ? (extra << BitsPerWeight) + weight - 1
                : throw new ArgumentException($"A weight is {weight}, but must be 1 to {WeightMax}.");
        }

        var majority = ((weights?.Sum() ?? slots.Count) / 2) + 1;
        return new Half(slots, prepare ?? majority, accept ?? majority) { ExtraVotes = extra };
    }

    /// <summary>Returns the half after a slot has joined, has left, or has replaced another one (rule W2).</summary>
    /// <remarks>
    /// A replacement keeps the weight, and any other new slot has one vote. With weights, it also keeps the sizes,
    /// because a majority could have a risk that nobody has accepted.
    /// </remarks>
    internal Half ChangeTo(SlotSet slots, int? prepare, int? accept)
    {
        var replaced = slots.Count == Slots.Count ? VotesOf(Slots.Except(slots)) : 0;
        var weights = slots.ToList().ConvertAll(slot => Slots.Contains(slot) ? WeightOf(slot) : Math.Max(1, replaced));
        return IsWeighted && replaced > 0
            ? Of(slots, weights, prepare ?? PrepareQuorum, accept ?? AcceptQuorum)
            : Of(slots, weights, prepare, accept);
    }

    /// <summary>Counts the votes of those of these slots that are in this half. Nothing else counts slots.</summary>
    internal int VotesOf(SlotSet slots)
    {
        var (votes, extra) = (slots.Intersect(Slots).Count, ExtraVotes);
        if (extra != 0)
        {
            foreach (var slot in Slots)
            {
                votes += slots.Contains(slot) ? (int)(extra & WeightMask) : 0;
                extra >>= BitsPerWeight;
            }
        }

        return votes;
    }

    /// <summary>Returns true if these slots are a quorum of a size.</summary>
    internal bool IsQuorum(SlotSet slots, int size) => VotesOf(slots) >= size;

    /// <summary>Returns true if these slots are a quorum for every kind of operation.</summary>
    internal bool IsReadQuorum(SlotSet slots) => IsQuorum(slots, ReadQuorum);

    /// <summary>Returns true if these slots have one in common with every quorum of a size.</summary>
    internal bool MeetsEvery(SlotSet slots, int size) => !IsQuorum(Slots.Except(slots), size);

    /// <summary>Returns true if these slots have one in common with every quorum of each kind.</summary>
    internal bool IsScanQuorum(SlotSet slots) => IsQuorum(slots, ScanQuorum);

    /// <summary>Returns how many of these slots may fail, whichever they are; below 0 if they are no quorum.</summary>
    internal int MarginOf(SlotSet serving)
    {
        var spare = VotesOf(serving) - ReadQuorum;
        var heaviestFirst = serving.Intersect(Slots).ToList().Select(WeightOf).OrderDescending().ToList();
        return spare < 0
            ? spare
            : heaviestFirst.Where((_, last) => heaviestFirst.Take(last + 1).Sum() <= spare).Count();
    }

    /// <summary>Names a size for people, such as "2 of the 3 slots".</summary>
    internal string Describe(int size) => $"{size} of the {Votes} {Unit}";

    /// <summary>Checks the sizes.</summary>
    /// <exception cref="ArgumentException">
    /// A number is outside its range, or the quorums do not always intersect.
    /// </exception>
    internal void Check()
    {
        var slots = Slots.Count;
        if (slots is 0 or > Configuration.SlotsMax)
        {
            throw new ArgumentException($"A configuration has 1 to {Configuration.SlotsMax} replicas, not {slots}.");
        }

        var votes = Votes;
        if (PrepareQuorum < 1 || PrepareQuorum > votes || AcceptQuorum < 1 || AcceptQuorum > votes)
        {
            throw new ArgumentException(
                $"The prepare quorum is {PrepareQuorum} and the accept quorum is {AcceptQuorum}. With {votes} " +
                $"{Unit}, each must be 1 to {votes}.");
        }

        if (PrepareQuorum + AcceptQuorum <= votes)
        {
            throw new ArgumentException(
                $"A prepare quorum of {PrepareQuorum} and an accept quorum of {AcceptQuorum} of {votes} {Unit} do " +
                $"not always intersect. Their sum must exceed the number of {Unit}.");
        }
    }
}
