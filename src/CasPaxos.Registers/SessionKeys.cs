namespace CasPaxos.Registers;

/// <summary>
/// The registers of sessions. A late heartbeat costs a process all its locks, so operations on these registers never
/// wait behind a flood of others (rule 24).
/// </summary>
internal static class SessionKeys
{
    public const string Prefix = "coordination/sessions/";

    public static bool Contains(RegisterKey key) => key.Text.StartsWith(Prefix, StringComparison.Ordinal);
}
