using CasPaxos.Registers.Acceptors;
using CasPaxos.Weighing;

namespace CasPaxos.Registers.Membership;

/// <summary>How a change of the members uses the cluster.</summary>
internal sealed record MembershipOptions
{
    /// <summary>The rate of rewrites in a change that names none. Copies then take what the users leave.</summary>
    public const int RegistersPerSecondDefault = 2000;

    /// <summary>Most registers that are rewritten at the same time. Default 256; 1 or more.</summary>
    public int Parallel { get; init; } = 256;

    /// <summary>Most registers in a step, after which the progress is recorded. Default 1,000; 1 to 10,000.</summary>
    public int PageSize { get; init; } = 1000;

    /// <summary>How often a register is tried before the change waits. Default 50; 1 or more.</summary>
    public int TriesMax { get; init; } = 50;

    /// <summary>How long a step waits for an answer of a node that it can do without. Default 5 s.</summary>
    public TimeSpan NodePatience { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Set only if an operator accepts that changes may be lost (rule M15). It is called with each register whose value
    /// stays hidden by damage, before the newest intact value becomes the current one. Default null: the
    /// change stops at such a register.
    /// </summary>
    public Action<RegisterKey>? AcceptLoss { get; init; }

    /// <summary>
    /// Asks the silos whether they can reach the address of a new member, and returns a problem or null. If this is
    /// null, they are not asked.
    /// </summary>
    public Func<string, CancellationToken, Task<string?>>? AskSilosAsync { get; init; }

    /// <summary>
    /// Asks the silos through a register whether they can use the members after a change. If this is null, they are not
    /// asked in this way.
    /// </summary>
    public RollCall? RollCall { get; init; }

    /// <summary>Returns the store of a node, to ask for its zone; null if it cannot be reached.</summary>
    public Func<string, NewMember?>? FindNode { get; init; }

    /// <summary>Gets the losses that a team with weights will survive, before the change is checked.</summary>
    public Action<Losses>? ShowLosses { get; init; }

    /// <summary>
    /// Returns the store of a slot and an incarnation, for a client that asks its slots through grains. If this is
    /// null, the client's own acceptors are the stores.
    /// </summary>
    public Func<int, Guid, IAcceptor?>? FindStore { get; init; }

    /// <summary>Returns the store of a slot; null if this process cannot ask it directly.</summary>
    public IAcceptor? StoreOf(RegisterClient registers, Configuration configuration, int slot) => FindStore is { } find
        ? find(slot, configuration.Incarnations[slot])
        : registers.Configurations.Stripes[0].Find(configuration, slot)?.Acceptor;
}
