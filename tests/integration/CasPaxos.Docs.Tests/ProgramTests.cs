using System.Runtime.Versioning;
using System.Text.RegularExpressions;

namespace CasPaxos.Docs.Tests;

/// <summary>
/// Starts every whole program of the manual and of the packages' readmes twice, on the same data. Those of the last
/// release run too, unless today's pages have them word for word.
/// </summary>
[UnsupportedOSPlatform("windows")]
public sealed partial class ProgramTests
{
    private const string View = "docs/queries.md 1";

    /// <summary>It needs Aspire's SDK and two further projects. <see cref="AspireTests"/> runs it with them.</summary>
    private const string NotRun = "src/CasPaxos.Aspire.Hosting/README.md 1";

    /// <summary>
    /// What the two starts print, by the statement that prints it. "…" stands for any text within a line. A program
    /// that runs until Ctrl-C may print more, because events and jobs can repeat after a stop.
    /// </summary>
    private static readonly Dictionary<string, (string First, string Second)> Prints = new()
    {
        ["SumAsync(row => row.Total))"] = ("120", "120"),
        ["Saved {backup.Registers}"] = ("Saved … registers in ….jsonl.gz", "Saved … registers in ….jsonl.gz"),
        ["Restored {result.Restored.Count}"] = ("Restored 1 registers. …", "Restored 0 registers. …"),
        ["The report is done."] = ("The report is done.", ""),
        ["account.DepositAsync(10)"] = ("10", "20"),
        ["(\"bob\").GetAsync()"] = ("10", "20"),
        ["Ordering {"] = ("Ordering apples", "Ordering apples"),
        ["Deleted: {"] = ("Deleted: ", "Deleted: "),
        ["basket.AddAsync(\"apple\")"] = ("apple", "apple, apple"),
        ["{answer.StatusCode}"] = ("OK: …1…", "OK: …2…"),
        ["The new entry has"] =
            ("The new entry has the index 0.\n0: paid", "The new entry has the index 1.\n0: paid\n1: paid"),
        ["tickets are left."] =
            ("5 tickets are left.\nYou have two tickets.", "3 tickets are left.\nYou have two tickets."),
        ["has ordered"] =
            ("ada has ordered apples.\nada has ordered pears.", "ada has ordered apples.\nada has ordered pears."),
        ["(CasPaxosLockHandle)handle).Token"] = ("…report…", "…report…"),
        ["\"counted\""] = ("counted", "counted"),
        ["{entry.Data.Length} bytes"] = ("0: 4 bytes", "1: 4 bytes"),
        ["Silo start {"] = ("Silo start 1", "Silo start 2"),
        ["The till says"] = ("", ""), // Only as a client.
        ["Visit {"] = ("Visit 1", "Visit 2"),
        ["Ada has no basket."] = ("Ada has no basket.", "Ada has no basket."),
        ["\"added\""] = ("added", "added"),
        ["\"promised\""] = ("promised", "promised"),
    };

    /// <summary>By their page, their number among its programs, and the commit if they are of the release.</summary>
    private static readonly Dictionary<string, string> Programs = Manual.Today.Programs
        .Concat(Manual.Released.Programs.Select(one => one with { Name = $"{one.Name} of {Manual.Released.Name}" }))
        .DistinctBy(program => program.Text).ToDictionary(program => program.Name, program => program.Text);

    public static TheoryData<string> OfPages => [.. Programs.Keys.Where(name => name != View && IsOfPage(name))];

    public static TheoryData<string> Others =>
        [.. Programs.Keys.Where(name => !IsOfPage(name) && !name.StartsWith(NotRun, StringComparison.Ordinal))];

    [Fact]
    public Task The_program_of_a_view_prints_its_sum_at_both_starts() => RunTwiceAsync(Programs[View]);

    [Theory]
    [Trait("Category", "Slow")]
    [MemberData(nameof(OfPages))]
    public Task A_program_prints_what_its_page_says_at_both_starts(string name) => RunTwiceAsync(Programs[name]);

    [Theory]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    [MemberData(nameof(Others))]
    public Task So_does_a_program_of_a_package_or_of_the_last_release(string name) => RunTwiceAsync(Programs[name]);

