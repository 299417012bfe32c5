namespace CasPaxos.Orleans.Admin;

/// <summary>Judges the spelling of a grain type by the names of its state. Pure.</summary>
internal static class GrainNames
{
    /// <summary>Shorter words often differ in one letter, as cart and card do.</summary>
    private const int LettersMin = 5;

    /// <summary>Returns the grain type that a state or its class suggests: basket for BasketState.</summary>
    public static string Guess(string name)
    {
        var guess = name.ToLowerInvariant();
        foreach (var ending in (string[])["state", "data", "grain"])
        {
            guess = guess.EndsWith(ending, StringComparison.Ordinal) ? guess[..^ending.Length] : guess;
        }

        return guess;
    }

    /// <summary>True for two forms of a word, such as order and orders, or schedule and scheduler.</summary>
    public static bool AreRelated(string one, string other) => one.Length < other.Length
        ? AreRelated(other, one)
        : one is [.. var stem, 's' or 'r' or 'd' or (>= '0' and <= '9')] && stem == other;

    /// <summary>True if one letter is added, missing or wrong, or if two neighbours are swapped.</summary>
    public static bool IsTypo(string written, string meant)
    {
        var same = written.AsSpan().CommonPrefixLength(meant);
        var left = written[same..];
        var right = meant[same..];
        while (left is [.., var last] && right.EndsWith(last))
        {
            left = left[..^1];
            right = right[..^1];
        }

        return meant.Length >= LettersMin
            && (Math.Max(left.Length, right.Length) == 1 || (left is [var a, var b] && right == $"{b}{a}"));
    }
}
