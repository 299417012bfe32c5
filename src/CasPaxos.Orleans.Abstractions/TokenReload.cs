using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;

namespace CasPaxos.Orleans;

/// <summary>Replaces the token of a running client when it changes in the configuration.</summary>
internal sealed partial class TokenReload : IDisposable
{
    private readonly Lock _lock = new();
    private readonly ILogger _logger;
    private readonly IDisposable[] _changes;
    private string? _configured; // A token that the application sets later stays, until this one changes.

    public TokenReload(
        IOptions<GrainRegisterClientOptions> options,
        IOptionsFactory<GrainRegisterClientOptions> changed,
        IEnumerable<IOptionsChangeTokenSource<GrainRegisterClientOptions>> sources,
        ILogger<TokenReload> logger)
    {
        (Options, _logger) = (options.Value, logger);
        _configured = changed.Create("").Token;
        _changes =
        [
            .. sources.DistinctBy(source => source.GetChangeToken())
                .Select(source => ChangeToken.OnChange(source.GetChangeToken, () => Replace(changed))),
        ];
    }

    /// <summary>The options of the client, with the current token.</summary>
    public GrainRegisterClientOptions Options { get; }

    public void Dispose() => Array.ForEach(_changes, change => change.Dispose());

    private void Replace(IOptionsFactory<GrainRegisterClientOptions> changed)
    {
        lock (_lock)
        {
            try
            {
                if (changed.Create("").Token is var token && token == _configured)
                {
                    return;
                }

                if (string.IsNullOrEmpty(token))
                {
                    // The file may be incomplete while it is written.
                    LogKept("The token was removed. Restart the client if it is to send none.");
                    return;
                }

                Options.Token = _configured = token;
                LogReplaced();
            }
            catch (OrleansConfigurationException wrong)
            {
                LogKept(wrong.Message);
            }
        }
    }

    [LoggerMessage(5100, LogLevel.Information, "The token of this client has changed.")]
    private partial void LogReplaced();

    [LoggerMessage(5101, LogLevel.Error, "The client keeps its token, although its settings have changed. {Problem}")]
    private partial void LogKept(string problem);
}
