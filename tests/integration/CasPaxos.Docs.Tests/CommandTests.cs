using System.Diagnostics;
using System.Runtime.Versioning;
using CasPaxos.Testing;
using Xunit.Abstractions;

namespace CasPaxos.Docs.Tests;

/// <summary>Runs every command block of every page, with the values of this machine.</summary>
[Collection(OneAtATime)]
[UnsupportedOSPlatform("windows")]
public sealed class CommandTests(ITestOutputHelper output)
{
    /// <summary>
    /// The tests that start clusters run one at a time, because a machine has room for only one cluster.
    /// </summary>
    internal const string OneAtATime = "clusters";

    /// <summary>The blocks that cannot run here, and the reasons.</summary>
    private static readonly Dictionary<string, string> NotRun = new()
    {
        [
            """
            ./demo.sh    # kills silos and deletes a file under load, and checks every answer
            ./test.sh    # about 25 minutes: builds everything and tests every feature
            """
        ] = "the demo fails on a machine that is busy with the tests, and ./test.sh is the run that contains this test",
        [
            """
            caspaxos check production --nodes https://node0:7070 --cluster-id shop \
              --secret-file /run/secrets/client --token-file /run/secrets/ops \
              --tls-ca /etc/tls/ca.crt --tls-certificate /etc/tls/ops.pem --tls-host silo.example
            """
        ] = "passes only on separate machines; ProductionCommandTests runs it on one",
        [
            """
            export CASPAXOS_DIRECT=http://db0:7070 CASPAXOS_SECRET=…
            caspaxos mirror-adonet --to "Host=pg;Database=orleans" --service-id shop
            """
        ] = "never ends by itself; RoundTripTests runs it with all steps of its page",
        ["dotnet run -c Release --project samples/Bank.Check"] = "is a part of ./test.sh by itself",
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
        ["caspaxos incr visits"] = ["quorum: yes (2 of 3 slots serve"],
        ["is not true"] = ["grain_key\n1", "order\t1"],
        ["caspaxos init"] = ["3 slots, 2 must promise, 2 must accept"],
        ["caspaxos import-adonet"] = ["0 rows"],
        ["caspaxos cluster show"] = ["BEHIND", "accept 2 of 3 slots"],
        ["show --gateway"] = ["SLOT  VERSION", "silo-2  Active  2     0."],
        ["cluster grow --to 6"] = ["member  1     50.0 %"],
        ["cluster drain --team 1"] = ["These nodes may be removed"],
        ["caspaxos expiry preview"] = ["basket, cart: expire after 30.00:00:00"],
        ["caspaxos inspect"] = ["All slots agree"],
        ["verify --repair"] = ["All copies are current"],
        ["verify --repair --rate"] = ["  0         -\nRegisters: 10,0"], // The last node has caught up by itself.
        ["cluster history"] = ["moved to http://localhost", "/db4) joins"],
        ["--overwrite --dry-run"] = ["--dry-run: 0 created, 1 overwritten", "Registers: 0 created, 1 overwritten"],
        ["restore /backups/monday"] = ["10,001 created", "apples"],
        ["undo s3://my-backups/shop --grain"] = ["shows 20"],
        ["caspaxos forget --grain"] = ["delete\tcustomer/ada, state address", "Every node has overwritten"],
        ["check backup s3://"] = ["Its checksum is right"],
        ["restore /backups/salvaged"] = ["pears"],
    };

    public static TheoryData<string> Pages =>
    [
        .. CommandBlock.Pages.Except([TutorialTests.Page, .. CommandBlock.Drill.Skip(1)])
            .Where(page => CommandBlock.OfPage(page).Count > 0),
    ];

    [SkippableTheory]
    [Trait("Category", "Slow")]
    [MemberData(nameof(Pages))]
    public async Task Every_command_block_of_a_page_does_what_the_page_says(string page)
    {
        Skip.If(PageReader.NeedsPostgres(page) && PostgresBinaries.SkipReason is not null, PostgresBinaries.SkipReason);
        await using var reader = await PageReader.OfAsync(page);

        foreach (var block in CommandBlock.From(page).Where(block => !NotRun.ContainsKey(block.Text)))
        {
            await reader.PrepareAsync(block);
            var text = reader.Fill(block);
            if (UntilInterrupted.TryGetValue(block.Text, out var ready))
            {
                await reader.Shell.StartAsync(text, ready);
                continue;
            }

            var clock = Stopwatch.StartNew();
            var (exitCode, printed) = await reader.Shell.RunAsync(text);
            output.WriteLine($"{clock.Elapsed.TotalSeconds,5:N1} s  {block.Text.Split('\n')[0]}");
            var report = $"{block.Page}:{block.Line} ended with {exitCode}:\n{text}\n\n{printed}";
            Assert.True(exitCode == 0, report);
            var awaited = Prints.Where(one => block.Text.Contains(one.Key, StringComparison.Ordinal))
                .SelectMany(one => one.Value);
            Assert.All(awaited, part => Assert.True(printed.Contains(part, StringComparison.Ordinal), report));
        }

        Assert.All(await reader.Shell.InterruptAsync(), exitCode => Assert.Equal(0, exitCode));
        Assert.Equal([], reader.Unused);
    }

    [Fact]
    public void The_lists_name_only_blocks_that_are_there()
    {
        var texts = CommandBlock.Pages.SelectMany(CommandBlock.OfPage).Select(block => block.Text).ToList();

        Assert.Equal([], NotRun.Keys.Concat(UntilInterrupted.Keys).Except(texts));
        Assert.Equal([], Prints.Keys.Where(part => !texts.Exists(text => text.Contains(part))));
    }
}
