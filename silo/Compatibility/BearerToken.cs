using System.Security.Cryptography;
using System.Text;
using CasPaxos.Orleans.Access;

namespace CasPaxos.Silo;

/// <summary>
/// The setting <c>Silo:BearerToken</c> of release b524865: one token that every caller of the HTTP API must send. It is
/// not turned into an access rule, because rules apply to Orleans clients too, and those have never sent it.
/// </summary>
internal sealed partial class BearerToken
{
    /// <summary>The path of the setting.</summary>
    public const string Setting = $"{SiloHostOptions.Section}:BearerToken";

    private const int LengthMin = 16;

    private readonly byte[] _digest;

    private BearerToken(string token) => _digest = Digest(token);

    /// <summary>Returns the token of a starting silo; null if it has none.</summary>
    public static BearerToken? Read(IConfiguration configuration, ILogger logger)
    {
        if (configuration[Setting] is not { } token)
        {
            return null;
        }

        LogOutdated(logger);
        return new BearerToken(token);
    }

    /// <summary>Reports a wrong token, and settings with which callers could go around it.</summary>
    /// <returns>True if the setting exists.</returns>
    public static bool Check(IConfiguration configuration, SiloHostOptions options, bool hasRules, List<string> errors)
    {
        var section = configuration.GetSection(Setting);
        if (section.Value is null && !section.GetChildren().Any())
        {
            return false;
        }

        var token = section.Value?.Trim() ?? "";
        if (token.Length < LengthMin || token.Any(letter => letter is < '!' or > '~'))
        {
            errors.Add($"{Setting}: needs at least {LengthMin} characters of printable ASCII without blanks.");
        }

        if (options.Console && !hasRules)
        {
            errors.Add(
                $"{Setting}: does not protect the console. Move the token to a rule in CasPaxos:Access, or turn " +
                $"{SiloHostOptions.Section}:{nameof(options.Console)} off.");
        }

        return true;
    }

    /// <summary>Identifies a caller of the HTTP API; null if the access rules must do that.</summary>
    /// <param name="token">The caller's token; null for none.</param>
    /// <param name="remote">The caller's address.</param>
    /// <param name="hasRules">True if there are access rules too.</param>
    public Caller? Identify(string? token, object remote, bool hasRules) =>
        token is not null && CryptographicOperations.FixedTimeEquals(Digest(token), _digest)
            ? Caller.Anybody(remote) with { Name = Setting }
            : hasRules ? null
            : new Caller(Name: null, remote, Grants: [], $"This silo serves only callers that send its {Setting}.");

    // Digests have one length, so the time of a comparison reveals nothing. A file often ends with a line break.
    private static byte[] Digest(string token) => SHA256.HashData(Encoding.UTF8.GetBytes(token.Trim()));

    [LoggerMessage(7200, LogLevel.Warning,
        "Silo:BearerToken protects only the HTTP API, and without https it is sent unencrypted. Rules in " +
        "CasPaxos:Access replace it: see docs/older-releases.md.")]
    private static partial void LogOutdated(ILogger logger);
}
