using System.Collections.Concurrent;
using System.Reflection;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>What a switch may select: a type of event, or one value of a member such as <c>Kind</c>.</summary>
internal sealed class EventKind(TrimHold hold)
{
    private const int FirstProbes = 16;
    private const int ProbePeriod = 251;

    private long _seen;

    public TrimHold Hold => hold;

    /// <summary>True once the build is known to apply such events.</summary>
    public bool IsProven { get; set; }

    /// <summary>A probe walks the whole state twice, so a kind that has had no effect is probed rarely.</summary>
    public bool TakeProbe() =>
        Interlocked.Increment(ref _seen) is var seen && (seen <= FirstProbes || seen % ProbePeriod == 0);
}

/// <summary>
/// Learns which kinds of events a grain class applies. A switch without a case throws nothing, so a kind counts only
/// after it has changed some state in this process.
/// </summary>
/// <param name="hasOwnApply">True for a type of event that Orleans passes to an overload for exactly this type.</param>
/// <param name="isAccepted">True for a kind that the application lets pass without an effect.</param>
internal sealed class EventEffects(Func<Type, bool> hasOwnApply, Func<TrimHold, bool> isAccepted)
{
    /// <summary>A member with more values is data, which no switch lists.</summary>
    private const int ValuesMax = 256;

    private static readonly string[] SelectorNames = ["Kind", "Type", "EventType", "EventName", "Action", "Operation"];

    private readonly ConcurrentDictionary<Type, (EventKind Kind, Selector[] Selectors)> _types = [];

    /// <summary>Applies an event, and adds those of its kinds to a set that are still not proven.</summary>
    public void Apply<TView, TEvent>(Action<TView, TEvent> apply, TView view, TEvent raised, ISet<EventKind> unproven)
        where TView : class
    {
        if (raised is null || FindUnproven(raised) is not { } kinds)
        {
            apply(view, raised);
            return;
        }

        int? before = kinds.Exists(static kind => kind.TakeProbe()) ? StateHash.Of(view) : null;
        apply(view, raised);
        if (before is not null && before != StateHash.Of(view))
        {
            kinds.ForEach(static kind => kind.IsProven = true);
        }
        else
        {
            unproven.UnionWith(kinds);
        }
    }

    /// <returns>Null if there is none, which is the usual case.</returns>
    private List<EventKind>? FindUnproven(object raised)
    {
        var (whole, selectors) = _types.GetOrAdd(raised.GetType(), static (type, self) => self.Describe(type), this);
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

    private (EventKind, Selector[]) Describe(Type type)
    {
        var hold = new TrimHold(HoldCause.IgnoredEvent, MemberLoss.NameOf(type));
        var selectors =
            from field in StateLayout.Of(type).Fields
            let member = hold with { Member = MemberPaths.NameOf(field) }
            where (Nullable.GetUnderlyingType(field.FieldType) ?? field.FieldType).IsEnum
                || ((field.FieldType == typeof(string) || field.FieldType.IsPrimitive)
                    && SelectorNames.Contains(member.Member, StringComparer.OrdinalIgnoreCase))
            where !isAccepted(hold) && !isAccepted(member)
            select new Selector(field, member);
        return (new EventKind(hold) { IsProven = hasOwnApply(type) || isAccepted(hold) }, [.. selectors]);
    }

    private sealed class Selector(FieldInfo field, TrimHold hold)
    {
        private readonly ConcurrentDictionary<object, EventKind> _values = [];

        public EventKind? FindKind(object raised)
        {
            var value = field.GetValue(raised) ?? "";
            return _values.TryGetValue(value, out var kind) || _values.Count >= ValuesMax
                ? kind
                : _values.GetOrAdd(value, new EventKind(hold));
        }
    }
}
