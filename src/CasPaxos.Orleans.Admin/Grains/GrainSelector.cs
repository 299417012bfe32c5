using System.Text.Unicode;
using CasPaxos.Orleans.Admin;

namespace CasPaxos.Orleans.Storage;

/// <summary>One grain of a service, or all its grains of a type.</summary>
/// <param name="Service">The service id.</param>
/// <param name="Type">The type.</param>
/// <param name="Key">Null for all grains of the type.</param>
internal sealed record SelectedGrain(string Service, GrainType Type, IdSpan? Key)
{
    public GrainId Id => new(Type, Key ?? default);

    /// <summary>The grain or the type in <see cref="GrainNotation.Escaped"/>.</summary>
    public string Escaped =>
        GrainStateKey.Escape(Type.AsSpan()) + (Key is { } key ? $"/{GrainStateKey.Escape(key.AsSpan())}" : "");

    /// <summary>Returns the options of a command that select it, and nothing else.</summary>
    public string ToOptions()
    {
        var (option, text) = Key is null ? ("--grain-type", $"{Type}") : ("--grain", ToString());
        return ToString().Count('/') == 1 && Utf8.IsValid(Id.Key.AsSpan()) && !text.Any(char.IsControl)
            ? $"{option} {ShellText.Quote(text)} --exact"
            : $"{option} {ShellText.Quote(Escaped)} --escaped";
    }

    public override string ToString() => Key is null ? $"{Type}/*" : $"{Type}/{Key}";
}

/// <summary>
/// Reads how an operator names a grain or a type. A text may fit several grains. Then all may be shown, but none may be
/// changed (rules 50 and 52). It reads nothing itself: see <see cref="GrainEvidence"/>.
/// </summary>
internal sealed class GrainSelector
{
    /// <summary>One for each slash at which the type may end.</summary>
    private readonly GrainSpellings[] _readings;

    private GrainSelector(GrainSpellings[] readings, bool isWholeType) =>
        (_readings, IsWholeType) = (readings, isWholeType);

    public bool IsWholeType { get; }

    /// <summary>True if the key may be an integer that Orleans writes in other digits.</summary>
    public bool HasNumber => Array.Exists(_readings, static reading => reading.Hexadecimal is not null);

    private GrainEvidence Evidence { get; init; } = new();

    public static GrainSelector Of(GrainId grain) => new([new([grain.Type], [grain.Key])], isWholeType: false);

    public static GrainSelector Of(GrainType type) => new([new([type], [default])], isWholeType: true);

    /// <param name="types">Names of one type.</param>
    /// <param name="key">Empty for all grains of the type.</param>
    public static GrainSelector Of(IEnumerable<string> types, string key) => new(
        [.. types.Select(type => GrainSpellings.Of(Clean(type), key, GrainNotation.Any)!)], isWholeType: key is "");

    /// <exception cref="AdminException">The text is no grain in this notation.</exception>
    public static GrainSelector ReadGrain(string text, GrainNotation notation) =>
        TryRead(Split(text), notation) ?? throw AdminException.Invalid(
            $"--grain is '{ShellText.Escape(text)}', but must be a type, a slash and a key, such as ledger/1." +
            Explain(notation));

    /// <summary>Returns a type and a key for each slash of a text.</summary>
    public static IEnumerable<(string Type, string Key)> Split(string text)
    {
        var bare = Unquote(text);
        return Enumerable.Range(0, bare.Length).Where(i => bare[i] == '/')
            .Select(i => (bare[..i], PrintedKey.Read(bare[(i + 1)..])));
    }

    /// <summary>Selects one grain that may have any of these names. Returns null if none is in the notation.</summary>
    public static GrainSelector? TryRead(IEnumerable<(string Type, string Key)> names, GrainNotation notation) =>
        names.Where(static name => name.Key is not "" && Clean(name.Type) is not "")
            .Select(name => GrainSpellings.Of(Clean(name.Type), name.Key, notation)).OfType<GrainSpellings>().ToArray()
            is [_, ..] readings ? new(readings, isWholeType: false) : null;

    /// <exception cref="AdminException">The text is no type in this notation.</exception>
    public static GrainSelector ReadType(string text, GrainNotation notation) =>
        Clean(Unquote(text)) is [_, ..] type && GrainSpellings.Of(type, key: "", notation) is { } reading
            ? new([reading], isWholeType: true)
            : throw AdminException.Invalid(
                $"--grain-type is '{ShellText.Escape(text)}', but must be a type, such as ledger.{Explain(notation)}");

