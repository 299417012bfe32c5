using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Metadata = System.Collections.Immutable.ImmutableSortedDictionary<string, string>;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>
/// Records in a journal's metadata which kinds of events some build has applied. An event that this build ignores
/// holds a trim back only if its kind is among them. Without that, the application ignores it on purpose.
/// </summary>
internal sealed class EffectMarks
{
    public const string Key = "effects";

    public const string UnrecordedKey = "unrecorded";

    /// <summary>Stands for every kind, in a journal that has too many.</summary>
    private const string Everything = "*";

    private const int CharsPerKind = 7;

    /// <summary>Each append writes the marks again. Up to this number, they include kinds of other journals.</summary>
    private const int SharedMax = 64;

    private const int KindsMax = 512;

    /// <summary>From this build, from <see cref="SharedEffects"/>, and from the journals that it has seen.</summary>
    private readonly ConcurrentDictionary<string, bool> _learnt = [];

    private ImmutableArray<string> _applied = [];

    /// <summary>True if <see cref="Known"/> has grown since it was last shared.</summary>
    public bool HasNews { get; set; }

    public IEnumerable<string> Known => _learnt.Keys.Where(static mark => mark != Everything);

    /// <summary>A hash is short, and shows no stored value. A collision can only hold a trim back.</summary>
    public static string MarkOf(string kind) =>
        Base64Url.EncodeToString(SHA256.HashData(Encoding.UTF8.GetBytes(kind)))[..(CharsPerKind - 1)];

    /// <summary>
    /// True if a build has used the journal without recording what it applies: one of release 0.5, or one that saves no
    /// snapshots. Release 0.4 has left no marks at all, and has trimmed without a check.
    /// </summary>
    public static bool IsUnrecorded(Metadata marks) =>
        marks.ContainsKey(UnrecordedKey) || (marks.ContainsKey(BuildMarks.StateKey) && !marks.ContainsKey(Key));

    /// <summary>For a build that records nothing, notes that the record of other builds is incomplete.</summary>
    public static Metadata Interrupt(Metadata marks) =>
        marks.ContainsKey(Key) ? marks.SetItem(UnrecordedKey, "true") : marks;

    /// <summary>Notes that this build applies a kind.</summary>
    public void Add(string mark)
    {
        Learn([mark]);
        ImmutableInterlocked.Update(
            ref _applied, all => all.Length < SharedMax && !all.Contains(mark) ? all.Add(mark) : all);
    }

    /// <summary>Adds the kinds that this build applies. Returns the same object if they are all there.</summary>
    /// <param name="marks">The journal's metadata.</param>
    /// <param name="own">The marks that the journal needs for its own events.</param>
    public Metadata AddTo(Metadata marks, IEnumerable<string> own)
    {
        // Even an empty mark shows that the builds have kept the record.
        if (!marks.TryGetValue(Key, out var stored))
        {
            stored = "";
            marks = (IsUnrecorded(marks) ? marks.SetItem(UnrecordedKey, "true") : marks).SetItem(Key, stored);
        }

        var merged = Merge(Merge(stored, own, KindsMax), _applied, SharedMax);
        merged = merged.Length >= KindsMax * CharsPerKind ? Everything : merged;
        return stored == merged || stored == Everything ? marks : marks.SetItem(Key, merged);
    }

    public void Learn(Metadata marks) =>
        Learn(marks.GetValueOrDefault(Key, "").Split(' ', StringSplitOptions.RemoveEmptyEntries));

    public void Learn(IReadOnlyList<string> marks)
    {
        foreach (var mark in marks)
        {
            if (_learnt.TryAdd(mark, true))
            {
                HasNews = true;
            }
        }
    }

    /// <summary>True if this journal or another one shows that some build may have applied a kind.</summary>
    public bool WasApplied(EventKind kind, Metadata marks)
    {
        Learn(marks);
        return IsUnrecorded(marks) || _learnt.ContainsKey(kind.Mark) || _learnt.ContainsKey(Everything);
    }

    private static string Merge(string text, IEnumerable<string> marks, int kindsMax)
    {
        foreach (var mark in marks)
        {
            if (text.Length < kindsMax * CharsPerKind && !text.Contains(mark, StringComparison.Ordinal))
            {
                text = text is "" ? mark : $"{text} {mark}";
            }
        }

        return text;
    }
}
