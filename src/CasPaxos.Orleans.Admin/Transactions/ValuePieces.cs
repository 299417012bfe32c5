using System.Security.Cryptography;

namespace CasPaxos.Orleans.Admin;

/// <summary>Some bytes of a value that may be too large for one register.</summary>
/// <param name="Digest">The SHA-256 of the whole value, which names it.</param>
/// <param name="Length">The size of the whole value.</param>
/// <param name="Offset">Where the bytes begin in it.</param>
/// <param name="Bytes">At most <see cref="BytesMax"/>.</param>
internal sealed record ValuePiece(string Digest, int Length, int Offset, byte[] Bytes)
{
    /// <summary>The pieces of several commands must fit into one register together, as base64.</summary>
    public const int BytesMax = 128 * 1024;

    /// <summary>Returns at least one piece.</summary>
    public static IEnumerable<ValuePiece> Split(byte[] value)
    {
        var digest = DigestOf(value);
        return value.Chunk(BytesMax).DefaultIfEmpty([])
            .Select((bytes, index) => new ValuePiece(digest, value.Length, index * BytesMax, bytes));
    }

    public static string DigestOf(byte[] value) => Convert.ToHexString(SHA256.HashData(value));

    public bool IsLast() => Offset + Bytes.Length == Length;

    /// <summary>Returns the name of the next piece, without its bytes.</summary>
    public ValuePiece NameNext() => this with { Offset = Offset + Bytes.Length, Bytes = [] };
}

/// <summary>Keeps the pieces of the latest few values. Pure, and not safe for concurrent use.</summary>
internal sealed class ValuePieces
{
    private const int ValuesMax = 8;

    private readonly OrderedDictionary<string, List<ValuePiece>> _values = [];

    /// <summary>
    /// Returns false if an earlier piece is missing. So among several receivers, one that takes the last piece has all.
    /// </summary>
    /// <param name="piece">It may have been added before.</param>
    /// <param name="whole">The value, if this is its last piece.</param>
    /// <exception cref="InvalidDataException">The pieces are not those of the value that they name.</exception>
    public bool TryAdd(ValuePiece piece, out byte[]? whole)
    {
        whole = null;
        var pieces = _values.GetValueOrDefault(piece.Digest) ?? [];
        var expected = pieces is [.., var last] ? last.NameNext().Offset : 0;
        if (piece.Offset > expected)
        {
            return false;
        }

        if (piece.Offset == expected)
        {
            pieces.Add(piece);
            Keep(pieces);
        }

        whole = piece.IsLast() ? Join(pieces) : null;
        return true;
    }

    /// <summary>Returns the first piece of a value, and keeps the others for <see cref="Find"/>.</summary>
    public ValuePiece Offer(byte[] value)
    {
        var pieces = ValuePiece.Split(value).ToList();
        Keep(pieces);
        return pieces[0];
    }

    public ValuePiece? Find(ValuePiece name) =>
        _values.GetValueOrDefault(name.Digest)?.Find(piece => piece.Offset == name.Offset);

    public void Clear() => _values.Clear();

    /// <exception cref="InvalidDataException">The pieces are not those of the value that they name.</exception>
    public static byte[] Join(List<ValuePiece> pieces)
    {
        var whole = new byte[pieces[0].Length];
        pieces.ForEach(piece => piece.Bytes.CopyTo(whole, piece.Offset));
        return ValuePiece.DigestOf(whole) == pieces[0].Digest
            ? whole
            : throw new InvalidDataException("A transactional state was damaged between a command and a silo.");
    }

    /// <summary>A value of one piece needs no place, and must not push a large one out.</summary>
    private void Keep(List<ValuePiece> pieces)
    {
        if (pieces[0].IsLast())
        {
            return;
        }

        _values.Remove(pieces[0].Digest);
        _values.Add(pieces[0].Digest, pieces);
        if (_values.Count > ValuesMax)
        {
            _values.RemoveAt(0);
        }
    }
}
