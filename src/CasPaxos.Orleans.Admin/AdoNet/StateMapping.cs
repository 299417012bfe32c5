using System.Globalization;
using System.Text.RegularExpressions;

namespace CasPaxos.Orleans.Admin;

/// <summary>Assigns the rows of a state to grains. Rows have neither a grain type nor a kind of key.</summary>
/// <param name="State">The name of the state.</param>
/// <param name="Type">The grain type.</param>
/// <param name="Kind">The kind of its keys.</param>
/// <param name="Class">The class of the payloads, or <see cref="AnyClass"/>; null if all must have the same.</param>
/// <param name="Digits">The width to which text keys that look like numbers are padded; null if it is unknown.</param>
internal sealed partial record StateMapping(string State, string Type, KeyKind Kind, string? Class, int? Digits = null)
{
    /// <summary>Takes the payloads of all classes that no other mapping names.</summary>
    public const string AnyClass = "*";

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

    /// <summary>Reads <c>NAME=GRAINTYPE:KEYKIND[/DIGITS][:CLASS]</c>.</summary>
    /// <exception cref="AdminException">The text is malformed.</exception>
    public static StateMapping Parse(string text)
    {
        var parts = Form().Match(text).Groups;
        if (!Kinds.TryGetValue(parts["kind"].Value, out var kind))
        {
            throw AdminException.Invalid(
                $"'{ShellText.Escape(text)}' is not NAME=GRAINTYPE:KEYKIND, such as cart=basket:string. KEYKIND must " +
                $"be one of {string.Join(", ", Kinds.Keys)}. A kind of strings may end with /1 to /99.");
        }

        return new(
            parts["state"].Value,
            parts["type"].Value,
            kind,
            parts["class"].Success ? parts["class"].Value : null,
            parts["digits"].Success ? int.Parse(parts["digits"].Value, CultureInfo.InvariantCulture) : null);
    }

    /// <summary>Returns the mapping of a row of one of Orleans' own grains; null for any other row.</summary>
    public static StateMapping? FindBuiltIn(StockRow row)
    {
        var type = (row.State, row.Class.FullName) switch
        {
            (OrleansInternals.Subscriptions.StateName, _) => OrleansInternals.Subscriptions.GrainType,
            ("state", "Orleans.Runtime.Versions.VersionStoreGrainState") => "versionstore",

            // The key begins with a length, unless it names another storage than PubSubStore.
            ("chk", "Orleans.Streams.StreamCheckpointerGrainState") =>
                row.Key.Extension is [>= '0' and <= '9', ..] ? "stream.checkpoint" : "stream.checkpoint.configured",
            _ => null,
        };
        return type is null ? null : new(row.State, type, KeyKind.String, AnyClass);
    }

    /// <summary>Returns the value of the option.</summary>
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"{State}={Type}:{Kinds.First(one => one.Value == Kind).Key}{(Digits is null ? "" : "/")}{Digits}" +
        $"{(Class is null ? "" : ":")}{Class}");

    [GeneratedRegex(
        @"\A(?<state>.+)=(?<type>[^=]+):((?<kind>string(-lower|-upper)?)(/(?<digits>[1-9][0-9]?))?" +
        @"|(?<kind>(integer|guid)(\+string)?))(:(?<class>[^:=]+))?\z",
        RegexOptions.Singleline | RegexOptions.ExplicitCapture)]
    private static partial Regex Form();
}
