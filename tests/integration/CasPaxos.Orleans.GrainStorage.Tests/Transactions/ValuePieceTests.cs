using CasPaxos.Orleans.Admin;

namespace CasPaxos.Orleans.GrainStorage.Tests.Transactions;

/// <summary>A large record travels between a command and the silos whole, or not at all.</summary>
public sealed class ValuePieceTests
{
    [Fact]
    public void Whichever_silo_takes_the_last_piece_has_the_whole_value()
    {
        for (var seed = 0; seed < 100; seed++)
        {
            var random = new Random(seed);
            var value = new byte[Math.Max(0, (random.Next(5) * ValuePiece.BytesMax) + random.Next(-1, 2))];
            random.NextBytes(value);
            ValuePieces[] silos = [new(), new(), new()];

            // A silo may see a piece twice, or miss it because another one has answered first.
            foreach (var piece in ValuePiece.Split(value))
            {
                for (var answers = 0; answers == 0 || random.Next(2) == 0;)
                {
                    if (silos[random.Next(silos.Length)].TryAdd(piece, out var whole))
                    {
                        answers++;
                        Assert.True(piece.IsLast() ? value.AsSpan().SequenceEqual(whole) : whole is null, $"{seed}");
                    }
                }
            }
        }
    }

    [Fact]
    public void The_pieces_of_two_silos_are_never_mixed()
    {
        // A serializer that encrypts writes other bytes on each silo.
        var (one, other) = (new ValuePieces(), new ValuePieces());
        var first = one.Offer([.. Enumerable.Repeat<byte>(1, ValuePiece.BytesMax + 1)]);
        var foreign = other.Find(other.Offer(new byte[first.Length]).NameNext())!;

        Assert.Null(other.Find(first.NameNext()));
        Assert.Equal([1], ValuePieces.Join([first, one.Find(first.NameNext())!]).Distinct());
        Assert.Throws<InvalidDataException>(() => ValuePieces.Join([first, foreign]));
    }
}
