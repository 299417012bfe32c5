using System.Text.RegularExpressions;

namespace CasPaxos.Registers.Backups;

/// <summary>How much a line of a key file looks like a key, the least first.</summary>
internal enum KeyLikeness
{
    /// <summary>Only punctuation, like the underline of a title.</summary>
    Ruler,

    /// <summary>Text with blanks: a title or a passphrase.</summary>
    Sentence,

    /// <summary>Words that are joined by punctuation: a name or a passphrase.</summary>
    Name,

    Generated,
}

/// <summary>A line of a key file that is long enough for a key.</summary>
/// <param name="Number">As an editor counts.</param>
/// <param name="Text">The line, without the blanks around it.</param>
internal sealed partial record KeyLine(int Number, string Text)
{
    /// <summary>The key without quotes, a label such as <c>KEY=</c>, or a comment after it.</summary>
    public string Key => Decorated().Match(Text) is { Success: true } match ? match.Groups["key"].Value : Text;

    public KeyLikeness Likeness => Key switch
    {
        var key when !key.Any(char.IsAsciiLetterOrDigit) => KeyLikeness.Ruler,
        var key when key.Contains(' ', StringComparison.Ordinal) => KeyLikeness.Sentence,
        var key when Words().IsMatch(key) && Word().Count(key) > 1 && !Guid.TryParse(key, out _) => KeyLikeness.Name,
        _ => KeyLikeness.Generated,
    };

    /// <summary>Never prints the key.</summary>
    public override string ToString() => $"line {Number}";

    [GeneratedRegex("""^([\w .-]*(?i:key) *[:=] *)?["']?(?<key>[A-Za-z0-9+/]{32,}={0,2})["']?[,;]?( +(#|//).*)?$""")]
    private static partial Regex Decorated();

    [GeneratedRegex(@"^(?>(([A-Z]?[a-z]{1,20})?([A-Z][a-z]{2,20})*|[A-Z]{1,20})\d{0,14}([\W_]+|$))+$")]
    private static partial Regex Words();

    [GeneratedRegex("[a-z]{4,}|[A-Z]{4,}")]
    private static partial Regex Word();
}
