using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using CasPaxos.Registers;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans.Access;

/// <summary>The rights for all keys with a prefix.</summary>
internal readonly record struct AccessGrant(string Prefix, AccessRights Rights);

/// <summary>The access rules, prepared for lookups. It contains digests instead of tokens.</summary>
internal sealed class AccessRules
{
    private const string CommonName = "2.5.4.3";

    private readonly Entry[] _entries;

    public AccessRules(IEnumerable<CasPaxosAccessRule> rules) => _entries = [.. rules.Select(Entry.Of)];

    /// <summary>Returns a text for each rule. Equal rules have the same one, however they are written.</summary>
    public IEnumerable<string> Describe() => _entries.Select(static one => $"{one.Name} {one.Secret} {one.Grant}");

    /// <summary>Finds the owner of a token and its rights. The name is null if nobody has this token.</summary>
    public (string? Name, AccessGrant[] Grants) Find(string token)
    {
        // The time of this search must reveal nothing about the tokens. So it compares digests, which have the same
        // length, in constant time, and it always goes through all rules.
        // A rule may also have the digest of a token's file, with the line break that the caller has left out.
        byte[][] forms = [.. SecretForms.ToAccept([token]).Select(Encoding.UTF8.GetBytes).Select(SHA256.HashData)];
        return Find(entry => entry.Token is { } known
            && forms.Aggregate(false, (found, form) => found | CryptographicOperations.FixedTimeEquals(form, known)));
    }

    /// <summary>Finds the owner of a certificate that the connection has verified.</summary>
    public (string? Name, AccessGrant[] Grants) Find(X509Certificate2 certificate)
    {
        var fingerprint = certificate.GetCertHash(HashAlgorithmName.SHA256);
        var names = NamesOf(certificate).ToList();
        return Find(entry => entry.Certificate is { } name
            && (entry.Fingerprint?.AsSpan().SequenceEqual(fingerprint) ?? names.Contains(name)));
    }

    /// <summary>Reports every invalid rule, without its secrets.</summary>
    public static void Check(IList<CasPaxosAccessRule> rules, string setting, ValidateOptionsResultBuilder errors)
    {
        for (var i = 0; i < rules.Count; i++)
        {
            Check(rules[i], $"{setting}:{i}", errors);
        }

        var shared = rules.Select(rule => (rule.Name, Secret: Entry.Of(rule).Secret)).Distinct()
            .Where(rule => rule.Secret is not null)
            .GroupBy(rule => rule.Secret)
            .Where(same => same.Count() > 1);
        foreach (var same in shared)
        {
            errors.AddError(
                $"{string.Join(" and ", same.Select(rule => $"'{rule.Name}'"))} have the same token or certificate. " +
                "Give each principal its own, so that the audit log can tell them apart.",
                setting);
        }
    }

    /// <summary>A token from a file often ends in a line break, which HTTP cannot carry.</summary>
    public static byte[] Digest(string token) => SHA256.HashData(Encoding.UTF8.GetBytes(SecretForms.Bare(token)));

    private (string? Name, AccessGrant[] Grants) Find(Predicate<Entry> fits)
    {
        var found = Array.FindAll(_entries, fits);
        return found.Length == 0 ? (null, []) : (found[0].Name, Array.ConvertAll(found, entry => entry.Grant));
    }

    /// <summary>
    /// Returns the common names and DNS names of a certificate. <see cref="X509Certificate2.GetNameInfo"/> is
    /// unsuitable: if there is no common name, it returns another part of the subject.
    /// </summary>
    private static IEnumerable<string> NamesOf(X509Certificate2 certificate) =>
    [
        .. certificate.SubjectName.EnumerateRelativeDistinguishedNames()
            .Where(part => !part.HasMultipleElements && part.GetSingleElementType().Value == CommonName)
            .Select(part => part.GetSingleElementValue()).OfType<string>(),
        .. certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
            .SelectMany(names => names.EnumerateDnsNames()),
    ];

    private static void Check(CasPaxosAccessRule rule, string setting, ValidateOptionsResultBuilder errors)
    {
        if (string.IsNullOrWhiteSpace(rule.Name))
        {
            errors.AddError("is empty. The audit log needs it.", $"{setting}:{nameof(rule.Name)}");
        }

        var shown = new[] { rule.Token, rule.TokenSha256, rule.Certificate }.Count(text => text is not null);
        if (shown != 1)
        {
            errors.AddError(
                $"has {shown} settings that identify the caller, and needs exactly one: a {nameof(rule.Token)}, a " +
                $"{nameof(rule.TokenSha256)} or a {nameof(rule.Certificate)}.",
                setting);
        }

        if (rule.Token is { } saved && SecretForms.Bare(saved) is var token
            && (token.Length < CasPaxosAccessRule.TokenLengthMin || token.Any(letter => letter is < '!' or > '~')))
        {
            errors.AddError(
                $"needs at least {CasPaxosAccessRule.TokenLengthMin} characters of printable ASCII without blanks. " +
                "'openssl rand -hex 32' creates a token.",
                $"{setting}:{nameof(rule.Token)}");
        }

        if (rule.TokenSha256 is { } digest && Entry.ParseDigest(digest.Trim()) is null)
        {
            errors.AddError("is not 64 hexadecimal digits.", $"{setting}:{nameof(rule.TokenSha256)}");
        }

        if (rule.Certificate is { } name && string.IsNullOrWhiteSpace(name))
        {
            errors.AddError("is empty.", $"{setting}:{nameof(rule.Certificate)}");
        }

        const AccessRights All = AccessRights.Read | AccessRights.Write | AccessRights.Admin;
        if (rule.Rights == AccessRights.None || (rule.Rights & ~All) != 0)
        {
            errors.AddError(
                "must be Read, Write or Admin, or several of them.", $"{setting}:{nameof(rule.Rights)}");
        }

        if (rule.Rights.HasFlag(AccessRights.Admin) && rule.Prefix.Length > 0)
        {
            errors.AddError(
                $"is '{rule.Prefix}', but Admin applies to the whole cluster. Grant it in a rule without a prefix.",
                $"{setting}:{nameof(rule.Prefix)}");
        }
    }

    /// <param name="Name">The name of the principal.</param>
    /// <param name="Token">The digest of its token; null for a certificate.</param>
    /// <param name="Certificate">The name in its certificate, or the fingerprint; null for a token.</param>
    /// <param name="Fingerprint">The bytes of the fingerprint; null if it is a name.</param>
    /// <param name="Grant">Its rights.</param>
    private sealed record Entry(
        string Name, byte[]? Token, string? Certificate, byte[]? Fingerprint, AccessGrant Grant)
    {
        /// <summary>Identifies the token or certificate. Equal for rules that match the same callers.</summary>
        public string? Secret => (Token ?? Fingerprint) is { } digest ? Convert.ToHexString(digest) : Certificate;

        public static Entry Of(CasPaxosAccessRule rule) => new(
            rule.Name,
            rule.Token is { } token ? Digest(token) : ParseDigest(rule.TokenSha256?.Trim()),
            rule.Certificate,
            ParseDigest(rule.Certificate?.Replace(":", "", StringComparison.Ordinal)),
            new AccessGrant(
                rule.Prefix,
                rule.Rights.HasFlag(AccessRights.Write) ? rule.Rights | AccessRights.Read : rule.Rights));

        public static byte[]? ParseDigest(string? text) =>
            text?.Length == 2 * SHA256.HashSizeInBytes && text.All(char.IsAsciiHexDigit)
                ? Convert.FromHexString(text)
                : null;
    }
}
