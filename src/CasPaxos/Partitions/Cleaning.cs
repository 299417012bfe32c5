using CasPaxos.Acceptors;
using CasPaxos.Copies;
using CasPaxos.Records;

namespace CasPaxos.Partitions;

/// <summary>
/// Drops the leftovers of a configuration, and knows which teams have none any more (rules P6 and P7). Each slot lists
/// its rows in this epoch, page after page. Not safe for concurrent use.
/// </summary>
/// <param name="configuration">A stable configuration with a map.</param>
internal sealed class Cleaning(Configuration configuration)
{
    private readonly Dictionary<int, HashSet<RegisterKey>> _undropped = [];
    private SlotSet _listed;

    public Configuration Configuration => configuration;

    /// <summary>The slots to ask. A team that is leaving is not worth it, because its files are set aside.</summary>
    public SlotSet Slots => SlotSet.UnionOf(Unclean.Select(static team => team.Slots));

    /// <summary>The request for each key that <see cref="Add"/> returns.</summary>
    public AcceptorRequest Drop { get; } = new AcceptorRequest.Erase(configuration.Epoch, Ballot.Zero, Version: 0);

    /// <summary>The teams of which every member has listed all its rows, and has dropped its leftovers.</summary>
    public IReadOnlyList<int> Clean =>
    [
        .. Unclean.Where(team => team.Slots.ToList().TrueForAll(IsClean)).Select(static team => team.Number),
    ];

    private IEnumerable<Team> Unclean =>
        configuration.Map!.Teams.Where(static team => team is { HasLeftovers: true, IsLeaving: false });

    /// <summary>Adds the next page of a slot.</summary>
    /// <returns>The keys that the slot must drop.</returns>
    public List<RegisterKey> Add(int slot, IEnumerable<CopiedRow> rows, bool isLast)
    {
        // The key of a damaged row may be wrong. It stays, and never votes (rule 21).
        var leftovers = rows.Where(row => configuration.IsLeftover(row.Key, slot)
                && new ValueChecksum(row.Key).IsHeadIntact(row.Value.Span, row.Accepted))
            .Select(static row => row.Key).ToList();
        _undropped.TryAdd(slot, []);
        _undropped[slot].UnionWith(leftovers);
        _listed = isLast ? _listed.With(slot) : _listed;
        return leftovers;
    }

    public void OnReply(int slot, RegisterKey key, AcceptorReply reply)
    {
        if (reply is AcceptorReply.Erased)
        {
            _undropped[slot].Remove(key);
        }
    }

    /// <summary>Returns the configuration that records the result.</summary>
    /// <param name="current">The value of the configuration register, for the compare-and-swap.</param>
    /// <exception cref="InvalidOperationException">It has another epoch, in which new leftovers may exist.</exception>
    public Configuration Finish(Configuration current) => current.Epoch == configuration.Epoch
        ? current.MarkClean(Clean)
        : throw new InvalidOperationException("The cluster has changed while its leftovers were dropped.");

    private bool IsClean(int slot) => _listed.Contains(slot) && _undropped[slot].Count == 0;
}
