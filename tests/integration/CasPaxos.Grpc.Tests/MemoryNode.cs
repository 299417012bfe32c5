using System.Collections.Concurrent;
using CasPaxos.Acceptors;
using CasPaxos.Grpc.Serving;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Grpc.Tests;

/// <summary>The slot of a node, in memory: identity, registers, and the marks of other slots.</summary>
internal sealed class MemoryNode : ISlotWitness, IAcceptor
{
    private readonly Lock _gate = new();
    private MemoryAcceptor _registers = new();
    private readonly ConcurrentDictionary<Guid, IReadOnlyList<OpeningMark>> _heard = new();
    private StoredIdentity? _identity;

    /// <summary>Called before each batch; may be null.</summary>
    public Func<IReadOnlyList<AcceptorCall>, Task>? Asked { get; set; }

    /// <summary>The name of the server that the node reports.</summary>
    public string Server { get; set; } = Guid.NewGuid().ToString("N");

    public int Count => _registers.Count;

    public HostedSlot ToHosted()
    {
        var store = new Store(this);
        var found = new FoundStores([store], (_, _, _) => null);
        return new HostedSlot(store, new OpenedMembers(found, new SlotServers(sharingAllowed: true)));
    }

    public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
    {
        if (Asked is { } asked)
        {
            await asked(batch);
        }

        return await _registers.AskAsync(batch, cancellationToken);
    }

    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
        _registers.ScanAsync(request, cancellationToken);

    public async Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken)
    {
        var before = await _registers.ConfigureAsync(configuration, cancellationToken);
        lock (_gate)
        {
            var newest = before?.Epoch > configuration.Epoch ? before : configuration;
            _identity = _identity! with { Configuration = newest };
        }

        return before;
    }

    public Task<IReadOnlyList<OpeningMark>> HearAsync(
        Guid other, OpeningMark? mark, CancellationToken cancellationToken)
    {
        var before = _heard.GetValueOrDefault(other, []);
        if (mark is { } told)
        {
            _heard[other] = Openings.Hear(before, told);
        }

        return Task.FromResult(before);
    }

    /// <summary>The store, opened as one slot of a cluster.</summary>
    private sealed class Store(MemoryNode node) : ISlotStore
    {
        public string Address => node.Server;

        public Guid? Incarnation => null;

        public Task<SlotFacts> ProbeAsync(CancellationToken cancellationToken) => Task.FromResult(
            new SlotFacts(0, "memory")
            {
                Server = node.Server,
                Store = node.Server,
                HowToClear = "start the node again",
                Identity = node._identity,
            });

        public Task CreateAsync(StoredIdentity identity, CancellationToken cancellationToken)
        {
            lock (node._gate)
            {
                node._identity = node._identity is null
                    ? identity
                    : throw new ClusterException("memory holds an acceptor already.");
                node._registers = new MemoryAcceptor(identity.Incarnation, identity.Configuration);
            }

            return Task.CompletedTask;
        }

        public Task CompleteAsync(Configuration configuration, CancellationToken cancellationToken)
        {
            lock (node._gate)
            {
                node._identity = node._identity is { } found && found.AgreesWith(configuration)
                    ? found with { Complete = true }
                    : throw new ClusterException("memory holds something else now.");
            }

            return Task.CompletedTask;
        }

        public OpenedSlot Open(Configuration configuration, int slot, SlotServers servers)
        {
            servers.Add(configuration.Incarnations[slot], node);
            return new OpenedSlot(
                node,
                configuration.Incarnations[slot],
                CanList: true,
                _ => Task.FromResult(
                    new SlotStatus(null, node._identity?.Configuration?.Epoch, Ballot.Zero, 0, node.Count)));
        }
    }
}
