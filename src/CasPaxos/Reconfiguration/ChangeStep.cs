using CasPaxos.Changes;
using CasPaxos.Healing;
using CasPaxos.Partitions;

namespace CasPaxos.Reconfiguration;

/// <summary>
/// The next step of a change of the configuration (rule 18). A controller reads the configuration register, and gives
/// the configuration to all members. Then it rewrites the registers that this class names, and applies
/// <see cref="ToChange"/> to the configuration register. It repeats this until no change is under way.
/// </summary>
/// <remarks>
/// A step is recorded by a compare-and-swap from the value that it was made of. So any number of controllers can work
/// on one change, and each of them may stop at any moment.
/// </remarks>
internal sealed class ChangeStep
{
    private readonly long _counterMax;
    private readonly SortedSet<RegisterKey> _left = [];
    private ConfigurationRecord _record;
    private ETag _read;
    private SlotSet _listed;
    private RegisterKey? _through; // Null if the step has all registers that are left.
    private Floors _floors;
    private int _count;

    /// <summary>Makes the next step.</summary>
    /// <param name="record">The value of the configuration register, with a change under way.</param>
    /// <param name="read">The ETag of this value.</param>
    /// <param name="counterMax">See <see cref="Ballot.CounterLimit"/>.</param>
    public ChangeStep(ConfigurationRecord record, ETag read, long counterMax)
    {
        ArgumentNullException.ThrowIfNull(record);
        (_record, _read, _counterMax) = (record, read, counterMax);
        if (IsFirst)
        {
            _left.Add(ConfigurationRecord.Key);
        }
    }

    /// <summary>The joint configuration, under which the registers are rewritten.</summary>
    public Configuration Configuration => _record.Configuration;

    /// <summary>The slots to ask for a page of their registers. Rows that hold only a promise count too.</summary>
    public SlotSet Lists =>
        IsFirst ? default : SlotSet.UnionOf(Configuration.Joint.Select(static view => view.Halves[0].Slots));

    /// <summary>The pages begin after this key; null for the first registers.</summary>
    public RegisterKey? After => _record.Change!.Through;

    /// <summary>True once enough slots have listed their registers. Further pages are ignored.</summary>
    public bool IsListed => IsFirst || AreEnough(_listed);

    /// <summary>The registers that are still to be rewritten. Complete once <see cref="IsListed"/> is true.</summary>
    public IReadOnlyCollection<RegisterKey> Left => _left;

    /// <summary>
    /// The slots that must hold each rewritten register. If nobody has asked for the change, the member that leaves may
    /// be alive, and its copy must not be traded for an empty one (rule M12). With a map or weights, any change
    /// ends only if its new member serves.
    /// </summary>
    internal SlotSet MustHold =>
        _record.Change!.By == HealingPlanner.Name || Configuration.Map is not null || Configuration.IsWeighted
            ? Joining
            : default;

    /// <summary>The new member, if there is one.</summary>
    internal SlotSet Joining => Configuration.After.Except(Configuration.Before);

    /// <summary>The last key of a listed step; null if the step has all registers that are left.</summary>
    internal RegisterKey? Through => _through;

    private bool IsFirst => _record.Change!.Rewritten == 0;

    /// <summary>Adds the page of a slot.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="registers">
    /// Its next registers, in the order of their keys. The slot must have read them in the epoch of the joint
    /// configuration: from then on, it takes part in no older attempt. So nothing is missing later.
    /// </param>
    /// <param name="isLast">True if it has no further registers.</param>
    /// <param name="floors">Its floors, read together with the registers.</param>
    public void Add(int slot, IReadOnlyList<RegisterKey> registers, bool isLast, Floors floors)
    {
        ArgumentNullException.ThrowIfNull(registers);
        if (IsListed || !IsPlausible(floors) || !Lists.Contains(slot))
        {
            return;
        }

        _listed = _listed.With(slot);
        _floors = _floors.Merge(floors);
        _left.UnionWith(Configuration.Map is null ? registers : registers.Where(key => Concerns(key, slot)));
        if (!isLast && !(registers[^1] > _through))
        {
            _through = registers[^1]; // The slot has not listed what comes after this key.
        }

        if (IsListed)
        {
            _left.RemoveWhere(key => key > _through);
            _count = _left.Count;
        }
    }

    /// <summary>
    /// Returns the step that probably follows this listed one, so that it can be listed meanwhile; null if none does.
    /// It can be recorded only after <see cref="TryTakePlaceOf"/>.
    /// </summary>
    internal ChangeStep? LookAhead() =>
        _through is null ? null : new(_record.Advance(_through, count: 0, floors: default), default, _counterMax);

    /// <summary>Makes a result of <see cref="LookAhead"/> the real next step, if the guess was right.</summary>
    /// <remarks>Its listing may still run, because that uses only what the two steps have in common.</remarks>
    internal bool TryTakePlaceOf(ChangeStep real)
    {
        if (real.Configuration.Epoch != Configuration.Epoch || real.After != After)
        {
            return false;
        }

        (_record, _read) = (real._record, real._read);
        return true;
    }

    /// <summary>Returns true if the pages of these slots show every register of the change (rules M5 and P3).</summary>
    internal bool AreEnough(SlotSet listed) => Configuration.Joint.Select(static view => view.Halves[0])
        .All(half => half.IsScanQuorum(listed));

    /// <summary>A giver drops all its copies, so the whole taker must hold what is handed over (rule P10).</summary>
    internal SlotSet MustHoldFor(RegisterKey key) => Configuration.For(key) switch
    {
        { Holder.IsMoving: true } moving => moving.Halves[^1].Slots,
        var view => MustHold.Intersect(view.All),
    };

    /// <summary>All slots would take over a damaged floor, and no ballot or version would be left above it.</summary>
    internal bool IsPlausible(Floors floors) => Math.Max(floors.Ballot.Counter, floors.Version) <= _counterMax;

    /// <summary>Records that a <see cref="Rewriter"/> has rewritten a register.</summary>
    public void Rewritten(RegisterKey register) => _left.Remove(register);

    /// <summary>Records that a register needs no rewrite, and that the new member holds it too (rule M17).</summary>
    internal void Copied(AgreedRow agreed)
    {
        _floors = _floors.Merge(new Floors(agreed.Promised, Version: 0));
        _left.Remove(agreed.Row.Key);
    }

    /// <summary>Returns the change of the configuration register that records the step.</summary>
    /// <param name="now">The time for the history, if the step ends the change.</param>
    /// <exception cref="InvalidOperationException">Registers are still to be listed or rewritten.</exception>
    public Change ToChange(DateTimeOffset now = default)
    {
        if (!IsListed || _left.Count > 0)
        {
            throw new InvalidOperationException("Registers are still to be listed or rewritten.");
        }

        var next = IsFirst ? _record.Advance(through: null, 1, default)
            : _through is { } through ? _record.Advance(through, _count, _floors)
            : _record.Finish(_floors);
        if (next.Change is null)
        {
            var (by, count) = (_record.Change!.By, _record.Change.Rewritten + _count);
            next = next.After(_record, new(next.Configuration.Epoch, now, by, $"finished: {count} registers copied"));
        }

        return new Change.CompareAndSwap(_read, ConfigurationCodec.Encode(next));
    }

    /// <summary>False for a register that stays where it is, and for a leftover (rule P8).</summary>
    private bool Concerns(RegisterKey key, int slot) =>
        Configuration.For(key) is { IsJoint: true } view && view.Halves[0].Slots.Contains(slot);
}
