using System.Buffers;
using System.Numerics;
using System.Text;

namespace CasPaxos.Logs.Formats;

/// <summary>Writes the fields of the stored formats. A number has 7 bits in each byte, the lowest first.</summary>
internal sealed class ByteWriter(int capacity)
{
    /// <summary>
    /// Refuses halves of surrogate pairs, and invalid bytes. Replacing them would make two texts one.
    /// </summary>
    public static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private readonly ArrayBufferWriter<byte> _buffer = new(capacity);

    public ReadOnlyMemory<byte> Written => _buffer.WrittenMemory;

    public static int SizeOf(long number) => (BitOperations.Log2((ulong)number) / 7) + 1;

    public void Number(long number)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(number);
        var bytes = Take(SizeOf(number));
        for (var i = 0; i < bytes.Length; i++, number >>= 7)
        {
            bytes[i] = (byte)((number & 0x7F) | (number > 0x7F ? 0x80L : 0));
        }
    }

    public void Flag(bool flag) => Number(flag ? 1 : 0);

    public void Id(Guid id) => id.TryWriteBytes(Take(16), bigEndian: true, out _);

    public void Bytes(ReadOnlySpan<byte> bytes)
    {
        Number(bytes.Length);
        bytes.CopyTo(Take(bytes.Length));
    }

    public void Text(string text) => Bytes(Utf8.GetBytes(text));

    public void List<T>(IReadOnlyCollection<T> items, Action<ByteWriter, T> write)
    {
        Number(items.Count);
        foreach (var item in items)
        {
            write(this, item);
        }
    }

    /// <summary>Returns room that the caller fills at once.</summary>
    public Span<byte> Take(int length)
    {
        if (length == 0)
        {
            return []; // The buffer would grow for it.
        }

        var room = _buffer.GetSpan(length)[..length];
        _buffer.Advance(length);
        return room;
    }
}
