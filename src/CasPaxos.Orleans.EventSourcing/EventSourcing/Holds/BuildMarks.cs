using System.Collections.Concurrent;
using System.Globalization;
using CasPaxos.Orleans.Storage;
using Metadata = System.Collections.Immutable.ImmutableSortedDictionary<string, string>;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>
/// What the builds that have used a journal leave in its metadata: the highest version of snapshots, and the members
/// of their states. A snapshot cannot tell this, because a build may be rolled back before its first one. Where
/// payloads may have no names, as with the binary serializer, they also leave the members of their events.
/// </summary>
internal sealed class BuildMarks(Type state, int version, bool isBinary)
{
    public const string StateKey = "state";

    private const string VersionKey = "snapshot-version";
    private const string EventKey = "event ";

    /// <summary>Each append writes the marks again. Beyond this size, they get no further type of event.</summary>
    private const int CharsMax = 8192;

    private readonly MemberPaths _paths = new(isBinary);

    // The journals of a grain class share a few texts, so each is examined once.
    private readonly ConcurrentDictionary<(Type Type, string Stored), string> _merged = [];
    private readonly ConcurrentDictionary<(string Key, string Stored), MemberGap[]> _gaps = [];

    /// <summary>True for a serializer of the application, whose payloads may not be JSON.</summary>
    public bool HasOwnSerializer { get; init; }

    public EventEffects? Effects { get; init; }

    /// <summary>Adds the marks of this build. Returns the same object if they are all there.</summary>
    public Metadata AddTo(Metadata marks, IEnumerable<object?> events)
    {
        if (version > (VersionOf(marks) ?? 0))
        {
            marks = marks.SetItem(VersionKey, version.ToString(CultureInfo.InvariantCulture));
        }

        // The name of a generic type changes with the versions of assemblies.
        foreach (var type in isBinary || HasOwnSerializer ? events.Select(static one => one?.GetType()).Distinct() : [])
        {
            if (type is { IsGenericType: false }
                && marks.Sum(static mark => mark.Key.Length + mark.Value.Length) < CharsMax)
            {
                marks = Merge(marks, EventKey + TypeShape.NameOf(type), type);
            }
        }

        return Merge(Effects?.AddTo(marks, events) ?? EffectMarks.Interrupt(marks), StateKey, state);
    }

    /// <summary>Removes the marks of all builds, for a journal that is cleared.</summary>
    public static Metadata RemoveFrom(Metadata marks) => marks.RemoveRange(marks.Keys.Where(
        static key => key is VersionKey or StateKey or EffectMarks.Key or EffectMarks.UnrecordedKey || IsOfEvent(key)));

    /// <summary>Returns what other builds need, and a snapshot of this one would not keep.</summary>
    public IEnumerable<TrimHold> FindHolds(Metadata marks)
    {
        var holds = Compare(StateKey, marks.GetValueOrDefault(StateKey, ""))
            .Where(static gap => !gap.IsRemoved).Select(static gap => gap.Hold).Distinct();
        return VersionOf(marks) > version ? [.. holds, new(HoldCause.NewerVersion, MemberLoss.NameOf(state))] : holds;
    }

    /// <summary>Returns the members for which this build would read wrong values, or write them for others.</summary>
    /// <param name="marks">The journal's metadata.</param>
    /// <param name="includesState">True if a lasting snapshot is read.</param>
    public IEnumerable<TrimHold> FindMoved(Metadata marks, bool includesState) => !isBinary ? [] :
        from mark in marks
        where IsOfEvent(mark.Key) || (includesState && mark.Key == StateKey)
        from gap in Compare(mark.Key, mark.Value)
        where gap.Hold.Cause == HoldCause.MovedMember
        select gap.Hold;

    /// <summary>Returns the members that the events of other builds have, and those of this one lack.</summary>
    public IEnumerable<TrimHold> FindLostInEvents(Metadata marks) =>
        from mark in marks
        where IsOfEvent(mark.Key)
        from gap in Compare(mark.Key, mark.Value)
        where !gap.IsRemoved
        select gap.Hold with { Cause = HoldCause.LostMember };

    /// <summary>Gives a lost member of a binary payload its name; none if it was removed on purpose.</summary>
    public IEnumerable<TrimHold> Name(Metadata marks, TrimHold lost)
    {
        var gaps = marks.Where(static mark => mark.Key == StateKey || IsOfEvent(mark.Key))
            .SelectMany(mark => Compare(mark.Key, mark.Value)).Where(gap => gap.WireName == lost.Name).ToList();
        return gaps is []
            ? [lost]
            : gaps.Where(static gap => !gap.IsRemoved).Select(gap => gap.Hold with { Cause = lost.Cause });
    }

    private static bool IsOfEvent(string key) => key.StartsWith(EventKey, StringComparison.Ordinal);

    private static int? VersionOf(Metadata marks) =>
        int.TryParse(marks.GetValueOrDefault(VersionKey), CultureInfo.InvariantCulture, out var found) ? found : null;

    private static string[] Split(string paths) => paths.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private Metadata Merge(Metadata marks, string key, Type type)
    {
        var stored = marks.GetValueOrDefault(key, "");
        var merged = _merged.GetOrAdd(
            (type, stored), one => string.Join(' ', Split(one.Stored).Union(_paths.List(one.Type))));
        return merged == stored ? marks : marks.SetItem(key, merged);
    }

    private MemberGap[] Compare(string key, string stored) => _gaps.GetOrAdd((key, stored), mark =>
        (mark.Key == StateKey ? state : JsonContract.FindType(mark.Key[EventKey.Length..])) is { } type
            ? [.. Split(mark.Stored).Select(path => _paths.FindGap(type, path)).OfType<MemberGap>().Distinct()]
            : []);
}
