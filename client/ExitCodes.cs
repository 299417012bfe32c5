namespace CasPaxos.Client;

/// <summary>The exit codes of the program, for scripts. <see cref="Help"/> describes them in <c>--help</c>.</summary>
internal static class ExitCodes
{
    /// <summary>The operation took effect, or the answer was printed.</summary>
    public const int Applied = 0;

    /// <summary>The command line or a value is wrong; nothing was sent.</summary>
    public const int Usage = 1;

    /// <summary>The operation does not fit the current state of the register.</summary>
    public const int Refused = 2;

    /// <summary>There is no register to read or to delete.</summary>
    public const int Absent = 3;

    /// <summary>No quorum answered in time. An operation has no effect. A job keeps its earlier changes.</summary>
    public const int Unavailable = 4;

    /// <summary>The operation may be applied, now, later or never.</summary>
    public const int Unknown = 5;

    /// <summary>The client cannot connect, or has failed in another way.</summary>
    public const int Failed = 6;

    /// <summary>The caller has no right to this register.</summary>
    public const int Forbidden = 7;

    /// <summary>The result could not be written to standard output, whatever it was.</summary>
    public const int OutputLost = 8;

    /// <summary>A check or a job has run to its end, and has found something that needs attention.</summary>
    public const int Problems = 9;

    /// <summary>A lock was lost while its command ran, or while it led.</summary>
    public const int LockLost = 10;

    /// <summary>The command of a lock was found, but cannot be executed. Shells use this number too.</summary>
    public const int NotExecutable = 126;

    /// <summary>The command of a lock was not found. Shells use this number too.</summary>
    public const int NotStarted = 127;

    /// <summary>Ctrl-C. Shells use this number too.</summary>
    public const int Interrupted = 130;

    /// <summary>The reader of standard output has gone. Shells report the same number after SIGPIPE.</summary>
    public const int BrokenPipe = 141;

    /// <summary>The exit codes, for <c>--help</c>.</summary>
    public const string Help =
        """
        Exit codes:
          0    applied, or the answer was printed
          1    wrong usage or invalid input; nothing was sent
          2    refused: the condition is not met; nothing was changed
          3    absent: nothing to get, or nothing to delete
          4    unavailable: no quorum in time; a single operation has no effect, but a job keeps its earlier changes
          5    unknown: the operation may be applied or not; a command to retry it safely is printed
          6    cannot connect, or another failure
          7    forbidden: the caller has no right to this register; nothing was changed
          8    the result could not be written to standard output; the outcome of a change is on standard error
          9    a check or a job has run to its end, and has printed problems that need attention
          10   the lock was lost; otherwise, lock ends with the exit code of its command
          126  the command of lock cannot be executed
          127  the command of lock was not found
          130  interrupted by Ctrl-C; what is known about the operation is printed
          141  the reader of standard output has gone; the outcome of a change is on standard error
        """;

    public static int Of(AdminFailure failure) => failure switch
    {
        AdminFailure.InvalidInput => Usage,
        AdminFailure.Refused => Refused,
        AdminFailure.NotFound => Absent,
        AdminFailure.Unavailable => Unavailable,
        AdminFailure.OutcomeUnknown => Unknown,
        AdminFailure.Stalled => Problems,
        _ => Failed,
    };
}
