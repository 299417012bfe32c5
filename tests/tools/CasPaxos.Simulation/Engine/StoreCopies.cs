using CasPaxos.Acceptors;
using CasPaxos.Copies;

namespace CasPaxos.Simulation;

/// <summary>What one store keeps for catching up: its journal, its positions, and its guard of installs.</summary>
internal sealed class StoreCopies(World world)
{
    private readonly Ballot[] _erased = new Ballot[world.Keys.Length]; // Only the invariant sees it.

    public List<(int Register, Ballot Accepted)> Journal { get; } = [];

    /// <summary>By the incarnation of a peer: how much of its journal this store has passed, and when.</summary>
    public Dictionary<Guid, (int Position, long Epoch, long Began)> Passes { get; } = [];

    public Installs Installs { get; private set; } = Open(world);

    public void Crash() => Installs = Open(world);

    /// <summary>Called when the change of a row is durable.</summary>
    public void Changed(int register, AcceptorRow? before, AcceptorRow? after)
    {
        Journal.Add((register, after?.Accepted ?? Ballot.Zero));
        _erased[register] = Ballot.Max(_erased[register], after is null ? before!.Accepted : Ballot.Zero);
    }

    /// <summary>A leftover may never have been chosen, so a lower ballot may come back with its partition.</summary>
    public void Dropped(int register) => _erased[register] = Ballot.Zero;

    /// <summary>Checks an install against what the store has really promised, accepted and erased (rule 44).</summary>
    public void Check(int register, AcceptorState before, AcceptorRow row)
    {
        var wrong = !world.Invariants.MayBeInstalled(register, row.Accepted) ? "which is not chosen"
            : row.Accepted < _erased[register] ? $"and has erased {_erased[register]}"
            : row.Accepted <= before.Accepted ? $"over {before.Accepted}"
            : row.Promised < before.Promised ? $"and forgets its promise {before.Promised}"
            : null;
        if (wrong is not null)
        {
            world.Invariants.Violate(register, "installs are safe", $"A store installs {row.Accepted}, {wrong}.");
        }
    }

    private static Installs Open(World world) => new(world.Random.NextGuid(), world.Random.Pick<int>([1, 64]));
}
