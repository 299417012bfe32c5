namespace CasPaxos.Registers;

/// <summary>
/// What the readers of typed values share. Settings, flags and the console use the same reader for each kind of value.
/// </summary>
internal static class TypedText
{
    /// <summary>Removes white space and a byte order mark.</summary>
    public static string Trim(string text) => text.Trim().Trim('\uFEFF').Trim();

    /// <summary>Also removes a pair of quotes, which files of environment variables often pass on.</summary>
    public static string Plain(string text) =>
        Trim(text) is var trimmed && trimmed is ['"', .., '"'] or ['\'', .., '\''] ? Trim(trimmed[1..^1]) : trimmed;
}
