using System.Globalization;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// The ETag that a grain holds (rule V3). For a class above version 1, it is <c>ETAG;vCLASS;STORED</c>, with the
/// versions of the class and of the stored state. Otherwise it is the register's.
/// </summary>
/// <remarks>
/// When Orleans migrates an active grain, it hands the state and its ETag to another silo without a read. If that silo
/// has another class, it misreads the state. It then cannot parse the ETag either, which every release treats as a
/// conflict.
/// </remarks>
internal static class VersionedETag
{
    public static string? Of<T>(string? register, int stored) => register is null || StateClass.Of<T>().IsFirst
        ? register
        : $"{register}{MarkOf<T>()}{stored}";

    /// <summary>Returns the register's ETag; a text that is no ETag if a class of another version has got it.</summary>
    public static string? ToRegister<T>(string? held)
    {
        if (StateClass.Of<T>().IsFirst || string.IsNullOrWhiteSpace(held))
        {
            return held;
        }

        var end = held.IndexOf(MarkOf<T>(), StringComparison.Ordinal);
        return end > 0 ? held[..end] : $"{held} (read as another version of the state)";
    }

    public static int StoredVersionOf(string? held) =>
        held?.LastIndexOf(';') is int last and >= 0
        && int.TryParse(held.AsSpan(last + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var stored)
            ? stored
            : GrainStateRecord.FirstVersion;

    private static string MarkOf<T>() => $";v{StateClass.Of<T>().Version};";
}
