using System.Collections.Immutable;
using CasPaxos.Acceptors;
using CasPaxos.Partitions;
using CasPaxos.Proposers;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Proposers;

/// <summary>
/// A stripe of the registers: its queue at each acceptor, and the admission for its attempts. The acceptors change with
/// the configuration. Safe for concurrent use.
/// </summary>
internal sealed class Stripe
{
    private readonly RegisterClientOptions _options;
    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private volatile Members _members;
    private volatile ImmutableDictionary<Holder, Admission> _others = ImmutableDictionary<Holder, Admission>.Empty;
    private long _avoidedUntil;

    public Stripe(
        Configuration configuration,
        IReadOnlyList<IAcceptor?> acceptors,
        RegisterClientOptions options,
        TimeProvider time)
    {
        (_options, _time) = (options, time);
        _members = new Members(configuration, Queue(configuration, acceptors, before: null));
        Admission = new Admission(configuration.Teams[0], Health(), options, time);
    }

    /// <summary>The admission for the registers of home, which are all unless the cluster has grown.</summary>
    public Admission Admission { get; }

    /// <summary>The queues of the newest configuration, in the order of the slots.</summary>
    public IEnumerable<AcceptorQueue> Queues => _members.Queues.OfType<AcceptorQueue>();

    /// <inheritdoc cref="Proposer.HasNearSlot"/>
    public bool HasNearSlot(Configuration view)
    {
        var queues = _members.Queues;
        foreach (var slot in view.All)
        {
            if (slot < queues.Length && queues[slot]?.Acceptor is INearAcceptor { IsNear: true })
            {
                return _time.GetTimestamp() >= Volatile.Read(ref _avoidedUntil);
            }
        }

        return false;
    }

    /// <inheritdoc cref="Proposer.Distance"/>
    public TimeSpan DistanceOf(Configuration view)
    {
        // Within a region, the usual pauses are long enough, and busy registers need not pay for the search.
        if (!_members.Queues.Any(static queue => queue?.Health.Trip.TotalMilliseconds > 50))
        {
            return TimeSpan.Zero;
        }

        var near = default(SlotSet);
        foreach (var queue in Queues.Where(static one => one.Health.IsWell).OrderBy(static one => one.Health.Trip))
        {
            near = near.With(queue.Slot);
            if (view.IsReadQuorum(near.Intersect(view.All)))
            {
                return queue.Health.Trip;
            }
        }

        return TimeSpan.Zero;
    }

    /// <summary>
    /// Returns the admission for the registers of a view. So a silent team takes no room from others.
    /// </summary>
    public Admission AdmissionOf(Configuration view)
    {
        if (view.Holder == default)
        {
            return Admission;
        }

        return _others.GetValueOrDefault(view.Holder) ?? AddAdmission(view);
    }

    /// <summary>For a second, all slots send their values. So a slow near slot delays few operations (T-O7).</summary>
    public void AvoidNearSlot() => Volatile.Write(ref _avoidedUntil, _time.GetTimestamp() + _time.TimestampFrequency);

    /// <summary>Returns the queue of a slot; null if its acceptor has left the cluster since.</summary>
    public AcceptorQueue? Find(Configuration configuration, int slot)
    {
        var now = _members;
        return ReferenceEquals(now.Configuration, configuration)
            || now.Configuration.Incarnations.ElementAtOrDefault(slot) == configuration.Incarnations[slot]
            ? now.Queues[slot]
            : null;
    }

    /// <summary>Sends a request to its slot. The target gets exactly one reply.</summary>
    public void Send(RegisterKey key, Effect.Send send, IReplyTarget target)
    {
        if (Find(send.Configuration, send.Slot) is { } queue)
        {
            queue.Enqueue(key, send.Request, send.Attempt, target);
        }
        else
        {
            target.Receive(send.Slot, send.Attempt, new AcceptorReply.Failed(
                MayHaveTakenEffect: false, $"the acceptor of replica {send.Slot} has left the cluster"));
        }
    }

    /// <summary>Uses a newer configuration. Members that stay keep their queues.</summary>
    /// <param name="configuration">The configuration.</param>
    /// <param name="acceptors">Its acceptors by slot; null for a number that no slot has.</param>
    public void Use(Configuration configuration, IReadOnlyList<IAcceptor?> acceptors)
    {
        var before = _members;
        _members = new Members(configuration, Queue(configuration, acceptors, before));
        lock (_gate)
        {
            var (views, health) = (configuration.Views.ToDictionary(static view => view.Holder), Health());
            foreach (var holder in _others.Keys.Except(views.Keys))
            {
                // Those who still wait there must not wait for a taker that has failed.
                var giver = configuration.Teams.FirstOrDefault(team => team.Holder.Team == holder.Team);
                _others[holder].Use(giver ?? configuration.Teams[0], health);
                _others = _others.Remove(holder);
            }

            Admission.Use(configuration.Teams[0], health);
            foreach (var (holder, admission) in _others)
            {
                admission.Use(views[holder], health);
            }
        }

        foreach (var left in before.Queues.Except(_members.Queues))
        {
            left?.Close();
        }
    }

    private Admission AddAdmission(Configuration view)
    {
        lock (_gate)
        {
            // The caller's view may be of an earlier epoch, and its slots may have left.
            if (_members.Configuration.Views.FirstOrDefault(one => one.Holder == view.Holder) is not { } present)
            {
                return Admission;
            }

            if (!_others.ContainsKey(view.Holder))
            {
                _others = _others.Add(view.Holder, new Admission(present, Health(), _options, _time));
            }

            return _others[view.Holder];
        }
    }

    private SlotAvailability?[] Health() => [.. _members.Queues.Select(queue => queue?.Health)];

    private ImmutableArray<AcceptorQueue?> Queue(
        Configuration configuration, IReadOnlyList<IAcceptor?> acceptors, Members? before) =>
    [
        .. acceptors.Select((acceptor, slot) => acceptor is null ? null
            : before?.Configuration.Members.ElementAtOrDefault(slot) == configuration.Members[slot]
                ? before.Queues[slot]
                : new AcceptorQueue(slot, acceptor, _options, _time)),
    ];

    /// <summary>The queues of a configuration by slot.</summary>
    private sealed record Members(Configuration Configuration, ImmutableArray<AcceptorQueue?> Queues);
}