    /// <summary>Returns a selector that leaves out what the evidence excludes, also what it learns later.</summary>
    public GrainSelector With(GrainEvidence evidence) => new(_readings, IsWholeType) { Evidence = evidence };

    /// <summary>Returns what the text may mean, whether or not these grains have stored anything.</summary>
    /// <param name="service">The service id.</param>
    /// <param name="storedTypes">Needed for generic types, and for other names that the text does not spell.</param>
    public IEnumerable<SelectedGrain> ListCandidates(string service, IEnumerable<GrainType> storedTypes) =>
        _readings[0].Types.Union(storedTypes).SelectMany(type => ListCandidates(service, type));

    /// <summary>Does the same within one type.</summary>
    public IEnumerable<SelectedGrain> ListCandidates(string service, GrainType type) => ReadingsOf(service, type)
        .SelectMany(static reading => reading.SimilarKeys.Concat(reading.Keys))
        .Select(key => new SelectedGrain(service, type, IsWholeType ? null : key)).Distinct();

    /// <summary>False for a candidate that only resembles the text.</summary>
    public bool Names(SelectedGrain grain) => ReadingsOf(grain.Service, grain.Type).Any(reading =>
        reading.Types.Contains(grain.Type) && (grain.Key is not { } key || reading.Keys.Contains(key)));

    /// <summary>Refuses to guess between grains or services, because a change of the wrong one loses data.</summary>
    /// <param name="found">The candidates that have data, and whether that is a journal.</param>
    /// <param name="changes">False for a preview, which may show a grain that only resembles the text.</param>
    /// <returns>The one that is meant; null if there is none.</returns>
    /// <exception cref="AdminException">It is not clear.</exception>
    public SelectedGrain? Choose(IEnumerable<(SelectedGrain Grain, bool IsJournal)> found, bool changes)
    {
        // Grains that are equal as text share a journal, so it does not show that there are two of them.
        var grains = found.GroupBy(static one => (one.Grain.Service, $"{one.Grain}"))
            .SelectMany(same => same.Where(static one => !one.IsJournal)
                .DefaultIfEmpty(same.MinBy(one => Rank(one.Grain))))
            .Select(static one => one.Grain).Distinct().ToList();
        var services = grains.Select(static grain => grain.Service).Distinct().ToList();
        if (services.Count > 1)
        {
            throw AdminException.Invalid(
                $"Several services have such grains: {ShellText.Escape(string.Join(", ", services))}. " +
                "Add --service-id.");
        }

        if (grains.Count > 1 || (changes && !grains.TrueForAll(Names)))
        {
            throw AdminException.Invalid(
                $"Nothing was changed. This can mean {ShellText.Escape(string.Join(" or ", grains))}" +
                $"{(grains.Count == 1 ? ", or a grain that has stored nothing" : "")}. " +
                grains.Select(ExplainNumber).FirstOrDefault(static text => text is not "") +
                $"To choose, use {string.Join(" or ", grains.Select(static grain => grain.ToOptions()))}");
        }

        return grains.FirstOrDefault();
    }

    /// <summary>Returns a sentence if the key may stand for two grains of this one's type; else nothing.</summary>
    public string ExplainNumber(SelectedGrain grain) =>
        ReadingsOf(grain.Service, grain.Type).FirstOrDefault(static one => one.Hexadecimal is not null) is { } number
            ? ShellText.Escape(
                $"Orleans writes integer keys in hexadecimal digits, and the key {number.SimilarKeys[0]} as " +
                $"{number.Hexadecimal}. ")
            : "";

    /// <summary>
    /// Orders the grains that share a journal. Silos deactivate longer types with a shorter one, so that comes first,
    /// unless it would hide that the key is an integer.
    /// </summary>
    private int Rank(SelectedGrain grain) =>
        Evidence.KindOf(grain.Service, grain.Type) is KeyForm.Integer or KeyForm.Mixed ? 0 : grain.Type.AsSpan().Length;

    private IEnumerable<GrainSpellings> ReadingsOf(string service, GrainType type) => _readings
        .Where(reading => Evidence.HasNamedGrain(this) ? reading.Types.Contains(type) : reading.Fits(type))
        .Select(reading => reading.For(Evidence.KindOf(service, type)));

    private static string Clean(string text) => text.TrimStart('\uFEFF').Trim();

    private static string Unquote(string text) =>
        Clean(text) is [('"' or '\'') and var first, .. var inner, var last] && first == last ? inner : text;

    private static string Explain(GrainNotation notation) =>
        notation == GrainNotation.Escaped ? " With --escaped, copy it from a key that 'caspaxos list' prints." : "";
}
