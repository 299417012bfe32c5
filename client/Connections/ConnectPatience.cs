namespace CasPaxos.Client;

/// <summary>
/// How long a command waits. Operators need the tools most when machines are starved, so each wait is as long as their
/// timeout. A refused connection ends any wait at once.
/// </summary>
/// <param name="Answer">The wait for the outcome of an operation.</param>
/// <param name="Dial">The wait for an address to accept a connection.</param>
/// <param name="Session">The wait for a process that has accepted it. That process exists, and may be slow.</param>
internal sealed record ConnectPatience(TimeSpan Answer, TimeSpan Dial, TimeSpan Session)
{
    /// <summary>The wait for a store whose answer the command does not need.</summary>
    public static readonly TimeSpan Stragglers = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan ConnectMin = TimeSpan.FromSeconds(4);

    private static readonly ConnectPatience Default =
        new(TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(20));

    /// <param name="timeout">The user's timeout; null if none was given.</param>
    public static ConnectPatience Of(TimeSpan? timeout) =>
        timeout is { } given ? new(given, Max(given, ConnectMin), Max(given, ConnectMin)) : Default;

    /// <summary>Returns the wait for a step that is slow even on an idle machine.</summary>
    public TimeSpan AtLeast(TimeSpan usual) => Max(usual, Session);

    private static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;
}
