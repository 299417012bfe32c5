namespace CasPaxos.Client;

/// <summary>Ends the program with an error message of one or two lines that say what to do.</summary>
internal sealed class CommandFailedException(int exitCode, string message, Exception? cause = null)
    : Exception(message, cause)
{
    /// <summary>One of <see cref="ExitCodes"/>.</summary>
    public int ExitCode { get; } = exitCode;

    /// <summary>True if none of the stores in --direct has answered.</summary>
    public bool ReachesNone { get; init; }

    /// <summary>Creates the error for a wrong command line.</summary>
    public static CommandFailedException Usage(string message) => new(ExitCodes.Usage, message);
}
