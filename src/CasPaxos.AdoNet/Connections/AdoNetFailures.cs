using System.Data.Common;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Databases;

namespace CasPaxos.AdoNet;

/// <summary>Turns a driver's failure into one that says whether a write may have taken effect (rule 11).</summary>
internal static class AdoNetFailures
{
    // MySQL and SQL Server give these errors also for a database that does not exist.
    private const int NoAccess = 1044;
    private const int CannotOpen = 4060;

    /// <summary>True if the database or the way to it has failed, or if its tables cannot be understood.</summary>
    public static bool IsStorageTrouble(Exception failure) =>
        failure is DbException or InvalidDataException || DatabaseFailures.IsConnectionTrouble(failure);

    /// <summary>True if a command has reached a server that is not as it was examined.</summary>
    /// <remarks>A write may still have taken effect, because a proxy may have sent it to the former server.</remarks>
    public static bool IsOtherServer(Exception? failure) =>
        AdoNetDriver.NumberOf(failure) is MySqlDialect.OtherServer or SqlServerDialect.OtherServer;

    /// <summary>The messages of a failure and of its causes, with advice that fits its driver.</summary>
    public static string Causes(Exception failure) => AdoNetDriver.Find(failure.GetType()) is { } driver
        ? DatabaseFailures.Causes(failure, driver.CertificateRemedy)
        : DatabaseFailures.Causes(failure);

    /// <param name="place">The replica and its address.</param>
    /// <param name="failure">What was thrown.</param>
    /// <param name="mayHaveTakenEffect">False only if nothing was written, and nothing will be.</param>
    public static AcceptorUnavailableException Describe(string place, Exception failure, bool mayHaveTakenEffect) =>
        new(
            failure switch
            {
                InvalidDataException => $"{place} refuses to serve: {failure.Message}",
                TimeoutException or OperationCanceledException => $"{place}: no answer in time.",
                _ when IsOtherServer(failure) =>
                    $"{place}: its connection leads to another server now, or the server was restarted or has other " +
                    "settings. The next connection examines it again.",
                _ when AdoNetDriver.NumberOf(failure) is NoAccess or CannotOpen =>
                    $"{place}: {Causes(failure)}. Check that the database exists, and that the " +
                    "login may use it.",
                _ => $"{place}: {Causes(failure)}.",
            },
            mayHaveTakenEffect,
            failure);
}
