using CasPaxos.Reconfiguration;

namespace CasPaxos.Acceptors;

/// <summary>
/// Lets a store promise ballots without a write (rules 2 and 3). The store keeps one durable <see cref="Ceiling"/>, and
/// promises the ballots up to it in memory. After a restart, it counts all of them as promised, for every register.
/// </summary>
/// <remarks>
/// <para>
/// The promise for a register is the greatest of three: that of its row, or the floor without a row; the ceiling when
/// the store was opened; and its cell in a table of fixed size. Keys with the same hash share a cell. This is safe,
/// because a promise that is too high only refuses more. It costs the other register a round, so a register that was
/// written since its last prepare is exempt from its cell for as long as there is room to remember this.
/// </para>
/// <para>
/// The promise for a register without a row is also remembered exactly, while there is room. Its accept is then decided
/// as if a row held this promise. Otherwise the erasure of another register could raise the floor above the ballot. The
/// refusal would not prove that the accept had no effect, and its outcome would stay unknown (trap T-G8).
/// </para>
/// <para>
/// Not safe for concurrent use. The only writer of a store passes all its prepares, accepts and erasures, in the order
/// of their effects. It makes their states and the ceiling durable, calls <see cref="Commit"/>, and only then replies.
/// </para>
/// </remarks>
internal sealed class PromiseMemory
{
    /// <summary>The default size: about 280,000 cells, and some ten thousand exempt registers.</summary>
    public const long BytesDefault = 16 << 20;

    /// <summary>
    /// One second of counters. A store under load raises its ceiling this often. A restart takes longer, so the ballots
    /// of new proposers are then above the ceiling.
    /// </summary>
    private const long LeadDefault = 1_000_000;

    private const int BytesPerCell = 24;

    private readonly Ballot _opened;
    private readonly long _lead;
    private readonly Ballot[] _cells;
    private readonly WrittenKeys _exempt;
    private readonly AbsentPromises _absent;
    private readonly Stack<(int Cell, Ballot Before)> _undo = [];
    private long _durableCeiling;

