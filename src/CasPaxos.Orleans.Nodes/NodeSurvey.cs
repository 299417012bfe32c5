using System.Diagnostics;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Failover;
using CasPaxos.Orleans.Placement;
using CasPaxos.Partitions;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Orleans;

/// <summary>Asks the slots directly, without Orleans, and remembers which silo each store has named.</summary>
internal sealed class NodeSurvey(RegisterHost host, AcceptorMap map, IClusterMembershipService membership)
    : INodeSurvey
{
    private static readonly TimeSpan WaitMin = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly Dictionary<Guid, (string Silo, long AnsweredAt)> _owners = [];
    private readonly HashSet<string> _succeeded = [];

    public async Task<SlotSurvey> TakeAsync(SiloAddress? suspect, CancellationToken cancellationToken)
    {
        if (!host.IsOpen || host.View is not { Nodes.Count: > 0 } view)
        {
            return SlotSurvey.Empty;
        }

        // A late answer still tells the name of its silo, so the calls are not cancelled.
        var calls = view.Configuration.All.ToList()
            .ToDictionary(static slot => slot, slot => AskAsync(view.Slots[slot]!));
        Task all = Task.WhenAll(calls.Values);
        all.Ignore();
        for (var waited = WaitMin; ; waited += WaitMin)
        {
            await all.WaitAsync(WaitMin, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
            var isOver = all.IsCompleted || waited >= WaitMax;
            var survey = Describe(view, calls);
            var others = SlotSet.Of(
                from slot in survey.Slots where slot.Serves && slot.Silo != suspect?.ToParsableString()
                select slot.Slot);
            var own = survey.Slots.FirstOrDefault(slot => slot.Silo == suspect?.ToParsableString());
            var teams = survey.Views.Where(team => own is null || team.All.Contains(own.Slot));
            if (isOver || (suspect is not null && teams.All(team => team.IsReadQuorum(others))))
            {
                return survey;
            }
        }
    }

    public int? FindSlot(SiloAddress silo)
    {
        lock (_gate)
        {
            var store = _owners.FirstOrDefault(owner => owner.Value.Silo == silo.ToParsableString()).Key;
            return store == Guid.Empty ? map.FindSlot(silo) : host.View.Configuration.FindSlot(store);
        }
    }

    public Uri? FindAddress(int slot) =>
        host.IsOpen && host.View is var view && view.Nodes.Contains(slot) ? new Uri(view.Slots[slot]!.Address!) : null;

    public bool HasSuccessor(SiloAddress silo)
    {
        lock (_gate)
        {
            return _succeeded.Contains(silo.ToParsableString());
        }
    }

    private SlotSurvey Describe(SlotView view, Dictionary<int, Task<SlotStatus>> calls)
    {
        // A node that has never answered names no silo, but its silo has a label. A label shows no life, because
        // a successor may be the one that answers.
        var labelled = membership.CurrentSnapshot.Members.Keys.ToLookup(map.FindSlot);
        lock (_gate)
        {
            return new([.. view.Configuration.Views.Union(view.Configuration.Teams)], [.. calls.Keys.Select(Report)]);
        }

        SlotReport Report(int slot)
        {
            var status = calls[slot] is { IsCompletedSuccessfully: true } call ? call.Result : null;
            var (isNode, answers) = (view.Nodes.Contains(slot), status is { Serves: true } or { Store: not null });
            var named = answers ? status!.Store?.Silo : _owners.GetValueOrDefault(view.Slots[slot]!.Incarnation).Silo;
            var silo = isNode ? named ?? labelled[slot].Max()?.ToParsableString() : null;
            return new(slot, isNode, silo, answers && named is not null, status is { Serves: true });
        }
    }

    private async Task<SlotStatus> AskAsync(OpenedSlot slot)
    {
        var askedAt = Stopwatch.GetTimestamp();
        var status = await slot.StatusAsync(host.Closed);

        // A copy of a store has the same incarnation, but does not serve beside the original (rule 5).
        if (status is { Serves: true, Store.Silo: { } silo })
        {
            Remember(slot.Incarnation, silo, askedAt);
        }

        return status;
    }

    private void Remember(Guid store, string silo, long askedAt)
    {
        lock (_gate)
        {
            if (_owners.TryGetValue(store, out var known) && known.Silo != silo)
            {
                if (askedAt <= known.AnsweredAt)
                {
                    return; // The calls have overlapped, so this may be a late answer of the predecessor.
                }

                _succeeded.Add(known.Silo);
                _succeeded.Remove(silo);
                _succeeded.IntersectWith(
                    membership.CurrentSnapshot.Members.Keys.Select(static member => member.ToParsableString()));
            }

            _owners[store] = (silo, Stopwatch.GetTimestamp());
        }
    }
}
