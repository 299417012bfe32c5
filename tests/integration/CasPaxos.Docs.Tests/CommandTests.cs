using System.Diagnostics;
using System.Runtime.Versioning;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>
/// Runs every command block of every page, with the values of this machine. The pages of the last release run on
/// today's build too, with the same results.
/// </summary>
[Collection(OneAtATime)]
[UnsupportedOSPlatform("windows")]
public sealed class CommandTests(ITestOutputHelper output)
{
    /// <summary>
    /// The tests that start clusters run one at a time, because a machine has room for only one cluster.
    /// </summary>
    internal const string OneAtATime = "clusters";

    /// <summary>A part of each block that cannot run here, and the reason.</summary>
    private static readonly Dictionary<string, string> NotRun = new()
    {
        ["./demo.sh "] =
            "the demo fails on a machine that is busy with the tests, and ./test.sh is the run that contains this test",
        ["./test.sh --all"] = "is the run that contains this test",
        ["--secret-file /run/secrets/client"] =
            "checks a cluster on separate machines; ProductionCommandTests runs the check on one",
        ["systemctl enable --now"] = "installs a service as root; TlsDrill copies its files and starts the silos",
        ["dotnet new caspaxos -o ~/Shop"] = "installs packages for the user; TutorialTests does that in a new home",
        ["http://localhost:5080/baskets/ada"] = "needs the template's application; TemplateTests runs these lines",
        ["dotnet run -- --CasPaxos:Slot=0"] = "starts the program of its page, which ProgramTests runs",
        ["dotnet out/Tills.dll"] = "starts the program of its page, which ProgramTests runs; ZoneTests has its steps",
        ["caspaxos mirror-adonet"] = "never ends by itself; RoundTripTests runs it with all steps of its page",
        ["cluster confirm-move --incarnation"] = "needs replicas in grain storage; MovedStorageTests runs it on those",
        ["mysqldump --single-transaction"] = "needs a server and its login; AdministrationPageTests runs it",
        ["--project samples/Bank.Check"] = "is a part of ./test.sh by itself",
    };

    /// <summary>The blocks that run until Ctrl-C, and the text that they print when they are ready.</summary>
    private static readonly Dictionary<string, string> UntilInterrupted = new()
    {
        ["caspaxos-silo local"] = "Ctrl-C stops everything.",
        ["dotnet run -c Release --project samples/Bank -- --Databases:0 \"Host=…\" --Databases:1 \"Host=…\" " +
            "--Databases:2 \"Host=…\""] = "Application started.",
    };

    /// <summary>
    /// A part of the text that a block must print, because the exit code of some programs says little.
    /// </summary>
    private static readonly Dictionary<string, string[]> Prints = new()
    {
        ["http://127.0.0.1:8080/registers/basket/ada"] = ["HTTP/1.1 200", """["apples"]"""],
        ["Operation-Since: $since"] = ["HTTP/1.1 200", "Operation-Recovered: true"],
        ["http://127.0.0.1:8080/cluster"] = ["HTTP/1.1 200", "\"state\":\"leaves\""],
        ["caspaxos incr visits"] = ["quorum: yes (2 of 3 replicas serve"],
        ["is not true"] = ["grain_key\n1", "order\t1"],
        ["caspaxos init"] = ["3 replicas, 2 must promise, 2 must accept"],
        ["caspaxos import-adonet"] = ["0 rows"],
        ["caspaxos cluster show"] = ["BEHIND", "accept 2 of 3 replicas"],
        ["show --gateway"] = ["REPLICA  VERSION", "silo-2  Active  2        0."],
        ["cluster grow --to 6"] = ["member  1      50.0 %"],
        ["cluster drain --team 1"] = ["These nodes may be removed"],
        ["caspaxos expiry preview"] = ["basket, cart: expire after 30.00:00:00"],
        ["events/subscribers --force"] = ["deleted"],
        ["caspaxos inspect"] = ["All replicas agree"],
        ["verify --repair"] = ["All copies are current"],
        ["verify --repair --rate"] = ["  0         -\nRegisters: 10,0"], // The last node has caught up by itself.
        ["cluster history"] = ["moved to http://localhost", "/db4) joins"],
        ["--overwrite --dry-run"] = ["--dry-run: 0 created, 1 overwritten", "Registers: 0 created, 1 overwritten"],
        ["restore /backups/monday"] = ["10,001 created", "apples"],
        ["undo s3://my-backups/shop --grain"] = ["shows 20"],
        ["…\ncaspaxos forget --grain"] = ["delete\tcustomer/ada, state address"],
        ["customer/ada --apply --purge"] = ["Every node has overwritten"],
        ["check backup s3://"] = ["Its checksum is right"],
        ["check production --skip spare"] = ["backup     pass", "tls        pass"],
        ["caspaxos list --prefix grains/shop/"] = ["grains/shop/ledger/1/book"],
        ["restore /backups/salvaged"] = ["pears"],
    };

