using CasPaxos.Reconfiguration;

namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// Tells whether a cluster awaits the end of a restore. Silos must not join before it: their grains would find some
/// states missing, and write new ones.
/// </summary>
/// <remarks>
/// The history of the configuration register records the beginning and the end of a restore. But silos join as soon as
/// the init ends, before anything can be written. So a cluster that is made for a restore shows this in its id, which
/// every kind of store gets with the init.
/// </remarks>
internal static class RestoreState
{
    /// <summary>Ends the event that begins a restore. Earlier releases let silos run, and did not write it.</summary>
    public const string SilosWait = "; silos wait";

    private const string Finished = "finished: restore ";

    /// <summary>The version of UUIDs with a meaning of their own. Other cluster ids have version 4.</summary>
    private const int IdVersion = 8;

    /// <summary>Returns the id for a cluster that awaits a restore from its beginning.</summary>
    public static Guid NewClusterId()
    {
        var bytes = Guid.NewGuid().ToByteArray(bigEndian: true);
        bytes[6] = (byte)((IdVersion << 4) | (bytes[6] & 0x0F));
        return new Guid(bytes, bigEndian: true);
    }

    /// <summary>False if no restore can be pending. Each raises the version floor before it writes (rule 30).</summary>
    public static bool MayBePending(Configuration configuration) =>
        configuration.ClusterId.Version == IdVersion || configuration.Floors.Version > 0;

    /// <summary>Returns the cluster from whose backup this one was restored; null if the history shows none.</summary>
    public static Guid? FindOrigin(ConfigurationRecord record) =>
        record.History.LastOrDefault(static one => one.What.StartsWith(Finished, StringComparison.Ordinal))
            ?.What.Split(" from cluster ") is [_, var rest] && Guid.TryParse(rest.Split(',')[0], out var origin)
            ? origin
            : null;

    /// <summary>Says why silos must wait; null if they need not.</summary>
    public static string? FindPending(ConfigurationRecord record)
    {
        var last = record.History.LastOrDefault(static one =>
            one.What.EndsWith(SilosWait, StringComparison.Ordinal)
            || one.What.StartsWith(Finished, StringComparison.Ordinal));
        return last is null
            ? record.Configuration is { ClusterId.Version: IdVersion, Floors.Version: 0 }
                ? "The cluster was made for a restore, which has not begun. Repeat 'caspaxos restore' if it has ended."
                : null
            : last.What.EndsWith(SilosWait, StringComparison.Ordinal)
                ? $"{last.By} has begun a restore at {last.At:u}. Repeat 'caspaxos restore' if it was interrupted."
                : null;
    }
}
