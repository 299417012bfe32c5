using Microsoft.Extensions.Logging;

namespace CasPaxos.Grpc.Serving;

/// <summary>
/// Logs the problems of a node's clients. Events that unauthenticated clients can cause are logged at most once a
/// second, so that nobody can fill the log.
/// </summary>
internal sealed partial class ServerLog(ILogger<AcceptorServer> logger, TimeProvider time)
{
    private readonly LogThrottle _refusals = new(time);
    private readonly LogThrottle _ends = new(time);

    public void Refused(string peer, string problem)
    {
        if (_refusals.Admit() is { } before)
        {
            LogRefused(peer, problem, before);
        }
    }

    public void Malformed(string peer, string problem)
    {
        if (_ends.Admit() is { } before)
        {
            LogMalformed(peer, problem, before);
        }
    }

    [LoggerMessage(2020, LogLevel.Warning,
        "A session of {Peer} is refused: {Problem}. {Before} earlier refusals were not logged.")]
    private partial void LogRefused(string peer, string problem, int before);

    [LoggerMessage(2021, LogLevel.Warning,
        "A session of {Peer} is ended: {Problem} {Before} earlier events of this kind were not logged.")]
    private partial void LogMalformed(string peer, string problem, int before);

    [LoggerMessage(2022, LogLevel.Error, "The store failed to answer a request of the kind {Kind}.")]
    public partial void Failed(string kind, Exception failure);
}
