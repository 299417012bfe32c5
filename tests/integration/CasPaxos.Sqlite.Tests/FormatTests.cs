using System.Formats.Tar;
using System.IO.Compression;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite.Journal;
using CasPaxos.Sqlite.Storage;
using CasPaxos.Testing;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests;

/// <summary>
/// A store of an earlier format is migrated when it is opened. The samples are those of CasPaxos.Migration.Tests.
/// </summary>
public sealed class FormatTests
{
    private static readonly int[] Sizes = [10, 700, 2_000, 20_000];

    [Fact]
    public async Task A_store_of_format_4_keeps_its_rows_and_floors_and_its_large_rows_change()
    {
        await using var stores = await TestStores.CreateAsync(inMemory: true);
        var (image, rows) = await MakeEarlierAsync(stores);
        await image.WriteAsync();
        await using (var salvaged = await SurvivingFile.OpenAsync(stores.Options[0].Path))
        {
            Assert.Equal((2 * Sizes.Length, 0), (salvaged.RowsEstimate, salvaged.Damage.Count));
        }

        stores.Open();

        Assert.Equal(rows, await RuleModel.RowsOfAsync(stores.Acceptor));
        Assert.Equal("6", await AskAsync(stores, "SELECT format_version FROM identity"));
        AssertRefused(B(9), await stores.Acceptor.PrepareAsync("old700", B(8)));
        await WriteAsync(stores, "old", B(10));
        await stores.ReopenAsync();
        Assert.Equal("3", await AskAsync(stores, "SELECT count(*) FROM large WHERE accepted_counter = 10"));
        AssertEqual(
            new AcceptorReply.Report(B(10), Bytes(new string('v', 2_000))), await stores.Acceptor.ReadAsync("old2000"));
    }

    [Theory]
    [InlineData("5e1264c", 0)]
    [InlineData("ced4377", 0)]
    [InlineData("node-format-5", 9_000)]
    [InlineData("node-format-6", 9_000)]
    public async Task A_sample_opens_with_all_its_rows(string sample, int largeBytes)
    {
        var folder = TestStores.NewFolder();
        await using var archive = new GZipStream(
            File.OpenRead(Checkout.PathOf("tests/integration/CasPaxos.Migration.Tests/Samples", sample, "node.tar.gz")),
            CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(archive, folder, overwriteFiles: true);
        var options = TestStores.OptionsFor(Path.Combine(folder, "registers.db"));
        var members = await SharedStore.UseAsync(options, store => Task.FromResult(store.Identity.Configuration!));

        var acceptor = new SqliteAcceptor(options, members, slot: 0, new SlotServers(sharingAllowed: true));
        var page = await acceptor.ScanAsync(new(members.Epoch, "", null, 100) { WithValues = true }, default);
        await acceptor.DisposeAsync();
        Directory.Delete(folder, recursive: true);

        Assert.Contains(page.Rows, row => row.Key.Text == "greeting");
        Assert.DoesNotContain(page.Rows, row => row.AcceptedBallot == AcceptorRow.Lost.Accepted);
        Assert.Equal(largeBytes, page.Rows.Where(row => row.Key.Text == "c").Sum(row => row.Value.Length));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_disk_that_is_full_at_any_step_of_the_migration_loses_nothing_and_says_so()
    {
        using var files = new FaultyFiles();
        await using var stores = await TestStores.CreateAsync(
            configure: options => options with { Files = files }, inMemory: true);
        var (image, rows) = await MakeEarlierAsync(stores);
        var refusals = new List<string>();
        for (var (at, opened) = (1, false); !opened; at++)
        {
            await image.WriteAsync();
            var from = files.Steps + at;
            files.Fail = step => step.Kind == StepKind.Write && step.Number >= from ? FileFault.Full : null;
            stores.Open();
            var problem = (await stores.Acceptor.StatusAsync(default)).Problem;
            files.Fail = static _ => null;

            Assert.Equal(rows, await RuleModel.RowsOfAsync(stores.Acceptor));
            await stores.CloseAsync();
            refusals.Add(problem ?? "");
            opened = problem is null;
        }

        Assert.Contains(refusals, refusal => refusal.Contains("too full to migrate", StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Kill_9_at_every_step_of_the_migration_loses_nothing()
    {
        await using var stores = await TestStores.CreateAsync(inMemory: true);
        var (image, rows) = await MakeEarlierAsync(stores);
        for (var (step, opened) = (1, false); !opened; step++)
        {
            await image.WriteAsync();

            opened = await Kills.OpenAsync(stores, killAt: step);

            stores.Open();
            Assert.Equal(rows, await RuleModel.RowsOfAsync(stores.Acceptor));
            await stores.CloseAsync();
        }
    }

    /// <summary>Returns the files of a killed store of format 4, with rows in its table and recent ones.</summary>
    internal static async Task<(Image Image, string Rows)> MakeEarlierAsync(TestStores stores)
    {
        await WriteAsync(stores, "old", B(1));
        await stores.Acceptor.AcceptAsync("erased", B(7), Tombstone);
        await stores.Acceptor.EraseAsync("erased", B(7), version: 3);
        await stores.ReopenAsync();
        await WriteAsync(stores, "new", B(8));
        var rows = await RuleModel.RowsOfAsync(stores.Acceptor);
        await SharedStore.UseAsync(stores.Options[0], store => store.WriteAsync(transaction =>
        {
            transaction.Connection.Execute(
                $"{LargeTable.Dissolution} {JournalTable.Removal} ALTER TABLE floors DROP ceiling; " +
                "UPDATE identity SET format_version = 4");
            return true;
        }));
        var image = await Image.TakeAsync(stores);
        image[".lock"] = image[".lock"][..24];
        await stores.CloseAsync();
        return (image, rows);
    }

    private static async Task WriteAsync(TestStores stores, string prefix, Ballot ballot) => Assert.All(
        await stores.Acceptor.AskAsync(
            [.. Sizes.Select(size => AcceptCall($"{prefix}{size}", ballot, new string('v', size), next: B(9)))],
            default),
        reply => Assert.IsType<AcceptorReply.Accepted>(reply));

    private static Task<string?> AskAsync(TestStores stores, string sql) =>
        SharedStore.UseAsync(stores.Options[0], store => store.ReadAsync(session => session.Connection.Ask(sql)));
}
