using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite.Files;
using CasPaxos.Sqlite.Storage;
using CasPaxos.Testing;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>Which processes may open a store, on which file system, and with which library (rule 5).</summary>
public sealed class OpeningTests
{
    [Fact]
    public async Task A_second_process_is_refused_with_the_name_of_the_file()
    {
        await using var stores = await TestStores.CreateAsync();
        await stores.Acceptor.AcceptAsync("a", B(1), "v");

        var second = await OpenElsewhereAsync(stores.Options[0].Path);
        await stores.CloseAsync();
        var alone = await OpenElsewhereAsync(stores.Options[0].Path);

        Assert.Contains($"{stores.Options[0].Path}.lock cannot be locked", second, StringComparison.Ordinal);
        Assert.Contains("Another process has the store open", second, StringComparison.Ordinal);
        Assert.Equal("opened", alone);
    }

    [Fact]
    public async Task A_process_without_file_locks_is_refused()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows always has file locks.");
        await using var stores = await TestStores.CreateAsync();
        await stores.CloseAsync();

        var refusal = await OpenElsewhereAsync(
            stores.Options[0].Path, ("DOTNET_SYSTEM_IO_DISABLEFILELOCKING", "1"));

        Assert.Contains("DOTNET_SYSTEM_IO_DISABLEFILELOCKING", refusal, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_store_in_memory_is_refused_unless_an_option_allows_it()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux() && Directory.Exists("/dev/shm"), "Linux has it.");
        await using var stores = await TestStores.CreateAsync(inMemory: true);
        await stores.Acceptor.AcceptAsync("a", B(1), "v");
        var strict = stores.Options[0] with { AllowAnyFileSystem = false };

        var facts = await new SqliteSlotStore(strict, 0).ProbeAsync(default);
        await stores.ReopenAsync(_ => strict);
        var refusal = await Assert.ThrowsAsync<AcceptorUnavailableException>(() => stores.Acceptor.ReadAsync("a"));

