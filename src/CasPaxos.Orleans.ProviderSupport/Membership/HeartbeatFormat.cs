using System.Globalization;
using System.Text;

namespace CasPaxos.Orleans;

/// <summary>The value in the register of a silo's heartbeat: its time, in the round-trip format.</summary>
internal static class HeartbeatFormat
{
    public static byte[] Encode(DateTime time) =>
        Encoding.ASCII.GetBytes(time.ToString("O", CultureInfo.InvariantCulture));

    /// <summary>Returns null for a value that is no time.</summary>
    public static DateTime? TryDecode(ReadOnlyMemory<byte> value) => DateTime.TryParseExact(
        Encoding.ASCII.GetString(value.Span), "O", CultureInfo.InvariantCulture, DateTimeStyles.RoundtripKind,
        out var time)
        ? time
        : null;
}
