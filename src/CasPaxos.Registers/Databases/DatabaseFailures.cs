using System.Net.Sockets;
using System.Security.Authentication;

namespace CasPaxos.Registers.Databases;

/// <summary>The failures that the drivers of all databases have in common, and what an operator can do.</summary>
internal static class DatabaseFailures
{
    /// <summary>The remedy for a database that will not serve again.</summary>
    public const string HowToRefill =
        "Running silos bring it back by themselves. If they do not, run 'caspaxos cluster refill --replica' with " +
        "its address. If promotions have left no quorum, use 'caspaxos cluster confirm-promotion' first.";

    /// <summary>True for what drivers throw, besides their own exceptions, if a connection has failed.</summary>
    public static bool IsConnectionTrouble(Exception failure) => failure is TimeoutException
        or SocketException or IOException or ObjectDisposedException or InvalidOperationException
        or AuthenticationException or InvalidCastException or NotSupportedException or OperationCanceledException;

    /// <summary>
    /// The messages of a failure and of its causes, each once. A driver's own message often says only that it could
    /// not connect, and neither it nor the causes quote a password.
    /// </summary>
    /// <param name="failure">What was thrown.</param>
    /// <param name="certificateRemedy">How the driver's connection string names a trusted certificate.</param>
    public static string Causes(Exception failure, string certificateRemedy = "set 'Root Certificate'")
    {
        List<string> messages = [];
        for (var each = failure; each is not null; each = each.InnerException)
        {
            var message = each.Message.ReplaceLineEndings(" ").TrimEnd('.', ' ');
            if (each is not AggregateException
                && !messages.Exists(known => known.Contains(message, StringComparison.Ordinal)))
            {
                messages.Add(message);
            }
        }

        return string.Join(": ", messages) + failure.GetBaseException() switch
        {
            SocketException { SocketErrorCode: SocketError.HostNotFound or SocketError.TryAgain or SocketError.NoData }
                => "; the host is unknown",
            AuthenticationException refusal
                when refusal.Message.Contains("remote certificate", StringComparison.Ordinal) =>
                "; the server's certificate has expired, lacks the server's name, or is from no trusted authority: " +
                certificateRemedy,
            _ => "",
        };
    }
}
