using System.Collections.Concurrent;
using System.Reflection;
using CasPaxos.Orleans.Storage;
using Microsoft.CSharp.RuntimeBinder;
using static System.FormattableString;
using Metadata = System.Collections.Immutable.ImmutableSortedDictionary<string, string>;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>What Orleans' own transition finds in the state for a type of event.</summary>
internal enum Overload
{
    /// <summary>One for a base type, or the grain has its own transition.</summary>
    Other,

    Exact,

    None,
}

/// <summary>What a switch may select: a type of event, or one value of a member such as <c>Kind</c>.</summary>
internal sealed class EventKind(TrimHold hold, string value = "")
{
    private const int FirstProbes = 16;
    private const int ProbePeriod = 251;

    private long _seen;

    public TrimHold Hold => hold;

    /// <summary>Its name in <see cref="EffectMarks"/>.</summary>
    public string Mark { get; } = EffectMarks.MarkOf($"{hold.Name}={value}");

    /// <summary>True once the build is known to apply such events.</summary>
    public bool IsApplied { get; set; }

    public bool IsAccepted { get; init; }

    public bool IsProven => IsApplied || IsAccepted;

    /// <summary>A probe walks the whole state twice, so a replay rarely probes a kind without an effect.</summary>
    public bool TakeProbe() =>
        Interlocked.Increment(ref _seen) is var seen && (seen <= FirstProbes || seen % ProbePeriod == 0);
}

/// <summary>
/// Learns which kinds of events a grain class applies. A switch without a case throws nothing, so a kind counts only
/// after it has changed some state in this process.
/// </summary>
/// <param name="findOverload">Says how the state takes a type of event.</param>
/// <param name="isAccepted">True for a kind that the application lets pass without an effect.</param>
internal sealed class EventEffects(Func<Type, Overload> findOverload, Func<TrimHold, bool> isAccepted)
{
    /// <summary>A member with more values is data, which no switch lists.</summary>
    private const int ValuesMax = 256;

    private static readonly string[] SelectorNames = ["Kind", "Type", "EventType", "EventName", "Action", "Operation"];

    private readonly ConcurrentDictionary<Type, (EventKind Kind, Selector[] Selectors)> _types = [];

    public EffectMarks Marks { get; } = new();

    /// <summary>Applies an event, and notes those of its kinds that are still not proven.</summary>
    /// <param name="apply">The transition.</param>
    /// <param name="view">The state.</param>
    /// <param name="raised">The event.</param>
    /// <param name="made">Gets the kinds.</param>
    /// <param name="mustProbe">True to look for an effect, however often that has failed.</param>
    public void Apply<TView, TEvent>(
        Action<TView, TEvent> apply, TView view, TEvent raised, Provenance made, bool mustProbe = false)
        where TView : class
        where TEvent : class
    {
        var whole = Describe(raised).Kind;
        var kinds = FindUnproven(raised);
        var probes = kinds is not null && ((mustProbe && whole.Hold.Cause != HoldCause.NoOverload)
            || kinds.Exists(static kind => kind.TakeProbe()));
        int? before = probes ? StateHash.Of(view) : null;
        try
        {
            apply(view, raised);
        }
        catch (RuntimeBinderException) when (whole.Hold.Cause == HoldCause.NoOverload)
        {
            // This is how Orleans ignores an event.
        }

        if (kinds is null || (before is not null && before != StateHash.Of(view)))
        {
            kinds?.ForEach(Prove);
            made.LastApplied = raised;
        }
        else
        {
            kinds.ForEach(kind => made.UnprovenKinds.TryAdd(kind, raised));
        }
    }

    /// <summary>Adds the kinds that this build applies to a journal's metadata, first those of new events.</summary>
    public Metadata AddTo(Metadata marks, IEnumerable<object?> events) => Marks.AddTo(
        marks,
        from raised in events.OfType<object>() from kind in KindsOf(raised) where kind.IsApplied select kind.Mark);

    private void Prove(EventKind kind)
    {
        kind.IsApplied = true;
        Marks.Add(kind.Mark);
    }

    private IEnumerable<EventKind> KindsOf(object raised)
    {
        var (whole, selectors) = Describe(raised);
        return selectors.Select(selector => selector.FindKind(raised)).OfType<EventKind>().Prepend(whole);
    }

    /// <returns>Null if there is none, which is the usual case.</returns>
    private List<EventKind>? FindUnproven(object raised)
    {
        var (whole, selectors) = Describe(raised);
        List<EventKind>? kinds = whole.IsProven ? null : [whole];
        foreach (var selector in selectors)
        {
            if (selector.FindKind(raised) is { IsProven: false } kind)
            {
                (kinds ??= []).Add(kind);
            }
        }

        return kinds;
    }

    private (EventKind Kind, Selector[] Selectors) Describe(object raised) =>
        _types.GetOrAdd(raised.GetType(), static (type, self) => self.DescribeType(type), this);

    private (EventKind, Selector[]) DescribeType(Type type)
    {
        var overload = findOverload(type);
        var hold = new TrimHold(
            overload == Overload.None ? HoldCause.NoOverload : HoldCause.IgnoredEvent, MemberLoss.NameOf(type));
        var whole = new EventKind(hold) { IsAccepted = isAccepted(hold) };
        if (overload == Overload.Exact)
        {
            Prove(whole);
        }

        var selectors =
            from field in StateLayout.Of(type).Fields
            let member = hold with { Member = MemberPaths.NameOf(field) }
            where (Nullable.GetUnderlyingType(field.FieldType) ?? field.FieldType).IsEnum
                || ((field.FieldType == typeof(string) || field.FieldType.IsPrimitive)
                    && SelectorNames.Contains(member.Member, StringComparer.OrdinalIgnoreCase))
            where overload != Overload.None && !whole.IsAccepted && !isAccepted(member)
            select new Selector(field, member);
        return (whole, [.. selectors]);
    }

    private sealed class Selector(FieldInfo field, TrimHold hold)
    {
        private readonly ConcurrentDictionary<object, EventKind> _values = [];

        public EventKind? FindKind(object raised)
        {
            // Another build may have no name for a constant.
            var value = field.GetValue(raised) ?? "";
            return _values.TryGetValue(value, out var kind) || _values.Count >= ValuesMax
                ? kind
                : _values.GetOrAdd(
                    value, new EventKind(hold, value is Enum constant ? $"{constant:D}" : Invariant($"{value}")));
        }
    }
}
