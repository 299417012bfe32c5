using CasPaxos.Acceptors;
using CasPaxos.Healing;

namespace CasPaxos.Simulation.Healing;

/// <summary>A machine with its disk.</summary>
internal sealed class SimulatedNode(string address, string zone)
{
    public string Address => address;

    public string Zone => zone;

    public required string Machine { get; init; }

    public bool CanBeSpare { get; init; } = true;

    public long FreeBytes { get; init; } = 100;

    /// <summary>The node is down before this time.</summary>
    public TimeSpan DownUntil { get; set; }

    /// <summary>Before this time, the planner believes that the node is down. It is not.</summary>
    public TimeSpan SuspectedUntil { get; set; }

    /// <summary>Null for an empty disk.</summary>
    public SimulatedStore? Store { get; set; }

    /// <summary>When files were last set aside; null if there are none.</summary>
    public TimeSpan? SetAsideAt { get; set; }

    public FormerStores Former { get; } = new(HealingJudge.KeepFor);
}

/// <summary>The store of a node.</summary>
internal sealed class SimulatedStore(Guid incarnation)
{
    private readonly Dictionary<RegisterKey, AcceptorRow?> _rows = [];

    public Guid Incarnation => incarnation;

    /// <summary>The newest configuration that it knows; null while it is still to join.</summary>
    public Configuration? Adopted { get; set; }

    public IReadOnlyList<RegisterKey> Keys => [.. _rows.Keys.Order()];

    public bool Holds(RegisterKey key) => _rows.GetValueOrDefault(key) is { Accepted.IsZero: false };

    public AcceptorReply Ask(RegisterKey key, AcceptorRequest request)
    {
        var decision = Acceptor.Decide(new(request.Epoch, Ballot.Zero, _rows.GetValueOrDefault(key)), request);
        if (decision.Persist is { } state)
        {
            _rows[key] = state.Row;
        }

        return decision.Reply;
    }
}
