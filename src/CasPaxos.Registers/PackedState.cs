using System.Buffers.Binary;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;

namespace CasPaxos.Registers;

/// <summary>
/// Converts the record of a grain's state between its compressed form, which disks hold, and the form that the manual
/// documents for readers. It returns null for whatever it does not fully understand, which then stays as it is.
/// </summary>
/// <remarks>
/// A record is a format byte, flags, a counted name if the flags say so, and the content. Only the content is
/// compressed. The head of an <see cref="ExpiryMark"/> may precede the record.
/// </remarks>
internal static class PackedState
{
    private const byte PlainFormat = 1;
    private const byte FirstPackedFormat = 2;
    private const byte LastFormat = 3;
    private const byte HasName = 2;
    private const byte IsBinary = 4;
    private const byte IsPacked = 8;
    private const int HashChars = 64;

    /// <summary>Returns the record as a silo without compression would have stored it.</summary>
    /// <param name="key">The register. An application's own bytes may look like a state, so the key must too.</param>
    /// <param name="stored">Its value.</param>
    /// <param name="bytesMax">The limit of the result. By default, it can be written back in one piece.</param>
    public static byte[]? TryUnpack(string key, ReadOnlySpan<byte> stored, int bytesMax = LargeValues.InlineBytes) =>
        IsKeyOfState(key) ? TryExpand(stored, bytesMax) : null;

    /// <summary>True if two values differ at most in their compression.</summary>
    public static bool AreSame(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other) => one.SequenceEqual(other)
        || (TryExpand(one, LargeValue.BytesMax) ?? one).SequenceEqual(TryExpand(other, LargeValue.BytesMax) ?? other);

    /// <summary>Does what <see cref="LargeValues.CompleteAsync"/> does, and unpacks a state of any size.</summary>
    public static async Task<Outcome> CompleteAsync(
        IRegisterClient registers, RegisterKey key, Outcome read, CancellationToken cancellationToken) =>
        Unpack(key, await LargeValues.CompleteAsync(registers, key, read, cancellationToken), LargeValue.BytesMax);

    /// <summary>Undoes <see cref="TryUnpack"/>.</summary>
    public static byte[]? TryPack(ReadOnlySpan<byte> plain)
    {
        var head = ExpiryMark.HeadLength(plain);
        if (plain[head..] is not [>= PlainFormat and <= LastFormat and var format, var flags, ..]
            || (flags & IsPacked) != 0
            || FindContent(plain, head) is not { } start
            || Packing.TryPack(plain[start..], start) is not { } packed)
        {
            return null;
        }

        plain[..start].CopyTo(packed);
        packed[head] = Math.Max(format, FirstPackedFormat);
        packed[head + 1] = (byte)(flags | IsPacked);
        return packed;
    }

    /// <summary>Returns an outcome as readers get it.</summary>
    public static Outcome Unpack(RegisterKey key, Outcome outcome, int bytesMax = LargeValues.InlineBytes) =>
        outcome switch
        {
            Outcome.Applied one when TryUnpack(key.Text, one.Current.Payload.Span, bytesMax) is { } plain =>
                one with { Current = one.Current with { Payload = plain } },
            Outcome.Refused one when TryUnpack(key.Text, one.Current.Payload.Span, bytesMax) is { } plain =>
                one with { Current = one.Current with { Payload = plain } },
            _ => outcome,
        };

    /// <summary>Returns a page as readers get it. It ends earlier if its values have grown beyond the limit.</summary>
    public static RegisterPage Unpack(RegisterPage page, long bytesMax)
    {
        var registers = new List<ListedRegister>(page.Registers.Count);
        var bytes = 0L;
        var hasGrown = false;
        foreach (var stored in page.Registers)
        {
            if (hasGrown && bytes >= bytesMax)
            {
                var last = registers[^1].Key;
                return new(registers, last) { Unreadable = [.. page.Unreadable.Where(one => one.Key <= last)] };
            }

            var value = TryUnpack(stored.Key.Text, stored.Value.Span) ?? stored.Value;
            registers.Add(stored with { Value = value });
            bytes += value.Length;
            hasGrown |= value.Length > stored.Value.Length;
        }

        return page with { Registers = registers };
    }

    /// <summary>Each storage chooses its prefix, so only the form of a key tells.</summary>
    public static bool IsKeyOfState(string key) => !PartKeys.Contains(key)
        && (key.AsSpan().Count('/') == 4 || (key.Length > HashChars && key.AsSpan(..^HashChars).EndsWith("/#")));

    /// <summary>True if a value begins as that of a state does. No text does.</summary>
    public static bool LooksLikeState(ReadOnlySpan<byte> value) =>
        Root.IsRoot(value) || ExpiryMark.HasHead(value) || value is [>= PlainFormat and <= LastFormat, _, ..];

    private static byte[]? TryExpand(ReadOnlySpan<byte> stored, int bytesMax)
    {
        var head = ExpiryMark.HeadLength(stored);
        if (stored[head..] is not [>= FirstPackedFormat and <= LastFormat and var format, var flags, ..]
            || (flags & IsPacked) == 0
            || FindContent(stored, head) is not { } start
            || Packing.TryUnpack(stored[start..], bytesMax - start) is not { } content)
        {
            return null;
        }

        byte[] plain = [.. stored[..start], .. content];
        plain[head] = format == FirstPackedFormat && (flags & IsBinary) == 0 ? PlainFormat : format;
        plain[head + 1] = (byte)(flags & ~IsPacked);
        return plain;
    }

    private static int? FindContent(ReadOnlySpan<byte> value, int head)
    {
        var start = head + 2;
        if ((value[head + 1] & HasName) == 0)
        {
            return start;
        }

        return BinaryPrimitives.TryReadInt32LittleEndian(value[start..], out var length)
            && length > 0 && length <= value.Length - start - sizeof(int)
            ? start + sizeof(int) + length
            : null;
    }
}
