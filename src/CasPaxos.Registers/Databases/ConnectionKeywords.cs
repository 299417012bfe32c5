using System.Data.Common;
using System.Text.RegularExpressions;

namespace CasPaxos.Registers.Databases;

/// <summary>Says which part of a connection string a driver cannot read. It shows no part of a password.</summary>
internal static partial class ConnectionKeywords
{
    /// <summary>Usual keywords, without their spaces. They may be named wherever they stand.</summary>
    private static readonly HashSet<string> Usual = new(StringComparer.OrdinalIgnoreCase)
    {
        "AllowPublicKeyRetrieval", "AllowUserVariables", "AllowZeroDateTime", "CharacterSet", "CharSet",
        "ConnectionTimeout", "ConnectTimeout", "ConvertZeroDateTime", "Database", "DataSource", "DefaultCommandTimeout",
        "Encrypt", "GuidFormat", "Host", "InitialCatalog", "IntegratedSecurity", "MaximumPoolSize", "MaxPoolSize",
        "MinimumPoolSize", "MinPoolSize", "MultipleActiveResultSets", "Multiplexing", "OldGuids", "Pooling", "Port",
        "SearchPath", "Server", "SslCa", "SslMode", "Timeout", "TreatTinyAsBoolean", "Trusted_Connection",
        "TrustServerCertificate", "UseAffectedRows", "User", "UserId", "Username",
        "DeferCertificateValidation", "WriteCoalescingBufferThresholdBytes",
    };

    /// <summary>True for what the drivers throw if they cannot read a connection string.</summary>
    public static bool IsUnreadable(Exception failure) => failure is ArgumentException or FormatException
        or KeyNotFoundException or OverflowException or NotSupportedException or InvalidOperationException
        or InvalidCastException;

    /// <param name="text">A connection string that the driver or <see cref="ConnectionForms"/> has refused.</param>
    /// <param name="newSettings">Returns empty settings of that driver.</param>
    /// <returns>A clause without a full stop.</returns>
    public static string Explain(string text, Func<DbConnectionStringBuilder> newSettings)
    {
        try
        {
            text = ConnectionForms.ForDriver(text);
        }
        catch (FormatException wrong)
        {
            return wrong.Message;
        }

        var pairs = new DbConnectionStringBuilder { ConnectionString = text };
        var beforePassword = Password().Split(text, count: 2)[0];
        foreach (var keyword in pairs.Keys.Cast<string>())
        {
            var pair = new DbConnectionStringBuilder();
            if (!Succeeds(() => pair[keyword] = pairs[keyword])
                || !Succeeds(() => newSettings().ConnectionString = pair.ConnectionString))
            {
                // A password with a semicolon and without quotes continues in what looks like a keyword.
                var isNamed = Usual.Contains(keyword.Replace(" ", "", StringComparison.Ordinal))
                    || (Word().IsMatch(keyword) && Find(keyword, beforePassword) is not null);
                return isNamed
                    ? $"'{Find(keyword, text) ?? keyword}' is an unknown keyword, or has a malformed value"
                    : "it has an unknown keyword or a malformed value, which is not shown because it may be a part " +
                        "of the password. A password with a semicolon needs quotes";
            }
        }

        return "it has an unknown keyword or a malformed value";
    }

    /// <summary>Returns a keyword as it was typed; null if the text lacks it.</summary>
    private static string? Find(string keyword, string text) =>
        Regex.Match(text, $@"(?<=(\A|;)\s*){Regex.Escape(keyword)}(?=\s*=)", RegexOptions.IgnoreCase)
            is { Success: true } typed ? typed.Value : null;

    private static bool Succeeds(Action step)
    {
        try
        {
            step();
            return true;
        }
        catch (Exception failure) when (IsUnreadable(failure))
        {
            return false;
        }
    }

    [GeneratedRegex(@"\A[a-z][a-z _-]{0,39}\z")]
    private static partial Regex Word();

    [GeneratedRegex(@"(?:password|pwd|psw)\s*=", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Password();
}
