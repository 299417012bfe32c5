using CasPaxos.Grpc.Wire;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using Google.Protobuf;

namespace CasPaxos.Grpc.Serving;

/// <summary>
/// The slot of this node. The first request to its acceptor opens the store. It cannot be opened earlier, because the
/// node may start before the cluster is initialised, and the initialisation may come over the network.
/// </summary>
/// <param name="store">The store of this node.</param>
/// <param name="members">
/// The stores of the cluster, with this one as the first. The store asks the others whether it may serve (rule 5).
/// </param>
internal sealed class HostedSlot(ISlotStore store, OpenedMembers members) : IAsyncDisposable
{
    private readonly SemaphoreSlim _opening = new(1);
    private volatile Opened? _opened;

    /// <summary>The store, for the initialisation.</summary>
    public ISlotStore Store => store;

    /// <summary>The slot that this node serves; null until a request has opened it.</summary>
    public OpenedSlot? Slot => _opened?.Slot;

    /// <summary>Returns the acceptor with an incarnation.</summary>
    /// <exception cref="AcceptorUnavailableException">
    /// The store has another incarnation, or is not initialised (rule 5).
    /// </exception>
    /// <remarks>
    /// The identity is read only once. This is safe, because no other process can use the store, and the store itself
    /// detects if its file is replaced.
    /// </remarks>
    public async ValueTask<IAcceptor> FindAcceptorAsync(ByteString incarnation, CancellationToken cancellationToken) =>
        (await OpenAsync(incarnation.ToGuid("The acceptor's incarnation"), cancellationToken)).Slot.Acceptor;

    /// <summary>
    /// Returns the marks of other slots that the slot with an incarnation knows. Works even before the slot serves.
    /// </summary>
    /// <exception cref="AcceptorUnavailableException">As for <see cref="FindAcceptorAsync"/>.</exception>
    public async ValueTask<ISlotWitness> FindWitnessAsync(
        ByteString incarnation, CancellationToken cancellationToken) =>
        (await OpenAsync(incarnation.ToGuid("The acceptor's incarnation"), cancellationToken)).Witness;

    /// <summary>Gives the acceptor a configuration; see <see cref="IAcceptor.ConfigureAsync"/>.</summary>
    public async Task<Configuration?> ConfigureAsync(
        ByteString incarnation, Configuration configuration, CancellationToken cancellationToken)
    {
        var acceptor = await FindAcceptorAsync(incarnation, cancellationToken);
        var before = await acceptor.ConfigureAsync(configuration, cancellationToken);
        if (before is null || before.Epoch <= configuration.Epoch)
        {
            // The members confirm the data of this store. A caller that was faster may not have opened them yet.
            members.Open(configuration);
        }

        return before;
    }

    /// <summary>Returns the state of the store. Writes to it as a test.</summary>
    public async Task<SlotStatus> StatusAsync(CancellationToken cancellationToken)
    {
        try
        {
            var opened = await OpenAsync(asked: null, cancellationToken);
            return await opened.Slot.StatusAsync(cancellationToken);
        }
        catch (AcceptorUnavailableException failure)
        {
            return new SlotStatus(failure.Message);
        }
    }

    /// <summary>Closes the store, if it was opened, and the connections to the others.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_opened?.Slot.Acceptor is IAsyncDisposable acceptor)
        {
            await acceptor.DisposeAsync();
        }

        members.Dispose();
    }

    private async ValueTask<Opened> OpenAsync(Guid? asked, CancellationToken cancellationToken)
    {
        if (_opened is { } opened && (asked is null || asked == opened.Slot.Incarnation))
        {
            return opened;
        }

        await _opening.WaitAsync(cancellationToken);
        try
        {
            var facts = await store.ProbeAsync(cancellationToken);

            // Check only the identity, and ignore other problems of the store. A slot that may not serve yet must still
            // exchange marks with the other slots.
            var identity = facts.Identity ?? throw Refuse(
                facts.Problem ?? StoredIdentity.FindProblem(null, Guid.Empty, asked ?? Guid.Empty)!);
            var meant = asked ?? identity.Incarnation;
            if (StoredIdentity.FindProblem(identity, identity.ClusterId, meant) is { } problem)
            {
                throw Refuse(problem);
            }

            members.Know(facts);
            return _opened ??= Open(identity);
        }
        finally
        {
            _opening.Release();
        }
    }

    private Opened Open(StoredIdentity identity)
    {
        var slots = identity.Configuration is { } known ? members.Open(known) : [];

        // A store that is to join the cluster, or that has left it, is in no configuration that it knows. It still
        // needs an acceptor, which tells its epoch and adopts configurations.
        var own = identity.Configuration?.FindSlot(identity.Incarnation) is { } slot
            ? slots[slot]!
            : store.Open(
                Configuration.Majority(identity.ClusterId, 1, [identity.Incarnation]), slot: 0, members.Servers);
        return new Opened(own, members.Servers.Witnesses[identity.Incarnation]);
    }

    private static AcceptorUnavailableException Refuse(string problem) =>
        new($"refuses to serve: {problem}", mayHaveTakenEffect: false);

    private sealed record Opened(OpenedSlot Slot, ISlotWitness Witness);
}
