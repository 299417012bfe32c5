namespace CasPaxos.Orleans.Admin;

/// <summary>The hashers that the operator has named as the present ones of the storages.</summary>
internal sealed class HasherChoice
{
    private readonly Dictionary<string, StockHasher> _ofStates = new(StringComparer.Ordinal);
    private StockHasher? _ofAll;

    /// <summary>Reads texts of the form <c>[NAME=]HASHER</c>.</summary>
    /// <exception cref="AdminException">A text is malformed, or contradicts another one.</exception>
    public static HasherChoice Parse(IEnumerable<string> texts)
    {
        var choice = new HasherChoice();
        foreach (var text in texts)
        {
            var equals = text.LastIndexOf('=');
            var named = Array.FindAll(Enum.GetValues<StockHasher>(), one => NameOf(one) == text[(equals + 1)..]);
            if (named is not [var hasher]
                || (equals < 0 ? choice._ofAll is not null : !choice._ofStates.TryAdd(text[..equals], hasher)))
            {
                throw AdminException.Invalid(
                    $"--hasher '{ShellText.Escape(text)}' must be default, orleans3 or other. Give it once for all " +
                    "states, or once for each state, such as cart=orleans3.");
            }

            if (equals < 0)
            {
                choice._ofAll = hasher;
            }
        }

        return choice;
    }

    public static string NameOf(StockHasher hasher) => hasher.ToString().ToLowerInvariant();

    /// <summary>Returns null if grains see a row. Otherwise it is outdated, or the operator must decide.</summary>
    /// <param name="row">The row.</param>
    /// <param name="found">The hashers of all rows of its grain type and state.</param>
    /// <param name="hasChanged">True if any state of its service has rows of several hashers.</param>
    public (RowResult Result, string? Reason)? Judge(StockRow row, List<StockHasher> found, bool hasChanged)
    {
        var isNamed = _ofStates.TryGetValue(row.State, out var ofState);
        return (isNamed ? ofState : _ofAll) switch
        {
            null when !hasChanged => null,
            null => Refuse(
                "the table has rows of several hashers, and grains see only those of the present one. Add --hasher " +
                "orleans3 if the storage has UseOrleans3CompatibleHasher, or else --hasher default"),
            { } present when present == row.Hasher => found.Count(one => one == present) == 1 ? null
                : Refuse("this state has rows of several unknown hashers. Delete the outdated ones in the table"),
            { } present when isNamed || found.Contains(present) => (RowResult.Outdated, null),

            // It may belong to another storage, with a hasher of its own.
            { } present => Refuse(
                $"no row of this grain type has the hasher {NameOf(present)}. If its grains see their states, import " +
                $"it with --hasher {row.State}={NameOf(row.Hasher)}. To leave them out, add --hasher " +
                $"{row.State}={NameOf(present)}"),
        };

        static (RowResult, string?)? Refuse(string reason) => (RowResult.Refused, reason);
    }
}
