using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite.Storage;
using CasPaxos.Testing;

namespace CasPaxos.Sqlite.Tests;

/// <summary>An <c>emptyDir</c> has the file system of a good disk, but is deleted with its pod.</summary>
public sealed class PodFolderTests
{
    private static readonly string[] Mounts =
    [
        "2 1 0:90 / / rw - overlay overlay rw",
        "3 2 8:1 /var/lib/kubelet/pods/1/volumes/kubernetes.io~empty-dir/data /data rw - ext4 /dev/sda1 rw",
        "4 3 8:16 / /data/disk rw - ext4 /dev/sdb rw",
        @"5 2 8:1 /pods/1/volumes/kubernetes.io~empty-dir/more/part /my\040data rw - ext4 /dev/sda1 rw",
        "6 2 8:1 /pods/1/volumes/kubernetes.io~empty-dir/hidden /covered rw - ext4 /dev/sda1 rw",
        "7 6 8:32 / /covered rw - xfs /dev/sdc rw",
    ];

    [Theory]
    [InlineData("/data", true)]
    [InlineData("/data/node", true)]
    [InlineData("/my data/node", true)]
    [InlineData("/data/disk/node", false)]
    [InlineData("/database", false)]
    [InlineData("/covered", false)]
    public void The_innermost_mount_of_a_folder_decides(string folder, bool isEmptyDir) =>
        Assert.Equal(isEmptyDir, PodFolder.IsEmptyDir(folder, Mounts));

    [Fact]
    public async Task No_store_is_made_there_but_one_that_exists_still_opens()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux shows the volumes of a pod.");
        using var folder = new TemporaryFolder("caspaxos-pod-");
        Assert.SkipWhen(
            StorePlace.FindProblem(folder.PathOf()) is not null, "The temporary folder is not on a local disk.");
        var volume = Directory.CreateDirectory(folder.PathOf("volumes", "kubernetes.io~empty-dir", "data"));
        Directory.CreateSymbolicLink(folder.PathOf("data"), volume.FullName);
        var any = TestStores.OptionsFor(folder.PathOf("data", "registers.db"));
        var usual = any with { AllowAnyFileSystem = false };
        var init = new ClusterInit(null, null, Resume: true, AllowSharedServer: true);

        var refused = await Assert.ThrowsAsync<ClusterException>(
            () => ClusterSlots.InitializeAsync(TestStores.Slots([usual]), init, default));
        await ClusterSlots.InitializeAsync(TestStores.Slots([any]), init, default);

        Assert.Contains("is in an emptyDir", refused.Message, StringComparison.Ordinal);
        Assert.True(await SharedStore.UseAsync(usual, store => Task.FromResult(store.Identity.Complete)));
    }
}
