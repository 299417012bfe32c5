using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Membership;

/// <summary>An empty store that is to join a cluster, or a store that has moved.</summary>
/// <param name="store">The store.</param>
/// <param name="servers">The servers of the other slots.</param>
internal sealed class NewMember(ISlotStore store, SlotServers servers) : IDisposable
{
    private bool _isPrepared;
    private Guid? _spent;
    private bool _isRefill;
    private string _name = "The new member";

    public ISlotStore Store => store;

    /// <summary>See <see cref="Member.Address"/>. This process may reach the store by another one.</summary>
    public string Address { get; init; } = store.Address;

    /// <summary>What the check of the store has found; null before it.</summary>
    public SlotFacts? Facts { get; private set; }

    /// <summary>True if the check has found an acceptor that a refill sets aside.</summary>
    public bool IsSpent => _spent is not null;

    /// <summary>True if that acceptor was set aside.</summary>
    public bool HasSetAside => IsSpent && _isPrepared;

    /// <inheritdoc cref="ISlotStore.ProbeAsync"/>
    public Task<SlotFacts> ProbeAsync(CancellationToken cancellationToken) => store.ProbeAsync(cancellationToken);

    /// <summary>Says why this process cannot use the store; null if it can.</summary>
    public async Task<string?> FindProblemAsync(CancellationToken cancellationToken) =>
        (await store.ProbeAsync(cancellationToken)).Named("The new member").Problem;

    /// <summary>Checks whether the store can join in the place of a slot, and writes nothing.</summary>
    /// <param name="current">What the configuration register holds. No change is under way.</param>
    /// <param name="removed">The slot that leaves; null for none.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <inheritdoc cref="CheckAsync(Guid, CancellationToken)" path="/*[self::returns or self::exception]"/>
    public async Task<Member> CheckAsync(Configuration current, int? removed, CancellationToken cancellationToken)
    {
        var found = await store.ProbeAsync(cancellationToken);
        if (_isRefill && removed is { } slot)
        {
            (Facts, _name) = (found.In(slot), $"Replica {slot}");
            if ((_spent = Refill.FindSpent(store, Facts, current)) is not null)
            {
                return new Member(Surroundings.NewGuid(), Address);
            }
        }

        return Check(found, current.ClusterId);
    }

    /// <summary>Checks whether the store can join, and writes nothing.</summary>
    /// <param name="clusterId">The cluster.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>The member. Its incarnation is new, unless the store was prepared before.</returns>
    /// <exception cref="ClusterException">The store cannot be reached, or is not empty.</exception>
    public async Task<Member> CheckAsync(Guid clusterId, CancellationToken cancellationToken) =>
        Check(await store.ProbeAsync(cancellationToken), clusterId);

    /// <summary>Checks that this is the store of a slot, which has moved here with all its data.</summary>
    /// <exception cref="MemberRefusedException">
    /// It cannot be reached, is another one, or is on the server of another slot.
    /// </exception>
    public async Task CheckMovedAsync(int slot, Member member, CancellationToken cancellationToken)
    {
        var facts = (await store.ProbeAsync(cancellationToken)).In(slot);
        if (facts.Identity?.Incarnation != member.Incarnation)
        {
            throw new MemberRefusedException(
                facts.Problem ?? $"{store.Address} does not hold the data of replica {slot}. If the data is lost, " +
                    "replace the replica.",
                facts is { Problem: not null, ProblemMayPass: true });
        }

        await servers.RefreshTwinsAsync(servers.Configuration, slot, facts.Server, cancellationToken);
        if (servers.FindTwin(servers.Configuration, slot, facts.Server) is { } twin)
        {
            throw new MemberRefusedException($"Replica {slot} cannot move to {store.Address}: {twin}");
        }
    }

    /// <summary>Checks that no other slot of a planned configuration is on the server of the store.</summary>
    /// <exception cref="ClusterException">Another slot is on the same server.</exception>
    public async Task CheckServerAsync(Configuration planned, Member member, CancellationToken cancellationToken)
    {
        var slot = planned.FindSlot(member.Incarnation)!.Value;
        await servers.RefreshTwinsAsync(planned, slot, Facts?.Server, cancellationToken);
        if (servers.FindTwin(planned, slot, Facts?.Server) is { } twin)
        {
            throw new ClusterException($"{store.Address} cannot join: {twin}");
        }
    }

