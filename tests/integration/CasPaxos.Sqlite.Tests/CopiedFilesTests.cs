using System.Diagnostics;
using System.Text.RegularExpressions;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite.Storage;
using CasPaxos.Testing;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>
/// A store whose files were copied needs the word of all other members, or of an operator (rule 5). The scripts run in
/// the folder of all stores, and concern the one in "slot0".
/// </summary>
public sealed partial class CopiedFilesTests
{
    private const string Move = "cp -a slot0 copy && rm -r slot0 && mv copy slot0";

    [Theory]
    [InlineData("rm -r slot0 && mv copy slot0")]
    [InlineData("rm -r slot0 && cp -r copy slot0")]
    [InlineData("rm slot0/* && tar -C copy -c . | tar -C slot0 -x")]
    [InlineData("cp -a copy/. slot0")]
    [InlineData("cp copy/registers.db copy/registers.db.lock slot0")]
    [InlineData("rm slot0/* && cp copy/registers.db slot0")]
    public async Task An_old_copy_waits_through_restarts_for_the_only_slot_that_knows_better(string restore)
    {
        await using var stores = await CreateAsync();
        await RunAsync(stores, "cp -a slot0 copy");
        stores.Open(0, 1);
        await stores[1].AcceptAsync("a", B(2), "new");
        await stores[0].AcceptAsync("a", B(2), "new");
        await HeardAsync(stores);
        await stores.CloseAsync();

        await RunAsync(stores, restore);

        for (var start = 0; start < 2; start++)
        {
            await stores.CloseAsync();
            stores.Open(0, 2);
            Assert.Contains("No answer has come from replica 1.", await RefusalAsync(stores), StringComparison.Ordinal);
        }

        stores.Open(1);
        Assert.Contains("restored to an earlier state", await RefusalAsync(stores), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_moved_store_serves_when_all_have_answered_and_is_then_the_original()
    {
        await using var stores = await CreateAsync();
        await RunAsync(stores, Move);
        stores.Open(0, 2);
        await RefusalAsync(stores);

        stores.Open(1);

        await ServesAsync(stores);
        await stores.CloseAsync();
        stores.Open(0, 2);
        await ServesAsync(stores);
    }

    [Fact]
    public async Task Every_member_refuses_the_original_as_soon_as_its_copy_serves()
    {
        await using var stores = await CreateAsync();
        await RunAsync(stores, "mv slot0 original && cp -a original slot0");
        stores.Open();
        await ServesAsync(stores);
        await stores.CloseAsync(1);
        await stores[0].AcceptAsync("a", B(2), "new");
        await stores[2].AcceptAsync("a", B(2), "new");
        await stores.CloseAsync();

        await RunAsync(stores, "rm -r slot0 && mv original slot0");

        stores.Open(0, 1);
        Assert.Contains("another copy of it has served", await RefusalAsync(stores), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_confirms_a_copy_without_a_restart_and_is_removed()
    {
        await using var stores = await CreateAsync();
        await RunAsync(stores, Move);
        stores.Open(0, 2);
        var file = Confirmation().Match(await RefusalAsync(stores)).Groups[1].Value;

        await File.WriteAllBytesAsync(file, []);

        await ServesAsync(stores);
        Assert.False(File.Exists(file));
    }

    [Fact]
    public async Task Copies_of_all_stores_serve_together()
    {
        await using var stores = await CreateAsync();
        await RunAsync(stores, "for s in slot?; do cp -a $s copy && rm -r $s && mv copy $s; done");

        stores.Open();

        foreach (var slot in stores.Configuration.All)
        {
            await ServesAsync(stores, slot);
        }
    }

    [Fact]
    public async Task An_operator_confirms_one_copy_and_no_later_one()
    {
        await using var stores = await CreateAsync();
        await RunAsync(stores, Move);
        stores.Open(0, 2);
        var name = Setting().Match(await RefusalAsync(stores)).Groups[1].Value;

        await stores.ReopenAsync(options => options with { ConfirmedCopy = $"copy-000000000000, {name}" });
        await stores.CloseAsync(1, 2);

        Assert.Contains("one more replica", await RefusalAsync(stores), StringComparison.Ordinal);
        stores.Open(2);
        await ServesAsync(stores);
        await stores.CloseAsync();
        await RunAsync(stores, Move);
        stores.Open(0, 2);
        Assert.Contains($"{name}' names other files", await RefusalAsync(stores), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("mv slot0 away && mv away slot0")]
    [InlineData("chmod -R g+rw slot0 && chown -R $(id -u) slot0 && touch slot0/*")] // As Kubernetes' fsGroup does.
    [InlineData("cp -a slot0 backup && cp -al slot0 links")]
    public async Task The_original_needs_only_a_quorum(string script)
    {
        await using var stores = await CreateAsync();

        await RunAsync(stores, script);

        stores.Open(0, 2);
        await ServesAsync(stores);
    }

    [Fact]
    public async Task Files_of_a_release_without_notes_need_only_a_quorum_unless_their_times_show_a_copy()
    {
        await using var stores = await CreateAsync();
        await ForgetNoteAsync(stores);
        stores.Open(0, 2);
        await ServesAsync(stores);
        await stores.CloseAsync();
        await ForgetNoteAsync(stores);

        await RunAsync(stores, $"touch -t 202001010000 slot0/registers.db && {Move}");

        for (var start = 0; start < 2; start++)
        {
            await stores.CloseAsync();
            stores.Open(0, 2);
            Assert.Contains("its files were copied", await RefusalAsync(stores), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_new_member_in_a_wiped_folder_does_not_wait_for_the_store_that_it_replaces()
    {
        await using var stores = await CreateAsync();
        await RunAsync(stores, "rm slot0/registers.db slot0/registers.db.lock");
        var member = Guid.NewGuid();
        var joint = stores.Configuration.BeginChange(new Member(member), removed: 0);
        await new SqliteSlotStore(stores.Options[0], 0).CreateAsync(
            StoredIdentity.OfNew(joint.ClusterId, member), default);
        stores.Open(1, 2);
        await using var joining = stores.Join(stores.Options[0], joint);

        await joining.ConfigureAsync(joint, default);

        Assert.IsType<AcceptorReply.Report>(await joining.ReadAsync("a", epoch: 2));
    }

    [Fact]
    public void A_confirmation_must_name_a_copy()
    {
        var options = TestStores.OptionsFor("registers.db") with { ConfirmedCopy = "true" };

        var refusal = Assert.Throws<ArgumentException>(options.Validate);

        Assert.StartsWith("ConfirmedCopy is 'true', must be the name", refusal.Message, StringComparison.Ordinal);
    }

    [GeneratedRegex("CasPaxos:Cluster:ConfirmedCopy=(copy-[0-9a-f]+)")]
    private static partial Regex Setting();

    [GeneratedRegex("create the empty file (.+?), or ")]
    private static partial Regex Confirmation();

    /// <summary>Makes three stores that hold the value "old", and closes them.</summary>
    private static async Task<TestStores> CreateAsync()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "The test copies files with the programs of Unix.");
        var stores = await TestStores.CreateAsync(slots: 3);
        foreach (var slot in stores.Configuration.All)
        {
            await stores[slot].AcceptAsync("a", B(1), "old");
        }

        await stores.CloseAsync();
        return stores;
    }

    private static async Task RunAsync(TestStores stores, string script)
    {
        using var shell = Process.Start(
            new ProcessStartInfo("sh", ["-c", script]) { WorkingDirectory = stores.Folder })!;
        await shell.WaitForExitAsync();
        Assert.Equal(0, shell.ExitCode);
    }

    /// <summary>Leaves the files of slot 0 as the releases up to 0.3 wrote them.</summary>
    private static async Task ForgetNoteAsync(TestStores stores)
    {
        await SharedStore.UseAsync(stores.Options[0], static store => store.WriteAsync(static session =>
        {
            session.Connection.Execute("DELETE FROM heard WHERE incarnation = zeroblob(16)");
            return true;
        }));
        await RunAsync(stores, "rm slot0/*.origin-*");
    }

    /// <summary>Waits until slot 1 knows a mark of the present opening of slot 0.</summary>
    private static async Task HeardAsync(TestStores stores)
    {
        var opening = (await stores[0].StatusAsync(default)).Store!.Opening;
        await Eventually.HoldsAsync(() => SharedStore.UseAsync(stores.Options[1], store => store.ReadAsync(session =>
            session.Acceptor.ReadHeard(stores[0].Incarnation).Any(mark => mark.Opening == opening))));
    }

    private static async Task ServesAsync(TestStores stores, int slot = 0) =>
        AssertEqual(new AcceptorReply.Report(B(1), Bytes("old")), await stores[slot].ReadAsync("a"));

    private static async Task<string> RefusalAsync(TestStores stores) =>
        (await Assert.ThrowsAsync<AcceptorUnavailableException>(() => stores[0].ReadAsync("a"))).Message;
}