        Assert.Null(facts.Problem); // It is open already.
        Assert.Contains("tmpfs", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("AllowAnyFileSystem", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("3.51.2", true)]
    [InlineData("3.51.3", false)]
    [InlineData("3.9.9", true)]
    public void A_library_that_can_damage_the_log_is_refused(string version, bool refused)
    {
        var failure = Record.Exception(() => Connection.RefuseOldLibrary(new Version(version)));

        Assert.Equal(refused, failure is StoreException);
    }

    [Theory]
    [InlineData("registers.db", "auto_vacuum")]
    [InlineData("large.db", "page_size")]
    public async Task A_file_with_other_settings_is_refused(string name, string setting)
    {
        await using var stores = await TestStores.CreateAsync();
        await stores.CloseAsync();
        var path = Path.Combine(stores.Folder, name);
        using (var held = StoreLock.Take(path))
        using (var files = new CheckedFiles(held))
        {
            SQLitePCL.raw.sqlite3_open_v2(path, out var other, 6, null);
            SQLitePCL.raw.sqlite3_exec(
                other, $"PRAGMA page_size={(name == "large.db" ? 8192 : 4096)}; CREATE TABLE t (a)");
            other.Dispose();

            var refusal = Assert.Throws<StoreException>(() => Connection.Open(path, files, 1 << 20));

            Assert.True(
                refusal.Message.Contains(setting, StringComparison.Ordinal) || files.Damage is not null,
                refusal.Message);
        }
    }

    [Fact]
    public async Task A_file_in_the_place_of_another_slot_or_of_another_cluster_is_never_asked() // T-M4
    {
        await using var stores = await TestStores.CreateAsync(slots: 3);
        await using var others = await TestStores.CreateAsync(slots: 3);
        await stores.CloseAsync();
        await others.CloseAsync();

        File.Copy(stores.Options[1].Path, stores.Options[0].Path, overwrite: true);
        File.Copy(others.Options[2].Path, stores.Options[2].Path, overwrite: true);
        stores.Open();

        Assert.Contains("it is replica 1, not replica 0", await RefusalAsync(stores[0]), StringComparison.Ordinal);
        Assert.Contains("it belongs to cluster", await RefusalAsync(stores[2]), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_store_that_was_wiped_or_initialised_again_is_not_taken_for_the_acceptor_it_was() // T-M4
    {
        await using var stores = await TestStores.CreateAsync();
        await stores.Acceptor.AcceptAsync("a", B(5), "v");
        await stores.CloseAsync();
        Directory.Delete(Path.GetDirectoryName(stores.Options[0].Path)!, recursive: true);

        stores.Open();
        var wiped = await RefusalAsync(stores.Acceptor);
        await stores.CloseAsync();
        await InitializeAsync(stores.Options, resume: false);
        stores.Open();
        var anew = await RefusalAsync(stores.Acceptor);

        Assert.All([wiped, anew], refusal =>
            Assert.DoesNotContain("restart", refusal, StringComparison.OrdinalIgnoreCase));
        Assert.Contains("wiped", wiped, StringComparison.Ordinal);
        Assert.Contains("it belongs to cluster", anew, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_init_that_was_interrupted_serves_nothing_and_is_finished_by_one_that_resumes()
    {
        var folder = TestStores.NewFolder();
        try
        {
            var options = Enumerable.Range(0, 3)
                .Select(slot => TestStores.OptionsFor(Path.Combine(folder, "deep", $"{slot}", "registers.db")))
                .ToList();
            var slots = TestStores.Slots(options);
            var planned = Configuration.Majority(Guid.NewGuid(), 1, options.Select(_ => Guid.NewGuid()));
            await slots[0].CreateAsync(StoredIdentity.OfFirst(planned, 0), default);
            await slots[1].CreateAsync(StoredIdentity.OfFirst(planned, 1), default);

            await using (var early = new SqliteAcceptor(options[0], planned, 0, new SlotServers(true)))
            {
                Assert.Contains("was interrupted", await RefusalAsync(early), StringComparison.Ordinal);
            }

            await Assert.ThrowsAsync<AcceptorUnavailableException>(
                () => slots[0].CreateAsync(StoredIdentity.OfFirst(planned, 0), default));
            await Assert.ThrowsAsync<ClusterException>(() => InitializeAsync(options, resume: false));
            var made = await InitializeAsync(options, resume: true);
            await Assert.ThrowsAsync<ClusterException>(() => InitializeAsync(options, resume: true));

            Assert.Equal(planned.Incarnations.ToList(), made.Incarnations.ToList());
            var opened = await ClusterSlots.OpenAsync(slots, (_, _, _) => null, allowSharedServer: true, default);
            var members = opened.Open(made);
            AssertEqual(
                new AcceptorReply.Promised(Ballot.Zero, default),
                await members[1]!.Acceptor.PrepareAsync("a", B(1)));
            Assert.Null((await members[1]!.StatusAsync(default)).Problem);
            foreach (var slot in members)
            {
                await ((SqliteAcceptor)slot!.Acceptor).DisposeAsync();
            }
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_reader_that_never_ends_stops_writes_at_the_bound_of_the_log_until_it_does()
    {
        await using var stores = await TestStores.CreateAsync(configure: options => options with
        {
            LogBytesMax = 1 << 20,
        });
        await stores.Acceptor.AcceptAsync("a", B(1), "v");
        SQLitePCL.raw.sqlite3_open_v2(stores.Options[0].Path, out var tool, 1, null);
        SQLitePCL.raw.sqlite3_exec(tool, "BEGIN; SELECT count(*) FROM register");

        AcceptorUnavailableException? refusal = null;
        for (var i = 2; refusal is null && i < 2_000; i++)
        {
            try
            {
                await stores.Acceptor.AcceptAsync("a", B(i), new string('v', 50_000));
            }
            catch (AcceptorUnavailableException failure)
            {
                refusal = failure;
            }
        }

        var read = await stores.Acceptor.ReadAsync("a");
        SQLitePCL.raw.sqlite3_exec(tool, "COMMIT");
        tool.Dispose();

        Assert.Contains("a reader keeps it from being emptied", refusal!.Message, StringComparison.Ordinal);
        Assert.False(refusal.MayHaveTakenEffect);
        Assert.IsType<AcceptorReply.Report>(read);
        AssertEqual(new AcceptorReply.Accepted(B(9_999)), await stores.Acceptor.AcceptAsync("a", B(9_999), "w"));
        Assert.True((await stores.Acceptor.StatusAsync(default)).Store!.LogBytes < 1 << 20);
    }

    [Fact]
    public async Task A_copy_for_other_tools_has_the_rows_and_never_serves()
    {
        await using var stores = await TestStores.CreateAsync();
        await stores.Acceptor.AcceptAsync("a", B(1), "v");
        await stores.Acceptor.AcceptAsync("b", B(1), new string('w', 9_000));
        var copy = Path.Combine(stores.Folder, "copy.db");

        await stores.Acceptor.CopyAsync(copy, default);

        SQLitePCL.raw.sqlite3_open_v2(copy, out var tool, 1, null);
        SQLitePCL.raw.sqlite3_prepare_v2(tool, "SELECT CAST(value AS TEXT) FROM register", out var rows);
        Assert.Equal(SQLitePCL.raw.SQLITE_ROW, SQLitePCL.raw.sqlite3_step(rows));
        Assert.Equal("v", SQLitePCL.raw.sqlite3_column_text(rows, 0).utf8_to_string());
        Assert.Equal(SQLitePCL.raw.SQLITE_ROW, SQLitePCL.raw.sqlite3_step(rows));
        Assert.Equal(new string('w', 9_000), SQLitePCL.raw.sqlite3_column_text(rows, 0).utf8_to_string());
        rows.Dispose();
        tool.Dispose();
        await stores.ReopenAsync(options => options with { Path = copy });
        await RefusalAsync(stores.Acceptor);
    }

    [Fact]
    [System.Runtime.Versioning.UnsupportedOSPlatform("windows")]
    public async Task Only_the_owner_can_read_the_files_of_a_new_store_and_its_copy()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows has no Unix modes.");
        await using var stores = await TestStores.CreateAsync(
            configure: options => options with { LogBytesMax = 1 << 20, ReserveBytes = 1 << 20 });
        await stores.Acceptor.AcceptAsync("a", B(1), "v");
        await stores.Acceptor.CopyAsync(Path.Combine(stores.Folder, "copy.db"), default);

        var files = Directory.GetFiles(stores.Folder, "*", SearchOption.AllDirectories);

        Assert.Equal(7, files.Length);
        Assert.All(files, file =>
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file)));
    }

    [Fact]
    public void Options_name_every_mistake_with_its_value_and_its_limits()
    {
        var options = new SqliteAcceptorOptions
        {
            Path = "data/", LogBytesMax = 1, AnswerTimeout = TimeSpan.Zero, WaitingMax = 0, CacheBytes = 0,
        };

        var failure = Assert.Throws<ArgumentException>(options.Validate);

        string[] names = ["Path is 'data/'", "LogBytesMax is 1,", "AnswerTimeout", "WaitingMax", "CacheBytes"];
        foreach (var name in names)
        {
            Assert.Contains(name, failure.Message, StringComparison.Ordinal);
        }
    }

    private static async Task<Configuration> InitializeAsync(
        IEnumerable<SqliteAcceptorOptions> options, bool resume)
    {
        var init = new ClusterInit(null, null, resume, AllowSharedServer: true);
        return (await ClusterSlots.InitializeAsync(TestStores.Slots(options), init, default)).Configuration;
    }

    private static async Task<string> RefusalAsync(SqliteAcceptor acceptor)
    {
        var refusal = await Assert.ThrowsAsync<AcceptorUnavailableException>(() => acceptor.ReadAsync("a"));
        Assert.False(refusal.MayHaveTakenEffect);
        return refusal.Message;
    }

    /// <summary>Opens a store in another process.</summary>
    /// <returns>What the other process printed.</returns>
    private static async Task<string> OpenElsewhereAsync(string path, params (string Name, string Value)[] environment)
    {
        var start = Processes.Command("dotnet", typeof(OpeningTests).Assembly.Location, "open", path);
        foreach (var (name, value) in environment)
        {
            start.Environment[name] = value;
        }

        return (await Processes.TryRunAsync(start)).Output.Trim();
    }
}
