using System.Net.Sockets;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Databases;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>
/// Translates a failed statement into an exception that says whether the statement may have taken effect (rule 11). If
/// this is not certain, it says that it may.
/// </summary>
internal static class PostgresFailures
{
    /// <summary>The functions raise it if the database holds another acceptor than the caller expects.</summary>
    public const string WrongIdentity = "CP001";

    /// <summary>
    /// The functions raise it if the server was restarted or replaced since it was admitted. New connections admit it
    /// again.
    /// </summary>
    public const string NotAdmitted = "CP005";

    /// <summary>An init gets it if the tables have rows.</summary>
    public const string NotEmpty = "CP007";

    /// <summary>The functions raise it for a call that no correct client sends.</summary>
    private const string Malformed = "CP003";

    /// <summary>True if the server works, but one call of the batch is malformed.</summary>
    public static bool IsMalformed(Exception? failure) => failure is PostgresException { SqlState: Malformed };

    /// <summary>True if the login lacks a right.</summary>
    public static bool IsMissingRight(Exception? failure) =>
        failure is PostgresException { SqlState: PostgresErrorCodes.InsufficientPrivilege, InvariantSeverity: "ERROR" };

    /// <summary>
    /// True if no server has accepted the connection, or answered in time. The error of a socket that was connected
    /// comes inside an <see cref="IOException"/>.
    /// </summary>
    public static bool IsUnanswered(Exception failure) =>
        IsTimeout(failure) || failure is SocketException or NpgsqlException { InnerException: SocketException };

    /// <summary>True if storage failed. Bugs of the caller and cancellations are no storage failures.</summary>
    public static bool IsStorageTrouble(Exception failure) =>
        failure is NpgsqlException || DatabaseFailures.IsConnectionTrouble(failure);

    /// <summary>True if a table, a function or the schema of the acceptor is missing.</summary>
    public static bool IsMissingObject(PostgresException failure) => failure.SqlState
        is PostgresErrorCodes.UndefinedTable or PostgresErrorCodes.UndefinedFunction
        or PostgresErrorCodes.InvalidSchemaName or PostgresErrorCodes.UndefinedColumn;

    /// <summary>
    /// True if the existing connections are suspect: the server was lost, or its objects have changed.
    /// </summary>
    /// <remarks>
    /// This includes calls that the functions refused and calls that lacked a right: the next call of the same
    /// statement on this connection would fail too.
    /// </remarks>
    public static bool SpoilsConnections(Exception failure) => failure is not PostgresException answer
        || answer.InvariantSeverity != "ERROR" || answer.SqlState[..2] is not ("57" or "55" or "40" or "53" or "CP")
        || answer.SqlState is WrongIdentity or Malformed or NotAdmitted;

    /// <summary>Creates the exception that an acceptor throws for a storage failure.</summary>
    /// <param name="place">The slot and its address, for the message.</param>
    /// <param name="failure">What was thrown.</param>
    /// <param name="sent">False if the statement certainly did not leave this process.</param>
    public static AcceptorUnavailableException Describe(string place, Exception failure, bool sent)
    {
        if (failure is AcceptorUnavailableException known)
        {
            return known;
        }

        // An ordinary error rolled the statement back. A fatal error ends the session, perhaps just after the commit.
        var mayHaveTakenEffect = sent && failure is not PostgresException { InvariantSeverity: "ERROR" };
        return new AcceptorUnavailableException($"{place}: {Reason(failure, sent)}", mayHaveTakenEffect, failure);
    }

    /// <summary>Describes a storage failure, without the slot.</summary>
    /// <param name="failure">What was thrown.</param>
    /// <param name="sent">False if the statement certainly did not leave this process.</param>
    public static string Reason(Exception failure, bool sent)
    {
        if (failure is PostgresException answer)
        {
            return $"{answer.MessageText} (SQLSTATE {answer.SqlState}).{Advice(answer, sent)}";
        }

        var causes = DatabaseFailures.Causes(failure);
        var what = IsTimeout(failure)
            ? sent ? "no answer in time" : "no connection in time"
            : sent ? $"the connection was lost ({causes})" : $"no connection ({causes})";
        return $"{what}.";
    }

    public static bool IsTimeout(Exception failure) =>
        failure is OperationCanceledException or TimeoutException || failure.InnerException is TimeoutException;

    /// <summary>Adds what to do, where the server's message does not say it.</summary>
    private static string Advice(PostgresException answer, bool sent) => answer.SqlState switch
    {
        PostgresErrorCodes.InsufficientPrivilege or PostgresErrorCodes.UndefinedFunction
            when answer.MessageText.Contains("pg_control_system", StringComparison.Ordinal) =>
            " An acceptor needs pg_control_system() to identify its server. A superuser can allow it: GRANT " +
            "EXECUTE ON FUNCTION pg_control_system() TO the login. A managed server without it cannot hold a replica.",
        PostgresErrorCodes.InsufficientPrivilege
            when !sent && answer.MessageText.Contains("caspaxos", StringComparison.Ordinal) =>
            " Let an administrator run: GRANT caspaxos_acceptor, caspaxos_eraser TO the login.",
        PostgresErrorCodes.UndefinedObject when !sent => " PostgreSQL 14 or later is required.",
        PostgresErrorCodes.ReadOnlySqlTransaction => $" {ServerFacts.ReadOnlyRemedy}",
        WrongIdentity => Refusal,
        _ => sent && IsMissingObject(answer) ? Refusal : "",
    };

    private const string Refusal =
        " The acceptor's tables were dropped, emptied, restored or swapped, so it may have lost promises and " +
        "does not serve. Give the replica a new, empty database as a new member; never restore an old one.";
}
