using System.Security.Cryptography.X509Certificates;
using CasPaxos.Orleans.Connections;
using CasPaxos.Orleans.Validation;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;

namespace CasPaxos.Orleans.Access;

/// <summary>
/// Identifies callers from outside the cluster by the rules in <c>CasPaxos:Access</c>. Changes of these rules in the
/// configuration take effect at once. If the new rules are invalid, the old ones stay in force. If all rules are
/// removed, nobody is admitted.
/// </summary>
internal sealed partial class AccessControl : IDisposable
{
    private readonly AuditLog _audit;
    private readonly ILogger _logger;
    private readonly FailureThrottle _throttle;
    private readonly IDisposable[] _changes;
    private readonly bool _trustsClients;
    private volatile AccessRules _rules;
    private volatile bool _isOpen;

    public AccessControl(
        IOptions<CasPaxosOptions> options,
        IOptionsFactory<CasPaxosOptions> changed,
        IEnumerable<IOptionsChangeTokenSource<CasPaxosOptions>> sources,
        IServiceProvider services,
        AuditLog audit,
        ILogger<AccessControl> logger,
        TimeProvider? time = null)
    {
        (_audit, _logger, _throttle) = (audit, logger, new FailureThrottle(time ?? TimeProvider.System));
        _rules = new AccessRules(options.Value.Access);
        _isOpen = options.Value.Access.Count == 0;
        _trustsClients = options.Value.AllowOpenSiloPort || SiloPort.ForSilos(services).OpenAddress is null;
        _changes =
        [
            .. sources.DistinctBy(source => source.GetChangeToken()) // Sections of one configuration change together.
                .Select(source => ChangeToken.OnChange(source.GetChangeToken, () => Replace(changed))),
        ];
    }

    /// <summary>True if the silo has had no rules since its start. Callers then need no credentials.</summary>
    public bool IsOpen => _isOpen;

    /// <summary>The rules that are in force.</summary>
    public AccessRules Rules => _rules;

    /// <summary>Identifies a caller.</summary>
    /// <param name="token">The caller's token; null for none.</param>
    /// <param name="certificate">
    /// The certificate of its connection; null for none. It is used only if there is no token.
    /// </param>
    /// <param name="remote">The caller's address, or the id of an Orleans client.</param>
    /// <param name="count">
    /// False for calls that unknown callers may make: they are then not logged or counted as failures.
    /// </param>
    public Caller Identify(string? token, X509Certificate2? certificate, object remote, bool count = true)
    {
        if (_isOpen)
        {
            return Caller.Anybody(remote);
        }

        var rules = _rules;
        var (name, grants) = token is not null ? rules.Find(token)
            : certificate is not null ? rules.Find(certificate)
            : (null, []);
        if (name is not null)
        {
            return new Caller(name, remote, grants);
        }

        if (count && !_throttle.Admit(remote))
        {
            const string Many = "Too many calls from this address were not recognised. Try again in a minute.";
            return new Caller(null, remote, [], Many, MustWait: true);
        }

        var problem = token is not null ? "The token is unknown."
            : certificate is not null ? "No rule names the certificate."
            : "The caller has sent neither a token nor a certificate. An Orleans client sets CasPaxos:Client:Token.";
        if (count)
        {
            _audit.Unrecognised(remote, problem);
        }

        return new Caller(
            null, remote, [], $"{problem} This silo serves only callers that a rule in CasPaxos:Access names.");
    }

    /// <summary>Identifies an Orleans client.</summary>
    /// <param name="token">The client's token; null for none.</param>
    /// <param name="client">The sender of its call.</param>
    /// <param name="connections">The clients of this silo's gateway.</param>
    public Caller IdentifyClient(string? token, GrainId? client, IClientConnections connections)
    {
        var connection = client is { } id ? connections.Find(id) : null;
        var remote = connection?.Remote ?? (object?)client ?? "a client without an id";
        if (_isOpen && !_trustsClients)
        {
            // This silo has started without a rule because its own gateway is closed. Another silo's may be open.
            const string NoRule = "Other machines can reach this silo, so clients need a rule in CasPaxos:Access.";
            return new Caller(null, remote, [], NoRule);
        }

        return Identify(token, connection?.Certificate, remote);
    }

    public void Dispose() => Array.ForEach(_changes, change => change.Dispose());

    private void Replace(IOptionsFactory<CasPaxosOptions> options)
    {
        IList<CasPaxosAccessRule> changed;
        try
        {
            var all = options.Create(Options.DefaultName);
            SettingsWarnings.Log(all, _logger);
            changed = all.Access;
        }
        catch (OrleansConfigurationException wrong)
        {
            LogWrong(wrong.Message);
            return;
        }

        var errors = new ValidateOptionsResultBuilder();
        AccessRules.Check(changed, nameof(CasPaxosOptions.Access), errors);
        var result = errors.Build();
        if (result.Failed)
        {
            LogWrong(result.FailureMessage);
        }
        else if (changed.Count > 0 || !_isOpen)
        {
            _rules = new AccessRules(changed);
            _isOpen = false;
            LogChanged(changed.Count);
        }
    }

    [LoggerMessage(7010, LogLevel.Information, "The access rules have changed. {Count} rules are in force.")]
    private partial void LogChanged(int count);

    [LoggerMessage(7011, LogLevel.Error,
        "The new access rules are invalid. The old ones stay in force. {Problem}")]
    private partial void LogWrong(string? problem);
}
