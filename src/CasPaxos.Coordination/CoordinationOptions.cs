namespace CasPaxos.Coordination;

/// <summary>Settings of a <see cref="Coordinator"/>.</summary>
public sealed class CoordinationOptions
{
    internal const int OwnerLengthMax = 200;

    internal static readonly TimeSpan DurationMin = TimeSpan.FromSeconds(1);
    internal static readonly TimeSpan DurationMax = TimeSpan.FromDays(1);

    /// <summary>
    /// The name of this process in sessions and locks, for people. Default: the machine and the process id; 1 to 200
    /// characters.
    /// </summary>
    public string Owner { get; set; } = $"{Environment.MachineName}:{Environment.ProcessId}";

    /// <summary>
    /// How long the locks of this process outlast its last heartbeat. The process gives them up after 90 % of this
    /// time, and others take them after 110 %. Default 10 s; 1 s to 1 day.
    /// </summary>
    public TimeSpan SessionDuration { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Begins the ids of this process's sessions, so that an access rule can keep tenants out of each other's sessions.
    /// Default empty; at most 64 characters.
    /// </summary>
    public string SessionPrefix { get; set; } = "";

    /// <summary>
    /// How often a watched register is read without a notice. This finds changes that bypass the silos. Default null:
    /// 5 s with silos, and 250 ms without them, where acceptors send no notices. 10 ms to 1 day.
    /// </summary>
    public TimeSpan? WatchInterval { get; set; }

    /// <summary>
    /// The most watches of this process, and the most registers that it follows. One caller of a silo may have a tenth
    /// of them. Default 100,000; 10 or more.
    /// </summary>
    public int WatchesMax { get; set; } = 100_000;

    /// <summary>Returns the settings as text, for the log of a start.</summary>
    public override string ToString() => $"{new { Owner, SessionDuration, SessionPrefix, WatchInterval, WatchesMax }}";

    /// <summary>Describes each setting that is out of range.</summary>
    internal List<string> FindProblems() => [.. new[]
    {
        Owner?.Length is > 0 and <= OwnerLengthMax ? null
            : $"{nameof(Owner)} has {Owner?.Length ?? 0} characters, but needs 1 to {OwnerLengthMax}.",
        SessionDuration >= DurationMin && SessionDuration <= DurationMax ? null
            : $"{nameof(SessionDuration)} is {SessionDuration}, but must be from 1 s to 1 day.",
        !(WatchInterval < TimeSpan.FromMilliseconds(10) || WatchInterval > DurationMax) ? null
            : $"{nameof(WatchInterval)} is {WatchInterval}, but must be from 10 ms to 1 day.",
        SessionPrefix?.Length <= 64 ? null : $"{nameof(SessionPrefix)} must have 0 to 64 characters.",
        WatchesMax >= 10 ? null : $"{nameof(WatchesMax)} is {WatchesMax}, but must be 10 or more.",
    }.OfType<string>()];
}
