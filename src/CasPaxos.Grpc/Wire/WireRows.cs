using CasPaxos.Copies;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Grpc.Wire;

/// <summary>Sends the rows of a page in pieces, so that a value may be longer than a frame.</summary>
internal static class WireRows
{
    /// <summary>Returns the messages of a row, each with at most so many bytes of its value.</summary>
    public static IEnumerable<Row> Split(ScannedRow row, int pieceBytes)
    {
        var rest = row.Value;
        do
        {
            var piece = (row with { Value = rest[..Math.Min(pieceBytes, rest.Length)] }).ToWire();
            rest = rest[piece.Value.Length..];
            piece.Continued = !rest.IsEmpty;
            yield return piece;
        }
        while (!rest.IsEmpty);
    }

    /// <summary>Returns the whole rows of an answer.</summary>
    /// <exception cref="MalformedException">A row is invalid, or lacks its last piece.</exception>
    public static List<ScannedRow> Join(IEnumerable<Reply> replies)
    {
        var (rows, pieces) = (new List<ScannedRow>(), new List<Row>());
        foreach (var part in replies.Select(static reply => reply.Rows).OfType<Rows>())
        {
            PackedRows.Read(part.Packed.Memory, rows);
            foreach (var piece in part.Rows_)
            {
                pieces.Add(piece);
                if (!piece.Continued)
                {
                    rows.Add(pieces.Count == 1 ? piece.ToRow() : piece.ToRow() with { Value = Concatenate(pieces) });
                    pieces.Clear();
                }
            }
        }

        return pieces.Count == 0 ? rows : throw new MalformedException("The last piece of a row is missing.");
    }

    /// <exception cref="MalformedException">The ticket is missing or invalid.</exception>
    public static InstallTicket ToTicket(this Ticket? ticket) => ticket is null
        ? throw new MalformedException("The ticket of an install is missing.")
        : new InstallTicket(ticket.Opening.ToGuid("The opening in a ticket"), ticket.Erasures);

    private static byte[] Concatenate(List<Row> pieces)
    {
        var (value, at) = (new byte[pieces.Sum(static piece => piece.Value.Length)], 0);
        foreach (var piece in pieces)
        {
            piece.Value.CopyTo(value, at);
            at += piece.Value.Length;
        }

        return value;
    }
}
