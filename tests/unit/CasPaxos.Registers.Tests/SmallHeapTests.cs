using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Registers.Tests;

/// <summary>The guards of files need no memory for a large input.</summary>
public sealed class SmallHeapTests
{
    private const int BytesMax = 1 << 20;

    private readonly byte[] _large = new byte[SmallFile.DocumentBytesMax + 1];

    [Fact]
    public void A_scratch_file_encrypts_a_large_value_without_a_copy_of_it()
    {
        using var scratch = ScratchFile.Create();

        Assert.InRange(AllocatedBy(() => scratch.Write(_large)), 0, BytesMax);
        Assert.Equal(_large.Length, scratch.Length);
    }

    [Fact]
    public void A_file_above_its_limit_is_refused_before_it_is_read()
    {
        using var file = new MemoryStream(_large);

        Assert.Throws<FileTooLargeException>(() => SmallFile.ReadText(file, SmallFile.DocumentBytesMax));

        Assert.Equal(0, file.Position);
    }

    private static long AllocatedBy(Action action)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        action();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }
}
