using System.Numerics;

namespace CasPaxos;

/// <summary>A set of slots. Each slot counts once, however often it answers (rule 8).</summary>
/// <param name="Bits">One bit for each of the slots 0 to 30; the lowest is slot 0.</param>
internal readonly record struct SlotSet(int Bits)
{
    /// <summary>Slots have numbers below this one.</summary>
    internal const int NumbersMax = 1024;

    private const int LowCount = 31;

    /// <summary>Null unless the set has a slot above 30, so that only a large cluster allocates.</summary>
    private readonly HighSlots? _high;

    private SlotSet(int bits, BigInteger high)
        : this(bits) => _high = high.IsZero ? null : new HighSlots(high);

    /// <summary>The number of slots in the set.</summary>
    public int Count => BitOperations.PopCount((uint)Bits) + (_high is null ? 0 : (int)BigInteger.PopCount(High));

    private BigInteger High => _high?.Bits ?? BigInteger.Zero;

    /// <summary>Makes the set of the slots 0 to <paramref name="count"/> - 1.</summary>
    public static SlotSet First(int count) =>
        count < LowCount ? new((1 << count) - 1) : new(int.MaxValue, (BigInteger.One << (count - LowCount)) - 1);

    /// <summary>Returns true if the set has the slot. False for a number that no slot can have.</summary>
    public bool Contains(int slot) => slot < LowCount
        ? slot >= 0 && (Bits & (1 << slot)) != 0
        : _high is not null && !(High >> (slot - LowCount)).IsEven;

    /// <summary>Returns the set with one more slot.</summary>
    public SlotSet With(int slot) => slot < LowCount
        ? this with { Bits = Bits | (1 << slot) }
        : new(Bits, High | (BigInteger.One << (slot - LowCount)));

    /// <summary>Enumerates the slots, in their order.</summary>
    public Enumerator GetEnumerator() => new(Bits, High);

    /// <summary>Returns the slots that are in any of both sets.</summary>
    public SlotSet Union(SlotSet other) =>
        other._high is null ? this with { Bits = Bits | other.Bits } : new(Bits | other.Bits, High | other.High);

    /// <summary>Returns the slots that are in both sets.</summary>
    public SlotSet Intersect(SlotSet other) =>
        _high is null ? new(Bits & other.Bits) : new(Bits & other.Bits, High & other.High);

    /// <summary>Returns the slots that are not in the other set.</summary>
    public SlotSet Except(SlotSet other) =>
        _high is null ? new(Bits & ~other.Bits) : new(Bits & ~other.Bits, High & ~other.High);

    internal static SlotSet Of(IEnumerable<int> slots) =>
        slots.Aggregate(default(SlotSet), static (set, slot) => set.With(slot));

    internal static SlotSet UnionOf(IEnumerable<SlotSet> sets) =>
        sets.Aggregate(default(SlotSet), static (all, set) => all.Union(set));

    internal List<int> ToList() => [.. this];

    /// <summary>Enumerates the slots of a set. Slots up to 30 need no allocation.</summary>
    /// <param name="bits">The slots that are left.</param>
    public struct Enumerator(int bits)
    {
        private int _left = bits;
        private BigInteger _high;

        internal Enumerator(int bits, BigInteger high)
            : this(bits) => _high = high;

        /// <summary>The current slot.</summary>
        public int Current { get; private set; }

        /// <summary>Goes to the next slot; false if there is none.</summary>
        public bool MoveNext()
        {
            if (_left != 0)
            {
                Current = BitOperations.TrailingZeroCount(_left);
                _left &= _left - 1;
                return true;
            }

            if (_high.IsZero)
            {
                return false;
            }

            Current = LowCount + (int)BigInteger.TrailingZeroCount(_high);
            _high &= _high - 1;
            return true;
        }
    }

    private sealed record HighSlots(BigInteger Bits);
}
