using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;

namespace CasPaxos.Backups.Tests;

public sealed class ScratchStreamTests : IDisposable
{
    private readonly TestScope _scope = new();

    public void Dispose() => _scope.Dispose();

    [Fact]
    public void Several_threads_read_at_once()
    {
        var written = new byte[1 << 20];
        new Random(7).NextBytes(written);
        using var file = ScratchFile.Create();
        file.Write(written);

        Parallel.For(0, 200, _ =>
        {
            var read = new byte[written.Length];
            Assert.Equal(read.Length, file.ReadAt(read, offset: 0));
            Assert.True(read.SequenceEqual(written));
        });
    }

    [Fact]
    public void Any_range_is_read_as_it_was_written()
    {
        var random = new Random(1);
        var text = new byte[300_000];
        random.NextBytes(text);
        using var scratch = ScratchFile.Create();
        while (scratch.Position < text.Length)
        {
            var at = (int)scratch.Position;
            scratch.Write(text, at, Math.Min(text.Length - at, random.Next(1 << random.Next(18))));
        }

        for (var round = 0; round < 300; round++)
        {
            var at = random.Next(text.Length);
            var read = new byte[Math.Min(text.Length - at, random.Next(1 << random.Next(19)))];
            scratch.Position = at;
            scratch.ReadExactly(read);
            Assert.True(read.AsSpan().SequenceEqual(text.AsSpan(at, read.Length)), $"{read.Length} bytes at {at}");
        }
    }

    [Fact]
    public void The_disk_gets_no_block_twice_even_for_the_same_text_at_the_same_place()
    {
        var zeros = new byte[200_000];
        using var file = new FileStream(_scope.PathOf("file"), FileMode.CreateNew, FileAccess.ReadWrite);
        using var scratch = new ScratchStream(file);
        var blocks = new List<string>();

        for (var round = 0; round < 2; round++)
        {
            scratch.SetLength(0);
            scratch.Write(zeros);
            var stored = new byte[zeros.Length];
            RandomAccess.Read(file.SafeFileHandle, stored, fileOffset: 0);
            blocks.AddRange(stored.Chunk(16).Select(static block => Convert.ToHexString(block)));
        }

        Assert.Equal(2 * zeros.Length / 16, blocks.Distinct().Count());
    }
}
