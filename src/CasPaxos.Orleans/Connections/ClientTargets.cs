using System.Text;
using CasPaxos.Orleans.Access;

namespace CasPaxos.Orleans.Connections;

/// <summary>What a client may call, and whom it may answer (rule 25).</summary>
internal static class ClientTargets
{
    /// <summary>Separates the key of a client or silo from the rest, in the keys of observers and services.</summary>
    public const byte Separator = (byte)'+';

    /// <summary>
    /// The prefix of the register service's grains. They never call clients, so no client may send them a response.
    /// </summary>
    private static ReadOnlySpan<byte> Registers => "caspaxos."u8;

    /// <summary>True for a service of a silo. Orleans sends a message for it to any address that it names.</summary>
    public static bool IsService(ReadOnlySpan<byte> type) =>
        type.StartsWith(GrainTypePrefix.SystemTargetPrefixBytes.Span);

    /// <summary>True for grains, observers, the application's grain services, and the list of grain types.</summary>
    public static bool MayCall(ReadOnlySpan<byte> type, ReadOnlySpan<byte> key) => IsService(type)
        ? type.SequenceEqual(OrleansInternals.Manifest.AsSpan())
            || type.SequenceEqual(OrleansInternals.TestHooks.AsSpan())
            || (type.StartsWith(GrainTypePrefix.GrainServicePrefixBytes.Span)
                && !type.SequenceEqual(OrleansInternals.Reminders.AsSpan()))
        : !IsHosted(type, key) || key.Contains(Separator);

    /// <summary>
    /// False for everything in whose name a silo makes calls of its own. Its calls to clients come from the
    /// <see cref="ClientCallRelay"/>.
    /// </summary>
    public static bool MayAnswer(ReadOnlySpan<byte> type, ReadOnlySpan<byte> key) => IsService(type)
        ? type.SequenceEqual(OrleansInternals.StreamAgent.AsSpan())
            || type.SequenceEqual(ClientCallRelay.Sender.AsSpan())
        : !IsHosted(type, key) && !type.StartsWith(Registers);

    /// <summary>Returns the silo of a service, which is the beginning of its key.</summary>
    public static SiloAddress SiloOf(ReadOnlySpan<byte> key) => SiloAddress.FromParsableString(
        Encoding.UTF8.GetString(key.IndexOf(Separator) is >= 0 and var end ? key[..end] : key));

    private static bool IsHosted(ReadOnlySpan<byte> type, ReadOnlySpan<byte> key) =>
        type.StartsWith(GrainTypePrefix.ClientPrefixBytes.Span) && key.StartsWith(GrainCallers.Silo);
}
