using CasPaxos.Registers;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Direct;

/// <summary>Logs the alarms of a register client (rule 21), and failed assertions.</summary>
internal static partial class AlarmLog
{
    public static void LogAlarmsOf(this ILogger logger, RegisterClient client) => client.Alarmed += alarm =>
    {
        if (alarm.Kind == AlarmKind.Contradiction)
        {
            logger.LogContradiction(alarm.Key, alarm.Problem);
        }
        else
        {
            logger.LogDamage(alarm.Key, alarm.Problem);
        }
    };

    /// <summary>Logs the failed assertions of this process, at most one a minute, until a host closes.</summary>
    public static void LogBrokenInvariants(this ILogger logger, TimeProvider time, CancellationToken closed)
    {
        long? loggedAt = null; // A race only logs twice.
        Action<InvariantException> log = broken =>
        {
            if (loggedAt is not { } at || time.GetElapsedTime(at) >= TimeSpan.FromMinutes(1))
            {
                loggedAt = time.GetTimestamp();
                logger.LogBrokenInvariant(broken.Message, Environment.StackTrace);
            }
        };
        Invariant.Broken += log;
        closed.Register(() => Invariant.Broken -= log);
    }

    [LoggerMessage(2011, LogLevel.Error,
        "Register {Key}: {Problem} The other replicas outvote it, and the next change of the register replaces the " +
        "damaged value. Check the disks and the memory of that replica's server. If the alarm continues after a " +
        "change, replace the replica. Further alarms within a minute are only counted.")]
    private static partial void LogDamage(this ILogger logger, RegisterKey key, string problem);

    [LoggerMessage(2012, LogLevel.Critical,
        "Register {Key}: {Problem} Operations on it fail. Find the machine that was restored to an earlier state, " +
        "such as a snapshot of a running virtual machine, and stop the silos and clients on it.")]
    private static partial void LogContradiction(this ILogger logger, RegisterKey key, string problem);

    [LoggerMessage(2016, LogLevel.Critical,
        "{Problem} Operations may have failed. Report this defect, and check the memory of this machine. Further " +
        "ones within a minute are not logged. {Stack}")]
    private static partial void LogBrokenInvariant(this ILogger logger, string problem, string stack);
}