    /// <summary>
    /// Writes the identity into the store. The store then waits until the cluster has it as a member.
    /// </summary>
    public async Task PrepareAsync(Guid clusterId, Member member, CancellationToken cancellationToken)
    {
        if (_isPrepared)
        {
            return;
        }

        try
        {
            var identity = StoredIdentity.OfNew(clusterId, member.Incarnation);
            await (_spent is { } spent
                ? ((IRefillableStore)store).RefillAsync(spent, identity, cancellationToken)
                : store.CreateAsync(identity, cancellationToken));
            _isPrepared = true;
        }
        catch (AcceptorUnavailableException failure)
        {
            var advice = failure.MayHaveTakenEffect
                ? " If another command has run at the same time, repeat this one."
                : "";
            throw new AcceptorUnavailableException(Name(failure.Message) + advice, failure.MayHaveTakenEffect, failure);
        }
        catch (ClusterException refused)
        {
            throw new ClusterException(Name(refused.Message), refused.MayPass, refused);
        }
    }

    /// <summary>Drops what refills have set aside in the store, as far as it has left the cluster.</summary>
    /// <inheritdoc cref="IRefillableStore.DropFormerAsync" path="/exception"/>
    public Task DropFormerAsync(Configuration current, CancellationToken cancellationToken) =>
        (store as IRefillableStore)?.DropFormerAsync(current, cancellationToken) ?? Task.CompletedTask;

    /// <inheritdoc cref="IChangeLogStore.ResetChangeLogAsync"/>
    public Task ResetChangeLogAsync(Guid incarnation, bool isWanted, CancellationToken cancellationToken) =>
        ((IChangeLogStore)store).ResetChangeLogAsync(incarnation, isWanted, cancellationToken);

    /// <summary>Allows that the store holds a member that will not serve again, which is then set aside.</summary>
    public void AllowRefill() => _isRefill = true;

    /// <inheritdoc/>
    public void Dispose() => (store as IDisposable)?.Dispose();

    private Member Check(SlotFacts found, Guid clusterId)
    {
        var facts = found.Named(_name);
        if (facts.Problem is { } problem)
        {
            throw new ClusterException(problem, facts.ProblemMayPass);
        }

        (Facts, var incarnation) = (facts, store.Incarnation ?? Surroundings.NewGuid());
        switch (facts.Identity)
        {
            case null when facts.Offer is { } offer && offer.ClusterId != clusterId:
                throw new ClusterException(
                    $"{store.Address} offers its store to cluster {offer.ClusterId}, but this is cluster " +
                    $"{clusterId}. Check which cluster the command is for, or correct the Nodes of that node.");
            case null:
                break;
            case { Unreadable: null, Complete: true, Configuration: null } prepared
                when prepared.ClusterId == clusterId:
                incarnation = prepared.Incarnation; // An earlier change was interrupted before it began.
                _isPrepared = true;
                break;
            case { HowToRefill: { } how } own when own.ClusterId == clusterId:
                throw new ClusterException($"{store.Address} holds a replica that was promoted or restored. {how}");
            case var own when own.ClusterId == clusterId && FindSlot(own) is { } slot:
                throw new ClusterException(
                    $"{store.Address} already holds an acceptor: it is replica {slot} of this cluster, so keep its " +
                    "data. If you have repeated a command, its change is made. 'caspaxos cluster history' shows it.");
            default:
                throw new ClusterException(
                    $"{store.Address} already holds an acceptor, of cluster {facts.Identity.ClusterId}. A new member " +
                    $"needs an empty store, because old data could bring erased registers back. If nobody needs this " +
                    $"data, clear it: {facts.HowToClear}.");
        }

        return new Member(incarnation, Address);
    }

    private string Name(string message) => SlotFacts.Rename(message, _name);

    /// <summary>The store may have joined since this process has read the configuration.</summary>
    private int? FindSlot(StoredIdentity own) =>
        (own.Configuration?.Epoch > servers.Configuration?.Epoch ? own.Configuration : servers.Configuration)
        ?.FindSlot(own.Incarnation);
}
