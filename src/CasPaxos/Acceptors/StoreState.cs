using CasPaxos.Partitions;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Acceptors;

/// <summary>What the store of an acceptor keeps besides its rows. Always written as a whole (rule 4).</summary>
/// <param name="Incarnation">The random id that was written into the store when it was initialised.</param>
/// <param name="Configuration">
/// The newest configuration that the store was given; null for none. Until it has one, it answers every request as
/// "behind", and the sender gives it a configuration.
/// </param>
/// <param name="Floors">What the store has promised for registers that it has erased.</param>
internal sealed record StoreState(Guid Incarnation, Configuration? Configuration = null, Floors Floors = default)
{
    /// <summary>The state from which the acceptor decides about a register.</summary>
    /// <param name="row">The row of the register; null if there is none.</param>
    public AcceptorState Of(AcceptorRow? row) =>
        new(Configuration?.Epoch ?? 0, Floors.Ballot, row, Floors.Version)
        {
            IsRemoved = !IsIn(Configuration),
            Excludes = Configuration is { Map: not null } known && known.FindSlot(Incarnation) is { } slot
                ? key => known.IsLeftover(key, slot)
                : null,
        };

    /// <summary>
    /// Adopts a newer configuration, with its floors, in one step (rule 18). The host excludes writers meanwhile. It
    /// persists the result before it decides on a request or tells anybody.
    /// </summary>
    /// <param name="configuration">
    /// A configuration that the configuration register has held. Whoever passes it on must know this.
    /// </param>
    /// <returns>
    /// The state to persist. This state if the configuration is not newer, or if the store is new and the configuration
    /// does not list it: a new store waits until it becomes a member.
    /// </returns>
    /// <exception cref="InvalidOperationException">
    /// An alarm: the configuration contradicts the one that the store has, and nothing may change. Either two
    /// configurations were used for one epoch, or a store that had left the cluster was added again with its old rows.
    /// </exception>
    public StoreState Adopt(Configuration configuration)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        if (Configuration is { } known)
        {
            if (configuration.ClusterId != known.ClusterId
                || (configuration.Epoch == known.Epoch && !configuration.IsSameAs(known)))
            {
                throw new InvalidOperationException(
                    $"Store {Incarnation} knows epoch {known.Epoch} of cluster {known.ClusterId}. The configuration " +
                    $"of epoch {configuration.Epoch} of cluster {configuration.ClusterId} contradicts it.");
            }

            if (configuration.Epoch <= known.Epoch)
            {
                return this;
            }

            // The store had left the cluster, perhaps without learning it. Its old rows would bring erased registers
            // back.
            if (configuration.Members.Any(member => member.Incarnation == Incarnation && member.Since > known.Epoch))
            {
                throw new InvalidOperationException(
                    $"Store {Incarnation} was used in epoch {known.Epoch}, and was added to the cluster after that. " +
                    "Empty the store, and add it as a new member.");
            }
        }
        else if (!IsIn(configuration))
        {
            return this;
        }

        return this with { Configuration = configuration, Floors = Floors.Merge(configuration.Floors) };
    }

    private bool IsIn(Configuration? configuration) => configuration?.FindSlot(Incarnation) is not null;
}
