using System.Buffers;
using CasPaxos.Grpc.Wire;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Grpc.Tests;

/// <summary>The rows of a page as one run of bytes.</summary>
public sealed class PackedRowsTests
{
    [Fact]
    public void Any_rows_come_back_as_they_were_and_fit_into_a_reply()
    {
        for (var seed = 0; seed < 100; seed++)
        {
            var (random, bytes, read) = (new Random(seed), new ArrayBufferWriter<byte>(), new List<ScannedRow>());
            var written = RowsOf(random).TakeWhile(row => PackedRows.TryWrite(row, bytes)).ToList();

            PackedRows.Read(bytes.WrittenMemory, read);

            Assert.InRange(bytes.WrittenCount, PackedRows.BytesMax / 2, PackedRows.BytesMax);
            Assert.Equal(written.Select(Describe), read.Select(Describe));
        }
    }

    [Fact]
    public void The_longest_value_fits_with_the_longest_key()
    {
        var (key, bytes) = (new RegisterKey(new string('k', RegisterKey.BytesMax)), new ArrayBufferWriter<byte>());

        Assert.True(PackedRows.TryWrite(new(key, default, new byte[PackedRows.ValueBytesMax], default), bytes));

        Assert.Equal(PackedRows.BytesMax, bytes.WrittenCount);
    }

    [Fact]
    public void A_cut_row_is_refused_and_a_changed_byte_causes_no_other_failure()
    {
        for (var seed = 0; seed < 500; seed++)
        {
            var (random, writer) = (new Random(seed), new ArrayBufferWriter<byte>());
            PackedRows.TryWrite(RowsOf(random).First(), writer);
            var bytes = writer.WrittenSpan.ToArray();
            var cut = bytes[..random.Next(1, bytes.Length)];
            bytes[random.Next(55)] = (byte)random.Next();

            Assert.Throws<MalformedException>(() => PackedRows.Read(cut, []));
            Assert.True(Record.Exception(() => PackedRows.Read(bytes, [])) is null or MalformedException);
        }
    }

    private static IEnumerable<ScannedRow> RowsOf(Random random)
    {
        while (true)
        {
            var key = new RegisterKey(random.GetString("a/\0ä€", random.Next(1, 300)));
            yield return new(key, AnyBallot(), AnyBytes(random.Next(3) * random.Next(3000)), AnyBallot());
        }

        CasPaxos.Ballot AnyBallot() =>
            random.Next(4) == 0 ? default : new(random.NextInt64(), new ProposerId(new Guid(AnyBytes(16))));

        byte[] AnyBytes(int length) => random.GetItems<byte>([0, 1, 127, 128, 255], length);
    }

    private static object Describe(ScannedRow row) =>
        (row.Key, row.AcceptedBallot, row.Promised, Convert.ToHexString(row.Value.Span));
}
