using System.Collections.Immutable;

namespace CasPaxos.Logs.Formats;

/// <summary>
/// Reads what <see cref="ByteWriter"/> wrote. Throws <see cref="FormatException"/> for all else.
/// </summary>
internal sealed class ByteReader(ReadOnlyMemory<byte> rest)
{
    public static void Require(bool condition, string problem)
    {
        if (!condition)
        {
            throw new FormatException(problem);
        }
    }

    public long Number(long max = long.MaxValue)
    {
        var number = 0L;
        for (var shift = 0; ; shift += 7)
        {
            Require(shift < 63, "A number is too long.");
            var next = Take(1).Span[0];
            number |= (long)(next & 0x7F) << shift;
            if (next < 0x80)
            {
                Require(number <= max, "A number is out of range.");
                return number;
            }
        }
    }

    /// <summary>Reads the number of a format, and refuses all but the given one.</summary>
    public void RequireFormat(int known)
    {
        if (Number() is var format && format != known)
        {
            throw new FormatException(
                $"It has format {format}, and this version reads format {known}. Use the version that wrote it.");
        }
    }

    public bool Flag() => Number(max: 1) == 1;

    public Guid Id() => new(Take(16).Span, bigEndian: true);

    public ReadOnlyMemory<byte> Bytes() => Take((int)Number(int.MaxValue));

    public string Text()
    {
        var bytes = Bytes().Span;
        Require(System.Text.Unicode.Utf8.IsValid(bytes), "A text is not UTF-8.");
        return ByteWriter.Utf8.GetString(bytes);
    }

    public ImmutableArray<T> List<T>(Func<ByteReader, T> read)
    {
        var items = ImmutableArray.CreateBuilder<T>((int)Number(max: rest.Length));
        while (items.Count < items.Capacity)
        {
            items.Add(read(this));
        }

        return items.MoveToImmutable();
    }

    public ReadOnlyMemory<byte> Take(int length)
    {
        Require(length <= rest.Length, "It ends too early.");
        var taken = rest[..length];
        rest = rest[length..];
        return taken;
    }

    public void End() => Require(rest.IsEmpty, "Bytes follow its end.");
}
