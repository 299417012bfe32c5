using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Slots;

/// <summary>
/// A slot that remembers the marks of the other slots. It detects a slot that was restored to an earlier state
/// (<see cref="Openings"/>). It answers even while it does not serve itself.
/// </summary>
internal interface ISlotWitness
{
    /// <summary>Says why this slot does not store the marks of another, although it answers; null if it does.</summary>
    string? FindWarning(Guid other) => null;

    /// <summary>Reports a mark of another slot, and returns the marks that this slot already knew of it.</summary>
    /// <param name="other">The other slot's incarnation.</param>
    /// <param name="mark">A mark that is durable at the other slot; null to report none.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>The marks that it knew before.</returns>
    /// <exception cref="AcceptorUnavailableException">The slot did not answer.</exception>
    Task<IReadOnlyList<OpeningMark>> HearAsync(Guid other, OpeningMark? mark, CancellationToken cancellationToken);
}

/// <summary>
/// The cause of a witness's failure, if its server is unsafe, read-only or new. Such a witness may lack marks, so it
/// confirms nobody. But those that it has are true, so it can expose an old copy.
/// </summary>
internal sealed class UnfitWitnessException(IReadOnlyList<OpeningMark> known) : Exception("Its server is unfit.")
{
    public IReadOnlyList<OpeningMark> Known => known;
}

/// <summary>The current opening of a store, and the marks of the store.</summary>
/// <param name="Serves">True if the store may answer batches.</param>
/// <param name="PutBack">Why the store must never serve again; null if there is no such reason.</param>
/// <param name="Marks">The marks of all openings in which the store has served.</param>
internal sealed record StoreOpening(bool Serves, string? PutBack, IReadOnlyList<OpeningMark> Marks)
{
    /// <summary>
    /// If the store is a copy that no operator has confirmed (<see cref="Origins"/>): how to do so. Otherwise null.
    /// </summary>
    public string? HowToConfirmCopy { get; init; }

    /// <summary>
    /// True if it does not serve yet, and its server cannot show whether its start was a promotion (rule R8).
    /// </summary>
    public bool IsUnproved { get; init; }
}

/// <summary>A store that keeps marks. It makes no decisions: see <see cref="SlotMarks"/>.</summary>
/// <remarks>The code that gave the store to <see cref="SlotMarks"/> handles the exceptions of these methods.</remarks>
internal interface IMarkedStore
{
    /// <summary>Reads the current opening.</summary>
    Task<StoreOpening> ReadAsync();

    /// <summary>Writes the first mark of the opening, which does not serve yet. Only a copy needs this.</summary>
    /// <returns>The mark, which is now durable; null from a store that cannot see that it is a copy.</returns>
    Task<OpeningMark?> BeginAsync() => Task.FromResult<OpeningMark?>(null);

    /// <summary>Lets the opening that was last read serve. Has no effect if there is another opening now.</summary>
    Task ServeAsync();

    /// <summary>Ends the service of the store forever. Has no effect if there is another opening now.</summary>
    Task EndServiceAsync(string reason);

    /// <summary>Raises the mark of the current opening.</summary>
    /// <returns>The mark, which is now durable.</returns>
    Task<OpeningMark> RaiseAsync();
}