    /// <summary>Makes the memory for one opening of a store, with the sizes of its parts.</summary>
    /// <param name="ceiling">The stored ceiling; 0 if the store has none yet.</param>
    /// <param name="cells">The size of the table; 1 or more.</param>
    /// <param name="exemptBytes">The memory for exempt registers. As much again is for absent ones.</param>
    /// <param name="lead">How far the ceiling is raised ahead of need; 1 or more.</param>
    public PromiseMemory(long ceiling, int cells, long exemptBytes, long lead)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(ceiling);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(cells);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(lead);
        (Ceiling, _durableCeiling, _lead) = (ceiling, ceiling, lead);
        _opened = GreatestBallot(ceiling);
        _cells = new Ballot[cells];
        _exempt = new WrittenKeys(exemptBytes);
        _absent = new AbsentPromises(exemptBytes);
    }

    /// <summary>
    /// No ballot with a greater counter was promised in memory. If <see cref="Decide"/> raises it, the store writes it
    /// with the same commit as the states. This counts as a write for rule 5.
    /// </summary>
    public long Ceiling { get; private set; }

    /// <summary>Makes the memory for one opening of a store.</summary>
    /// <param name="ceiling">The stored ceiling; 0 if the store has none yet.</param>
    /// <param name="bytes">About how much memory it may use. Less memory costs rounds, but is as safe.</param>
    public static PromiseMemory Open(long ceiling, long bytes = BytesDefault) =>
        new(ceiling, (int)Math.Clamp(bytes / 10 * 4 / BytesPerCell, 1, 1 << 24), bytes / 10 * 3, LeadDefault);

    /// <summary>
    /// Returns the floors that a listing reports. It has no rows for the promises in memory, so its ballot floor must
    /// cover them. Otherwise a change of the members would forget them (rules M5 and M8).
    /// </summary>
    /// <param name="floors">The floors of the store.</param>
    /// <param name="ceiling">The durable ceiling, read together with the epoch of the listing, or later.</param>
    public static Floors Listed(Floors floors, long ceiling) => floors.Merge(new Floors(GreatestBallot(ceiling), 0));

    /// <summary>Decides like <see cref="Acceptor.Decide"/>, but most prepares have no state to persist.</summary>
    /// <param name="key">The register.</param>
    /// <param name="state">Its state, with all earlier decisions, also those that are not durable yet.</param>
    /// <param name="request">The request.</param>
    /// <param name="now">The store's clock (<see cref="Ballot.CounterAt"/>). Safety does not depend on it.</param>
    public Decision Decide(RegisterKey key, AcceptorState state, AcceptorRequest request, long now)
    {
        var exact = state.Row is null && request is AcceptorRequest.Accept ? _absent.Find(key) : null;
        state = exact is { } promised ? state with { Row = new AcceptorRow(promised, Ballot.Zero, default) } : state;
        var decision = Acceptor.Decide(state, request);
        if (decision is { Persist: null, Reply: not AcceptorReply.Refused })
        {
            return decision; // No vote is given, or an accept is confirmed again.
        }

        decision = request switch
        {
            AcceptorRequest.Prepare prepare => Prepare(key, state, prepare.Ballot, decision, now),
            AcceptorRequest.Accept accept => Accept(key, state, accept.Ballot, decision, isExact: exact is not null),
            _ => decision,
        };
        if (decision.Persist is not null)
        {
            _absent.Remove(key); // If the new row is erased, only the floor keeps its promise.
        }

        return decision;
    }

    /// <summary>Call it when the ceiling and the states of all decisions are durable.</summary>
    public void Commit()
    {
        _durableCeiling = Ceiling;
        _undo.Clear();
        _exempt.Commit();
        _absent.Commit();
    }

    /// <summary>Takes back the decisions since the last commit. None of their replies may be sent.</summary>
    public void RollBack()
    {
        Ceiling = _durableCeiling;
        while (_undo.TryPop(out var change))
        {
            _cells[change.Cell] = change.Before;
        }

        _exempt.RollBack();
        _absent.RollBack();
    }

    private static Ballot GreatestBallot(long counter) =>
        counter == 0 ? Ballot.Zero : new Ballot(counter, new ProposerId(Guid.AllBitsSet));

    private static Decision Refuse(AcceptorState state, Ballot held) => new(
        new AcceptorReply.Refused(Ballot.Max(held, Ballot.Max(state.Promised, state.Accepted)), state.AcceptedAtMost));

    private Decision Prepare(RegisterKey key, AcceptorState state, Ballot ballot, Decision byRow, long now)
    {
        var cell = CellOf(key);
        var held = HeldIn(cell);
        if (byRow.Persist is null || ballot <= held)
        {
            return Refuse(state, held);
        }

        if (ballot.Counter > Ceiling)
        {
            // The ceiling follows the slower of the two clocks. If it followed one that is far ahead, the store would
            // refuse all other proposers after its next start. So such a ballot is promised in the row.
            var raised = Math.Min(ballot.Counter, now) + _lead;
            if (ballot.Counter > raised)
            {
                return byRow;
            }

            Ceiling = raised;
        }

        if (state.Row is null)
        {
            _absent.Set(key, ballot);
        }

        _exempt.Remove(key);
        _undo.Push((cell, _cells[cell]));
        _cells[cell] = ballot;
        return new(byRow.Reply);
    }

    private Decision Accept(RegisterKey key, AcceptorState state, Ballot ballot, Decision byRow, bool isExact)
    {
        var held = isExact || _exempt.Contains(key) ? Ballot.Zero : HeldIn(CellOf(key));
        if (byRow.Persist is null || ballot < held)
        {
            return Refuse(state, held);
        }

        // The new row promises at least as much as the memory did for this register. So does the floor, if the row is
        // erased.
        _exempt.Add(key);
        return byRow;
    }

    private Ballot HeldIn(int cell) => Ballot.Max(_opened, _cells[cell]);

    /// <summary>
    /// All slots use the same hash, so they mostly refuse together. A slot that alone has lost the exemption of a
    /// register misses a write. Its refusal makes the proposer begin the next one with a prepare.
    /// </summary>
    private int CellOf(RegisterKey key) => KeyCells.Of(key, _cells.Length);
}
