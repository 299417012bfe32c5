namespace CasPaxos.Orleans.Admin;

/// <summary>
/// Assigns states to grain types. The rows contain neither the type of the grain nor the kind of its key.
/// </summary>
/// <param name="anyHash">True if the rows were written with another hasher than Orleans' default.</param>
internal sealed class StateMappings(bool anyHash)
{
    private static readonly Dictionary<string, KeyKind> Kinds = new(StringComparer.Ordinal)
    {
        ["string"] = KeyKind.String,
        ["string-lower"] = KeyKind.StringLower,
        ["string-upper"] = KeyKind.StringUpper,
        ["integer"] = KeyKind.Integer,
        ["integer+string"] = KeyKind.IntegerAndString,
        ["guid"] = KeyKind.Guid,
        ["guid+string"] = KeyKind.GuidAndString,
    };

    private readonly Dictionary<string, List<(GrainType Type, KeyKind Kind)>> _grains = new(StringComparer.Ordinal);

    /// <summary>The names of the states.</summary>
    public IEnumerable<string> States => _grains.Keys;

    /// <summary>Reads the mappings, each as <c>NAME=GRAINTYPE:KEYKIND</c>.</summary>
    /// <exception cref="AdminException">A mapping is malformed, or contradicts another one.</exception>
    public static StateMappings Parse(IReadOnlyCollection<string> texts, bool anyHash)
    {
        var mappings = new StateMappings(anyHash);
        foreach (var text in texts)
        {
            var colon = text.LastIndexOf(':');
            var equals = colon < 0 ? -1 : text.LastIndexOf('=', colon);
            if (equals < 1 || colon < equals + 2 || !Kinds.TryGetValue(text[(colon + 1)..], out var kind))
            {
                throw AdminException.Invalid(
                    $"'{text}' is not NAME=GRAINTYPE:KEYKIND, such as cart=basket:string. KEYKIND must be one of " +
                    $"{string.Join(", ", Kinds.Keys)}.");
            }

            if (!mappings.Add(text[..equals], GrainType.Create(text[(equals + 1)..colon]), kind))
            {
                throw AdminException.Invalid(
                    $"State '{text[..equals]}' has two grain types with keys of kind {text[(colon + 1)..]}. The " +
                    "rows do not show which of them they belong to.");
            }
        }

        return texts.Count > 0 ? mappings : throw AdminException.Invalid(
            "Name the grain types of the states: --state NAME=GRAINTYPE:KEYKIND, such as cart=basket:string.");
    }

    /// <summary>True if a mapping names this state.</summary>
    public bool Contains(string state) => _grains.ContainsKey(state);

    /// <summary>Returns the grain of a row. If it is not certain, returns null and the reason.</summary>
    public (GrainId? Grain, string? Problem) Find(StockRow row)
    {
        var matches = _grains[row.State].ConvertAll(grain => (grain.Type, Match: row.Key.Match(grain.Kind, anyHash)));
        var possible = matches.FindAll(match => match.Match is not KeyMatch.Differs);
        return possible switch
        {
            [(var type, KeyMatch.Fits fits)] => (GrainId.Create(type, fits.Key), null),
            [(_, KeyMatch.CannotTell unclear)] => (null, unclear.Reason),
            [] => (null, string.Join("; ", matches.Select(match =>
                $"no key of {match.Type}: {((KeyMatch.Differs)match.Match).Reason}"))),
            _ => (null, $"it may belong to {string.Join(" or ", possible.Select(match => match.Type))}"),
        };
    }

    private bool Add(string state, GrainType type, KeyKind kind)
    {
        if (!_grains.TryGetValue(state, out var grains))
        {
            _grains.Add(state, grains = []);
        }

        if (grains.Exists(grain => grain.Kind == kind))
        {
            return false;
        }

        grains.Add((type, kind));
        return true;
    }
}
