using System.Collections.Immutable;
using CasPaxos.Partitions;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers;

/// <summary>The teams that one scan needs. It asks no others, so that a sick team stops only its own keys.</summary>
internal sealed class ScanScope
{
    private readonly Configuration _configuration;
    private readonly ListQuery _query;
    private readonly ImmutableArray<Configuration> _views;

    public ScanScope(Configuration configuration, ListQuery query)
    {
        (_configuration, _query) = (configuration, query);
        _views = configuration.ForPrefix(query.Prefix).RemoveAll(
            view =>
                view.Holder.Team != (query.Team ?? view.Holder.Team) || !view.IsReadQuorum(query.Among ?? view.All));
        Slots = SlotSet.UnionOf(_views.Select(static view => view.All));
    }

    public SlotSet Slots { get; }

    /// <summary>The request for each slot. The teams have about equal shares of any range of keys.</summary>
    public ScanRequest Request => new(
        _configuration.Epoch,
        _query.Prefix,
        _query.After,
        Math.Max(1, _query.Limit / Math.Max(1, _views.DistinctBy(static view => view.Holder.Taker).Count())))
    {
        Through = _query.Through,
        WithValues = _query.WithValues,
        MayBeSparse = _query.MayBeSparse,
    };

    public bool AreEnough(SlotSet answered) => _views.All(view => view.IsReadQuorum(answered));

    /// <summary>Combines the pages, without leftovers (rule P8).</summary>
    public FoundPage Combine(SlotSet answered, Dictionary<int, ScanPage> pages) => _configuration.Map is null
        ? new(_configuration, answered, pages)
        : new(_configuration, answered, pages, Counts, _query.Limit) { Asked = Slots };

    public string DescribeLack(SlotSet answered) => _configuration is { Map: null, Halves: [.., var half] }
        ? $"Only {(half.IsWeighted ? half.VotesOf(answered) : answered.Count)} of the {half.ReadQuorum} needed " +
            $"{(half.IsWeighted ? "votes" : "acceptors")} answered. "
        : $"Too few acceptors of {_views.First(view => !view.IsReadQuorum(answered)).DescribeTeam()} answered. ";

    private bool Counts(FoundRow found) => _configuration.For(found.Row.Key) is var view
        && view.All.Contains(found.Slot)
        && _views.Contains(view);
}
