namespace CasPaxos.Registers;

/// <summary>
/// Makes a secret that was saved with a line break, blanks or a byte order mark the same as the bare one. Secrets
/// cannot simply be trimmed: release 0.8 proves two secrets only as they were given, with every character.
/// </summary>
internal static class SecretForms
{
    private const int ProofsMax = 2; // The other side refuses more.
    private const int LengthMin = 32;

    /// <summary>The secret without the characters around it, unless this would make it too short.</summary>
    public static string Bare(string secret) =>
        secret.Trim().Trim('\uFEFF').Trim() is { Length: >= LengthMin } bare ? bare : secret;

    /// <summary>The forms to prove: the secrets as they were given, and the bare one if there is room.</summary>
    public static IEnumerable<string> ToProve(IEnumerable<string> secrets) =>
        secrets.Concat(secrets.Select(Bare)).Distinct().Take(ProofsMax);

    /// <summary>The forms to accept. A party with two secrets has no room to prove the bare ones.</summary>
    public static IEnumerable<string> ToAccept(IEnumerable<string> secrets) =>
        secrets.Concat(secrets.Select(Bare).SelectMany(bare => new[] { bare, $"{bare}\n", $"{bare}\r\n" })).Distinct();
}
