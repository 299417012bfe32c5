using CasPaxos.Roots;

namespace CasPaxos.Registers.Maintenance;

/// <summary>Checks and prepares the logs of one file. Only the library of logs knows their formats.</summary>
internal interface ILogSurvey
{
    /// <summary>Takes note of a part of any root. The parts of a log come before its root.</summary>
    void AddPart(RegisterKey root, PartId part, ReadOnlyMemory<byte> storedValue);

    /// <summary>Says what the file lacks of a log; null if nothing, and for a register that is no log.</summary>
    /// <param name="key">The register.</param>
    /// <param name="value">Its value.</param>
    /// <param name="hasAll">True if the file has all chunks of a blob.</param>
    string? FindGap(RegisterKey key, ReadOnlyMemory<byte> value, Func<Manifest, bool> hasAll);

    /// <summary>Returns a root with the same content and another log id; null if it cannot be read.</summary>
    byte[]? Renew(ReadOnlyMemory<byte> root, Guid id);
}
