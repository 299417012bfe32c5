namespace CasPaxos.Orleans.Admin;

/// <summary>A grain that a row may belong to.</summary>
internal sealed record RowOwner(StateMapping Mapping, KeyMatch Match)
{
    /// <summary>Null unless the row has exactly one key of the mapping's kind.</summary>
    public GrainId? Grain =>
        Match is KeyMatch.Fits fits ? GrainId.Create(GrainType.Create(Mapping.Type), fits.Key) : null;
}

/// <summary>Assigns rows to grain types, by their state, their key and the class of their payload.</summary>
/// <param name="mappings">What the operator has said.</param>
/// <param name="anyHash">True to accept rows whose hashes are not of one of Orleans' hashers.</param>
internal sealed class StateMappings(IReadOnlyList<StateMapping> mappings, bool anyHash)
{
    private readonly ILookup<string, StateMapping> _byState =
        mappings.ToLookup(static mapping => mapping.State, StringComparer.Ordinal);

    public IReadOnlyList<StateMapping> All => mappings;

    public bool AnyHash => anyHash;

    /// <summary>The names of the states.</summary>
    public IEnumerable<string> States => _byState.Select(static group => group.Key);

    /// <exception cref="AdminException">A mapping is malformed, or contradicts another one.</exception>
    public static StateMappings Parse(IEnumerable<string> texts, bool anyHash)
    {
        List<StateMapping> all = [.. texts.Select(StateMapping.Parse).Distinct()];
        var twice = all.GroupBy(static one => (one.State, one.Kind, Class: one.Class ?? StateMapping.AnyClass))
            .FirstOrDefault(static group => group.Count() > 1);
        return twice is null ? new(all, anyHash) : throw AdminException.Invalid(
            $"State '{ShellText.Escape(twice.Key.State)}' has two grain types with the same kind of keys. Add the " +
            "class of the state to each, such as state=order:guid:Order and state=customer:guid:Customer.");
    }

    /// <summary>Compares a row with each mapping that takes its state and its class. None means unmapped.</summary>
    public List<RowOwner> Match(StockRow row)
    {
        var hasher = row.FindKeyHasher() ?? (anyHash ? StockHasher.Other : StockHasher.Default);
        if (StateMapping.FindBuiltIn(row) is { } builtIn)
        {
            return [Compare(builtIn)];
        }

        // Nothing shows the class of a cleared state. All types with this key have shared its row.
        var owners = _byState[row.State].Select(Compare).ToList();
        var named = owners.FindAll(one => row.IsCleared || (one.Mapping.Class is { } name && row.Class.IsCalled(name)));
        return row.IsCleared || named.Exists(static one => one.Match is not KeyMatch.Differs) ? named
            : [.. named, .. owners.Where(static one => one.Mapping.Class is null or StateMapping.AnyClass)];

        RowOwner Compare(StateMapping mapping) => new(mapping, row.Key.Match(mapping.Kind, hasher, mapping.Digits));
    }

    /// <summary>Returns the only owner with a grain. If that is not certain, returns null and the reason.</summary>
    public static (RowOwner? Owner, string? Problem) Choose(List<RowOwner> owners) =>
        owners.FindAll(static one => one.Match is not KeyMatch.Differs) switch
        {
            [{ Match: KeyMatch.CannotTell unclear }] => (null, unclear.Reason),
            [var only] => (only, null),
            [] => (null, string.Join("; ", owners.Select(static one =>
                $"no key of {one.Mapping.Type}: {((KeyMatch.Differs)one.Match).Reason}"))),
            var several =>
                (null, $"it may belong to {string.Join(" or ", several.Select(static one => one.Mapping.Type))}"),
        };
}
