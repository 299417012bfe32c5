using CasPaxos.Testing;
using CasPaxos.Testing.Disks;

namespace CasPaxos.Sqlite.Tests.SlowDisks;

/// <summary>The model of the benchmarks charges what a network disk would.</summary>
public sealed class CloudDiskTests
{
    private const int FileBytes = 4 << 20;

    [Theory]
    [InlineData(64 << 20, 1)]
    [InlineData(1 << 20, 2)]
    public async Task It_reads_ahead_joins_writes_and_caches_what_fits(int cacheBytes, int passes)
    {
        Skip.For(DiskShim.SkipReason);
        using var folder = new TemporaryFolder("caspaxos-cloud-");
        using var disk = await CloudDisk.CreateAsync();
        await File.WriteAllBytesAsync(folder.PathOf("old"), new byte[FileBytes]);
        disk.TurnOn(cacheBytes);

        await CopyAsync("of=/dev/null");
        await CopyAsync($"of={folder.PathOf("new")}", "conv=fsync");

        Assert.InRange(disk.Work.ReadBytes, passes * FileBytes, 1.1 * passes * FileBytes);
        Assert.InRange(disk.Work.Reads, 16 * passes, 64 * passes);
        Assert.Equal((16, FileBytes), (disk.Work.Writes, disk.Work.WrittenBytes));

        Task CopyAsync(params string[] target) => Processes.RunAsync(Processes.Command(
            "env",
            [
                .. disk.EnvironmentFor(folder.PathOf()).Select(static one => $"{one.Key}={one.Value}"),
                "dd", "bs=4096", $"if={folder.PathOf("old")}", .. target,
            ]));
    }
}
