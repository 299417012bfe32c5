using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Tests;

/// <summary>A store in memory that holds only its identity.</summary>
internal sealed class FakeStore(int slot, Guid? incarnation = null) : ISlotStore, IDisposable
{
    public int Slot => slot;

    public string Address { get; set; } = $"address {slot}";

    public Guid? Incarnation { get; set; } = incarnation;

    public StoredIdentity? Identity { get; set; }

    public string? Problem { get; set; }

    public bool ProblemMayPass { get; set; } = true;

    public string? Server { get; set; }

    public SlotServers? Servers { get; private set; }

    /// <summary>How often it was disposed.</summary>
    public int Closed { get; private set; }

    /// <summary>Called before each step.</summary>
    public Action<string> Before { get; set; } = _ => { };

    public Task<SlotFacts> ProbeAsync(CancellationToken cancellationToken) =>
        Task.FromResult(new SlotFacts(slot, $"Place {slot}")
        {
            Incarnation = Incarnation,
            Problem = Problem,
            ProblemMayPass = ProblemMayPass,
            Server = Server,
            Identity = Problem is null ? Identity : null,
            HowToClear = "clear me",
        });

    public Task CreateAsync(StoredIdentity identity, CancellationToken cancellationToken)
    {
        Before("create");
        Assert.Null(Identity);
        Identity = identity;
        return Task.CompletedTask;
    }

    public Task CompleteAsync(Configuration configuration, CancellationToken cancellationToken)
    {
        Before("complete");
        Assert.True(Identity!.AgreesWith(configuration));
        Identity = Identity with { Complete = true };
        return Task.CompletedTask;
    }

    public OpenedSlot Open(Configuration configuration, int number, SlotServers servers)
    {
        Servers = servers;
        return new OpenedSlot(
            new MemoryAcceptor(),
            configuration.Incarnations[number],
            CanList: true,
            _ => Task.FromResult(new SlotStatus(null, null, null, null, null)));
    }

    public void Dispose() => Closed++;
}