    /// <summary>
    /// A page is left out if today's page begins with all its commands. Single blocks cannot be
    /// left out, because each needs what the ones before have done.
    /// </summary>
    public static TheoryData<string> ReleasedPages =>
    [
        .. PagesOf(Manual.Released).Where(page => !PagesOf(Manual.Today).Contains(page)
            || !ScriptOf(Manual.Today, page).StartsWith(ScriptOf(Manual.Released, page), StringComparison.Ordinal)),
    ];

    public static TheoryData<string> Pages => [.. PagesOf(Manual.Today)];

    [Theory]
    [Trait("Category", "Slow")]
    [MemberData(nameof(Pages))]
    public Task Every_command_block_of_a_page_does_what_the_page_says(string page) => RunAsync(Manual.Today, page);

    [Theory]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    [MemberData(nameof(ReleasedPages))]
    public Task So_does_every_block_of_the_last_release(string page) => RunAsync(Manual.Released, page);

    [Fact]
    public void The_lists_name_only_blocks_that_are_there()
    {
        var texts = Manual.All.SelectMany(one => one.Pages.SelectMany(one.BlocksOf)).Select(one => one.Text).ToList();

        Assert.Equal([], UntilInterrupted.Keys.Except(texts));
        Assert.Equal([], Prints.Keys.Concat(NotRun.Keys).Where(part => !texts.Exists(text => text.Contains(part))));
    }

    private static IEnumerable<CommandBlock> ListRunnable(Manual manual, string page) => manual.BlocksFrom(page)
        .Where(block => !NotRun.Keys.Any(part => block.Text.Contains(part, StringComparison.Ordinal)));

    private static IEnumerable<string> PagesOf(Manual manual) => manual.Pages
        .Except([TutorialTests.Page, RegionsPageTests.Page, .. CommandBlock.Drill.Skip(1)])
        .Where(page => ListRunnable(manual, page).Any());

    private static string ScriptOf(Manual manual, string page) =>
        string.Concat(ListRunnable(manual, page).Select(block => $"{block.Text}\0"));

    private async Task RunAsync(Manual manual, string page)
    {
        Skip.For(PageReader.NeedsPostgres(page) ? PostgresBinaries.SkipReason : null);
        await using var reader = await PageReader.OfAsync(page);

        foreach (var block in ListRunnable(manual, page))
        {
            await reader.PrepareAsync(block);
            var text = reader.Fill(block);
            if (UntilInterrupted.TryGetValue(block.Text, out var ready))
            {
                await reader.Shell.StartAsync(text, ready);
                continue;
            }

            // Any silo may answer a production check, and each new one compares the clocks at its own time.
            var clock = Stopwatch.StartNew();
            var (exitCode, printed) = await Eventually.ReachedAsync(
                () => reader.Shell.RunAsync(text), static run => !run.Printed.Contains("not measured yet"));
            output.WriteLine($"{clock.Elapsed.TotalSeconds,5:N1} s  {block.Text}\n{printed}");
            var report = $"{block.Page}:{block.Line} of {manual.Name} ended with {exitCode}:\n{text}\n\n{printed}";
            Assert.True(exitCode == 0, report);
            var awaited = Prints.Where(one => block.Text.Contains(one.Key, StringComparison.Ordinal))
                .SelectMany(one => one.Value);
            Assert.All(awaited, part => Assert.True(printed.Contains(part, StringComparison.Ordinal), report));
        }

        Assert.All(await reader.Shell.InterruptAsync(), exitCode => Assert.Equal(0, exitCode));
        var written = string.Concat(Manual.All.SelectMany(one => one.BlocksFrom(page)).Select(block => block.Text));
        Assert.Equal([], reader.Placeholders.Where(one => !written.Contains(one, StringComparison.Ordinal)));
    }
}