    [Theory]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    [InlineData(View)]
    [InlineData("docs/administration.md 1")]
    [InlineData("docs/coordination.md 1")]
    [InlineData("docs/event-sourcing.md 1")]
    [InlineData("docs/event-sourcing.md 2")]
    [InlineData("docs/logs.md 1")]
    [InlineData("docs/streams.md 1")]
    public Task A_program_prints_the_same_with_its_replicas_in_MariaDB(string name) =>
        RunTwiceAsync(ProgramServers.OnMariaDb(Programs[name]));

    [Fact]
    public void Each_program_that_prints_has_one_expected_output_and_none_is_left_over()
    {
        Assert.Equal([], Programs
            .Where(one => one.Value.Contains("Console.Write") && Prints.Keys.Count(one.Value.Contains) != 1)
            .Select(one => one.Key));
        Assert.Equal([], Prints.Keys.Where(part => !Programs.Values.Any(text => text.Contains(part))));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public Task A_reader_who_forgets_the_attribute_of_an_event_still_finds_it_at_the_second_start() =>
        RunTwiceAsync(Programs["docs/event-sourcing.md 1"]
            .Replace("[GenerateSerializer]\npublic sealed record", "public sealed record"));

    /// <summary>The page adds it to the first program of event sourcing.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_example_of_a_projection_gets_a_row_for_each_deposit()
    {
        var parts = Manual.Today.ExamplesOf("docs/queries.md").FindAll(example => example.Contains("ReportDb"));
        var database = await ProgramServers.NewDatabaseAsync();
        using var program = new ProgramRunner("using CasPaxos.Orleans; using Microsoft.EntityFrameworkCore;\n"
            + Programs["docs/event-sourcing.md 1"]
                .Replace("using var host", $$"""
                    var connectionString = "{{database}}";
                    builder.UseOrleans(silo => { {{parts[0]}} });
                    using var host
                    """)
                .Replace("await host.StartAsync();", """
                    await using var db = host.Services.GetRequiredService<IDbContextFactory<ReportDb>>()
                        .CreateDbContext();
                    await db.Database.EnsureCreatedAsync();
                    var before = await db.Deposits.CountAsync();
                    await host.StartAsync();
                    """)
                .Replace("await host.StopAsync();", """
                    while (await db.Deposits.CountAsync() == before) await Task.Delay(100);
                    await db.Deposits.OrderBy(row => row.Number).ForEachAsync(Console.WriteLine);
                    await host.StopAsync();
                    """)
            + parts[1]);
        const string Row = "DepositRow { Account = ada, Number = #, Amount = 10 }";

        Require($"10\n{Row.Replace('#', '1')}", await program.RunAsync());
        Require($"20\n{Row.Replace('#', '1')}\n{Row.Replace('#', '2')}", await program.RunAsync());
    }

    private static bool IsOfPage(string name) =>
        !name.StartsWith("src/", StringComparison.Ordinal) && !name.Contains(" of ", StringComparison.Ordinal);

    private static void Require(string expected, ProgramRun run, bool mayPrintMore = false)
    {
        var pattern = Regex.Escape(expected).Replace("…", ".*");
        Assert.True(
            run.ExitCode == 0 && Regex.IsMatch(run.Printed, mayPrintMore ? pattern : $@"\A{pattern}\n?\z")
                && !Regex.IsMatch(run.Log, @"\[401[5-7]\]"),
            $"Expected:\n{expected}\nIt ended with {run.ExitCode}, and printed:\n{run.Printed}\nIts log:\n{run.Log}");
    }

    private static async Task RunTwiceAsync(string text)
    {
        var (first, second) = Prints.FirstOrDefault(one => text.Contains(one.Key), new("", ("", ""))).Value;
        var isEndless = Endless().IsMatch(text);
        await using var servers = await ProgramServers.StartAsync(text);
        using var program = new ProgramRunner(servers.Text);
        servers.Settings.ToList().ForEach(setting => program.Settings[setting.Key] = setting.Value);

        foreach (var (expected, isFirst) in new[] { (first, true), (second, false) })
        {
            var until = !isEndless ? null : expected is "" ? ProgramRunner.Started : expected;
            var running = program.RunAsync(until, arguments: servers.ArgumentsOf(isFirst));
            await Task.WhenAny(running, isFirst ? servers.InitializeAsync() : running);
            Require(expected, await running, mayPrintMore: isEndless && expected is not "");
        }
    }

    [GeneratedRegex(@"\.(Run|RunAsync|WaitForShutdownAsync)\(\)|\.FollowAsync\(")]
    private static partial Regex Endless();
}
