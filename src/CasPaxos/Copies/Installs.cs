using CasPaxos.Acceptors;

namespace CasPaxos.Copies;

/// <summary>Shows that the sources of an install were read after a certain moment of the store.</summary>
/// <param name="Opening">Names the <see cref="Installs"/> that gave it out.</param>
/// <param name="Erasures">How many rows the store had erased in this opening.</param>
internal readonly record struct InstallTicket(Guid Opening, long Erasures);

/// <summary>
/// Decides about installs at one opening of a store. An install stores a chosen record without a round (rule 44). Only
/// the writer of the store uses this class, except for <see cref="Begin"/>.
/// </summary>
/// <param name="opening">Random and new.</param>
/// <param name="cells">The size of the table of erasures. Keys that share a cell only cause further tries.</param>
internal sealed class Installs(Guid opening, int cells)
{
    private readonly long[] _erasedAt = new long[cells];
    private long _erasures;

    /// <summary>Call it before the sources are read. A count that is out of date only refuses more.</summary>
    public InstallTicket Begin() => new(opening, _erasures);

    /// <summary>Call it when the store decides to erase a row.</summary>
    public void OnErased(RegisterKey key) => _erasedAt[KeyCells.Of(key, cells)] = ++_erasures;

    /// <summary>Returns the row to write; null if the store keeps what it has.</summary>
    /// <param name="state">The state of the register, with all earlier decisions.</param>
    /// <param name="epoch">The epoch in which the sources were read.</param>
    /// <param name="ticket">The result of <see cref="Begin"/>.</param>
    /// <param name="copy">A row for which <see cref="CopyChoice"/> has chosen an install.</param>
    public AcceptorRow? Decide(AcceptorState state, long epoch, InstallTicket ticket, CopiedRow copy)
    {
        if (state.IsForeign)
        {
            return null; // It would be a leftover that no cleaning has seen (rule P6).
        }

        if (epoch != state.Epoch || state.IsRemoved || ReferenceEquals(state.Row, AcceptorRow.Lost))
        {
            return null;
        }

        // The sources may have been read before a deletion whose tombstone is gone now.
        if (ticket.Opening != opening || _erasedAt[KeyCells.Of(copy.Key, cells)] > ticket.Erasures)
        {
            return null;
        }

        // Every higher ballot builds on a chosen record, so no promise forbids it. The promise itself must stay.
        return copy.Accepted > state.Accepted
            ? new AcceptorRow(Ballot.Max(state.Promised, copy.Accepted), copy.Accepted, copy.Value)
            : null;
    }
}
