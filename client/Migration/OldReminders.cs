using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using CasPaxos.Changes;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Direct;
using CasPaxos.Records;
using CasPaxos.Registers;

namespace CasPaxos.Client;

/// <summary>
/// Converts reminders of format 1, one register for each grain, to format 2, one register for each reminder. This
/// creates registers, so it goes through the protocol.
/// </summary>
internal static partial class OldReminders
{
    public static byte[] Prefix { get; } = Encoding.UTF8.GetBytes(ReservedKeys.Reminders);

    /// <summary>True if a row holds reminders of format 1. Whether they are chosen, only a quorum can say.</summary>
    /// <param name="key">The key of the row.</param>
    /// <param name="value">Its value, in today's layout.</param>
    public static bool AreIn(byte[] key, byte[] value) =>
        Read(key, value) is var (register, payload) && Split(register, payload) is not null;

    /// <summary>
    /// True if a row holds only a promise or a tombstone, under the key of a grain. A slot that is left out may have
    /// accepted reminders under this promise. They must be decided now, or they could return after they were removed.
    /// </summary>
    public static bool MayBeElsewhere(byte[] key, byte[] value) =>
        Read(key, value) is (var register, { IsEmpty: true }) && KeyForm().IsMatch(register.Text);

    /// <summary>
    /// Creates the registers of a grain's reminders, and then deletes the old one. A repeat creates what is missing.
    /// </summary>
    /// <returns>The number of reminders; 0 if the register is absent or was converted before.</returns>
    /// <exception cref="InvalidDataException">No quorum has an intact copy of the register.</exception>
    public static async Task<int> ConvertAsync(
        IRegisterClient registers, RegisterKey key, TimeSpan timeout, CancellationToken stop)
    {
        // Sealed: otherwise a change that reached only a minority could still take effect between here and the end.
        var read = (Outcome.Applied)await registers.DecideAsync(key, new Change.SealedRead(), timeout, stop);
        if (Split(key, read.Current.Payload) is not { } reminders)
        {
            return 0;
        }

        foreach (var some in reminders.Chunk(32))
        {
            // A refusal means that an earlier run has created the register.
            await Task.WhenAll(some.Select(
                one => registers.DecideAsync(one.Key, new Change.Create(one.Value), timeout, stop)));
        }

        await registers.DecideAsync(key, new Change.Delete(read.Current.ETag), timeout, stop);
        return reminders.Count;
    }

    private static (RegisterKey Register, ReadOnlyMemory<byte> Payload)? Read(byte[] key, byte[] value)
    {
        try
        {
            return key.AsSpan().StartsWith(Prefix) && RegisterKey.TryFromUtf8(key, out var register)
                ? (register, value.Length == 0 ? default : RecordCodec.Decode(value).Payload)
                : null;
        }
        catch (RecordFormatException)
        {
            return null;
        }
    }

    /// <summary>Returns the registers of format 2; null if this is not a register of format 1.</summary>
    private static List<(RegisterKey Key, byte[] Value)>? Split(RegisterKey key, ReadOnlyMemory<byte> payload)
    {
        var parts = KeyForm().Match(key.Text);
        if (payload.IsEmpty || !parts.Success || !GrainId.TryParse(parts.Groups["grain"].Value, out var grain)
            || Parse(payload) is not { Format: 1, Reminders: { } reminders }
            || Array.Exists(reminders, static one => one?.Name is null))
        {
            return null;
        }

        var keys = new ReminderKeys(Uri.UnescapeDataString(parts.Groups["service"].Value));
        return
        [
            .. reminders.Select(one => (keys.Of(grain, one!.Name!), JsonSerializer.SerializeToUtf8Bytes(
                new { Format = 2, Grain = grain.ToString(), one.Name, one.StartAt, one.Period, one.ETag },
                JsonSerializerOptions.Web))),
        ];
    }

    private static OfGrain? Parse(ReadOnlyMemory<byte> payload)
    {
        try
        {
            return JsonSerializer.Deserialize<OfGrain>(payload.Span, JsonSerializerOptions.Web);
        }
        catch (JsonException)
        {
            return null; // An application's own register under this prefix.
        }
    }

    [GeneratedRegex("^reminders/(?<service>[^/]*)/[0-9a-f]{8}/(?<grain>.+)$", RegexOptions.Singleline)]
    private static partial Regex KeyForm();

    private sealed record OfGrain(int Format, Reminder?[]? Reminders);

    /// <summary>The times stay text, so that no time zone of this machine changes them.</summary>
    private sealed record Reminder(string? Name, string? StartAt, string? Period, string? ETag);
}
