using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Sqlite.Tests;

/// <summary>Which nodes share a machine or a file (T-O5). Neither a path nor a short name decides that.</summary>
public sealed class LocationTests : IDisposable
{
    private readonly string _folder = TestStores.NewFolder();

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Machines_with_the_same_path_have_different_stores()
    {
        var nodes = Enumerable.Range(0, 3).Select(slot => Node(slot, $"machine {slot}"));

        Assert.Empty(ClusterDecisions.FindSharedServers(nodes, allowed: false));
    }

    [Fact]
    public void Earlier_versions_in_containers_with_the_same_path_share_only_the_machine()
    {
        SlotFacts[] nodes = [.. Enumerable.Range(0, 2).Select(slot => Node(slot, "machine 0") with
        {
            Identity = StoredIdentity.OfNew(Guid.Empty, Guid.NewGuid()),
        })];

        var refusal = Assert.Throws<ClusterException>(() => ClusterDecisions.FindSharedServers(nodes, allowed: false));

        Assert.Contains("on one server", refusal.Message, StringComparison.Ordinal);
        Assert.Single(ClusterDecisions.FindSharedServers(nodes, allowed: true));
    }

    [Theory]
    [InlineData("data")]
    [InlineData("link")]
    public async Task One_folder_is_refused_under_any_name_before_anything_is_written(string second)
    {
        var data = Directory.CreateDirectory(Path.Combine(_folder, "data"));
        if (second == "link")
        {
            Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows allows symbolic links only with a special right.");
            Directory.CreateSymbolicLink(Path.Combine(_folder, second), data.FullName);
        }

        var slots = TestStores.Slots(((string[])["data", second])
            .Select(name => TestStores.OptionsFor(Path.Combine(_folder, name, "new", "registers.db"))));

        var refusal = await Assert.ThrowsAsync<ClusterException>(
            () => ClusterSlots.InitializeAsync(slots, new ClusterInit(null, null, false, true), default));

        Assert.Contains("Replicas 0 and 1 are the same database", refusal.Message, StringComparison.Ordinal);
        Assert.Empty(data.GetFileSystemInfos());
    }

    [Fact]
    public async Task Another_folder_under_the_same_path_is_another_store() // As each container has its volume.
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Other systems know a folder only by its path.");
        var volume = Directory.CreateDirectory(Path.Combine(_folder, "volume")).FullName;
        var store = new SqliteSlotStore(TestStores.OptionsFor(Path.Combine(volume, "new", "registers.db")), 0);

        var first = await store.ProbeAsync(default);
        Directory.Move(volume, $"{volume}-of-the-first");
        Directory.CreateDirectory(volume);
        var second = await store.ProbeAsync(default);

        Assert.Single(ClusterDecisions.FindSharedServers([first, second.In(1)], allowed: true));
    }

    [Fact]
    public async Task A_store_cannot_move_to_the_machine_of_another_slot()
    {
        await using var stores = await TestStores.CreateAsync(slots: 2);
        var servers = new SlotServers(sharingAllowed: false);
        servers.Use(stores.Configuration);
        servers.FindTwin(0, "machine elsewhere");
        using var moved = new NewMember(new SqliteSlotStore(stores.Options[1], 1), servers);

        await moved.CheckMovedAsync(1, stores.Configuration.Members[1], default);
        servers.FindTwin(0, MachineName.Value);
        var refusal = await Assert.ThrowsAsync<MemberRefusedException>(
            () => moved.CheckMovedAsync(1, stores.Configuration.Members[1], default));

        Assert.Contains("replica 0 is on the same server", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_boot_id_decides_whatever_the_host_name_and_the_installation_are()
    {
        Assert.Equal(Name("boot\n", "container-1", "a"), Name("boot", "container-2", "b"));
        Assert.NotEqual(Name("boot 1", "db", "image"), Name("boot 2", "db", "image"));
    }

    [Theory]
    [InlineData("orleans-production-1", "image", "orleans-production-2", "image")]
    [InlineData("db.zone-a", null, "db.zone-b", null)]
    [InlineData("db", "first", "db", "second")]
    public void Without_a_boot_id_the_whole_host_name_and_the_installation_decide(
        string host, string? installation, string otherHost, string? otherInstallation)
    {
        Assert.NotEqual(Name(null, host, installation), Name(null, otherHost, otherInstallation));
        Assert.Equal(Name(null, host, installation), Name(null, host.ToUpperInvariant(), installation));
    }

    [Fact]
    public void A_boot_id_that_is_masked_or_forbidden_is_not_used()
    {
        Assert.Equal("machine db", Name("", "db", null));
        Assert.Equal("machine db", MachineName.Of(() => throw new UnauthorizedAccessException(), () => "db", () => ""));
    }

    private static string Name(string? boot, string host, string? installation) =>
        MachineName.Of(() => boot, () => host, () => installation);

    private static SlotFacts Node(int slot, string machine) =>
        new(slot, $"Replica {slot} (db{slot})") { Server = machine, Store = "/var/lib/caspaxos/registers.db" };
}
