namespace CasPaxos.Client;

/// <summary>Creates the shell command that retries an operation with an unknown outcome.</summary>
internal static class RetryCommandLine
{
    /// <summary>
    /// Returns the same command line with the id and the position of the operation, and without passwords. Key and
    /// value stay the same, because another value would be another operation.
    /// </summary>
    /// <param name="arguments">The original arguments.</param>
    /// <param name="command">The name of the command among them.</param>
    /// <param name="unknown">The unknown outcome.</param>
    public static string Of(IReadOnlyList<string> arguments, string command, Outcome.Unknown unknown)
    {
        var words = new List<string> { "caspaxos" };
        var placed = false;
        var onlyValues = false;
        for (var i = 0; i < arguments.Count; i++)
        {
            var argument = arguments[i];
            onlyValues |= argument == "--";
            var end = argument.IndexOfAny(['=', ':']);
            var option = onlyValues ? "" : end < 0 ? argument : argument[..end];
            if (option is "--operation-id" or "--since")
            {
                i += end < 0 ? 1 : 0; // Replaced by the new ones.
            }
            else if (ConnectionText.MaskOf(option) is { } mask)
            {
                var value = end < 0 ? arguments.ElementAtOrDefault(++i) ?? "" : argument[(end + 1)..];
                words.AddRange(mask(value).Select(masked => $"{option} {ShellText.Quote(masked)}"));
            }
            else
            {
                words.Add(ShellText.Quote(argument));
                if (!placed && argument == command)
                {
                    placed = true; // Here, because the values may follow a double dash.
                    words.Add($"--operation-id {unknown.Id} --since {unknown.RetryPosition}");
                }
            }
        }

        return string.Join(' ', words);
    }
}
