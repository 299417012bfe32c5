using System.Text.RegularExpressions;

namespace CasPaxos.Docs.Tests;

/// <summary>
/// The programs in the manuals of the releases do on today's build what they did on their own. One that today's manual
/// still has, word for word, is left to the tests of today's pages.
/// </summary>
[Collection(CommandTests.OneAtATime)]
public sealed partial class ReleasedProgramTests(ProgramDatabases databases) : IClassFixture<ProgramDatabases>
{
    /// <summary>
    /// It needs Aspire's SDK and two further projects, so it is only compiled. Aspire has made its AddProject obsolete.
    /// </summary>
    private const string NotRun = "src/CasPaxos.Aspire.Hosting/README.md 1";

    private const int Crashed = 134;
    private const int Killed = 137;

    /// <summary>Its state lacks [GenerateSerializer], so it is written and cannot be read.</summary>
    private static readonly Result[] OfView = [new("0"), new("", Crashed, "Type \"Order\" is not allowed")];

    private static readonly Result[] OfVisits = [new("Visit 1"), new("Visit 2")];

    private static readonly Result[] OfTickets =
        [new("5 tickets are left.\nYou have two tickets."), new("3 tickets are left.\nYou have two tickets.")];

    /// <summary>
    /// Two starts of each program that prints, on the same data. Never change an entry: it is what a release did.
    /// </summary>
    private static readonly Dictionary<string, Result[]> Results = new()
    {
        ["docs/administration.md 1"] = Twice("Saved … registers in ….jsonl.gz"),
        ["docs/administration.md 2"] = [new("Restored 1 registers. …"), new("Restored 0 registers. …")],
        ["docs/adonet.md 1"] = [new("Silo start 1"), new("Silo start 2")],
        ["docs/adonet.md 2"] = OfVisits,
        ["docs/coordination.md 1"] = [new("The report is done."), new("")],
        ["docs/event-sourcing.md 1"] = [new("10"), new("20")],
        ["docs/event-sourcing.md 2"] = Twice("Ordering apples"),
        ["docs/forgetting.md 1"] = Twice("Deleted: "),
        ["docs/grain-storage.md 1"] = [new("apple"), new("apple, apple")],
        ["docs/http.md 1"] = [new("OK: …1…"), new("OK: …2…")],
        ["docs/logs.md 1"] = // It follows its log without a token, so only a kill ends it.
        [
            new("The new entry has the index 0.\n0: paid", Killed),
            new("The new entry has the index 1.\n0: paid\n1: paid", Killed),
        ],
        ["docs/queries.md 1"] = OfView,
        ["docs/regions.md 1"] = Twice(""), // It prints only as a client.
        ["docs/registers.md 1"] = OfTickets,
        ["docs/registers.md 2"] = OfTickets,
        ["docs/streams.md 1"] = Twice("ada has ordered apples.\nada has ordered pears."),
        ["docs/transactions.md 1"] = [new("10"), new("20")],
        ["src/CasPaxos.DistributedLock/README.md 1"] = Twice("…report…"),
        ["src/CasPaxos.Grpc/README.md 1"] = Twice("counted"),
        ["src/CasPaxos.Logs/README.md 1"] = [new("0: 4 bytes"), new("1: 4 bytes")],
        ["src/CasPaxos.Orleans.Abstractions/README.md 1"] = OfVisits,
        ["src/CasPaxos.Orleans.Admin/README.md 1"] = Twice("Saved … registers in ….jsonl.gz"),
        ["src/CasPaxos.Orleans.Queries/README.md 1"] = OfView,
        ["src/CasPaxos.Postgres/README.md 1"] = [new("counted"), new("", Crashed, "already")],
        ["src/CasPaxos.Registers/README.md 1"] = Twice("added"),
        ["src/CasPaxos/README.md 1"] = Twice("promised"),
    };

    /// <summary>The programs that the manual has in a corrected form from 0.6 on.</summary>
    private static readonly Dictionary<string, Result[]> CorrectedResults = new()
    {
        ["docs/logs.md 1"] =
            [new("The new entry has the index 0.\n0: paid"), new("The new entry has the index 1.\n0: paid\n1: paid")],
        ["docs/queries.md 1"] = Twice("120"),
        ["src/CasPaxos.Orleans.Queries/README.md 1"] = Twice("120"),
        ["src/CasPaxos.Postgres/README.md 1"] = Twice("counted"),
    };

    /// <summary>What one start has done.</summary>
    /// <param name="Printed">Its output. "…" stands for any text within a line.</param>
    /// <param name="ExitCode">Its exit code.</param>
    /// <param name="Logged">A part of its log.</param>
    private sealed record Result(string Printed, int ExitCode = 0, string Logged = "");

    public static TheoryData<string, string> Programs
    {
        get
        {
            var programs = new TheoryData<string, string>();
            foreach (var (release, name, _) in ListChanged(manual => manual.Programs).Where(one => one.Name != NotRun))
            {
                programs.Add(name, release);
            }

            return programs;
        }
    }

    [Fact]
    public void Every_program_of_a_release_compiles_with_the_examples_that_continue_it() => Assert.Equal(
        [],
        from program in ListChanged(manual => manual.Programs.Concat(manual.ContinuedPrograms))
        from error in ExampleCompiler.Errors(program.Text)
        where !(program.Name == NotRun && error.Contains("warning CS0618") && error.Contains(".AddProject("))
        select $"{program.Name} of {program.Release}: {error}");

    [Fact]
    public void Each_program_of_a_release_that_prints_has_its_results() => Assert.Equal(
        Results.Keys.Order(),
        Manual.Released.SelectMany(manual => manual.Programs).Where(one => one.Text.Contains("Console.Write"))
            .Select(one => one.Name).Distinct().Order());

    [SkippableTheory]
    [Trait("Category", "Slow")]
    [MemberData(nameof(Programs))]
    public async Task A_program_of_a_release_has_its_former_results_at_both_starts(string name, string release)
    {
        var isCorrected = release is not ("93ccc91" or "ee4d77a");
        var written = Manual.Named(release).Programs.Single(one => one.Name == name).Text;
        var results = isCorrected && CorrectedResults.TryGetValue(name, out var corrected) ? corrected
            : written.Contains("\"Visit {") ? OfVisits // From 0.7 on, the guide to registers begins with it.
            : Results.GetValueOrDefault(name, Twice(""));
        var text = isCorrected ? written : await PrepareAsync(name, written);
        await using var servers = await ProgramServers.StartAsync(text, databases);
        using var program = new ProgramRunner(servers.Text);
        servers.Settings.ToList().ForEach(setting => program.Settings[setting.Key] = setting.Value);

        foreach (var (start, former) in results.Index())
        {
            var until = !Endless().IsMatch(text) ? null : former.Printed is "" ? ProgramRunner.Started : former.Printed;
            var running = program.RunAsync(until, kill: former.ExitCode == Killed, servers.ArgumentsOf(start == 0));
            await Task.WhenAny(running, start == 0 ? servers.InitializeAsync() : running);
            var run = await running;

            // Events and jobs can repeat after a stop, so a program that runs until then may print more.
            var pattern = Regex.Escape(former.Printed).Replace("…", ".*");
            Assert.True(
                run.ExitCode == former.ExitCode && run.Log.Contains(former.Logged, StringComparison.Ordinal)
                    && Regex.IsMatch(run.Printed, until == former.Printed ? pattern : $@"\A{pattern}\n?\z"),
                $"Start {start + 1} was {former}, and is {run}");
        }
    }

    private static Result[] Twice(string printed) => [new(printed), new(printed)];

    /// <summary>Returns each text of the releases that today's manual lacks, once.</summary>
    private static IEnumerable<(string Release, string Name, string Text)> ListChanged(
        Func<Manual, IEnumerable<(string Name, string Text)>> list) => Manual.Released
        .SelectMany(manual => list(manual).Select(one => (Release: manual.Name, one.Name, one.Text)))
        .ExceptBy(list(Manual.Today).Select(one => one.Text), one => one.Text);

    /// <summary>Up to 0.5, two programs need another set-up than the initialised databases of the others.</summary>
    private async Task<string> PrepareAsync(string name, string text)
    {
        switch (name)
        {
            case "src/CasPaxos.Postgres/README.md 1": // It initialises its databases itself.
                var empty = await databases.CreateAsync();
                return empty.Index().Aggregate(
                    text, (filled, one) => filled.Replace($"Host=db{one.Index};Database=app", one.Item));
            case "src/CasPaxos.Orleans.AdoNet/README.md 1": // Only a silo can initialise a slot in a grain storage.
                return text.Replace("await builder.Build().RunAsync();", """
                    var host = builder.Build();
                    if (args is ["init"]) await host.Services.InitializeCasPaxosAsync();
                    await host.RunAsync();
                    """);
            default:
                return text;
        }
    }

    [GeneratedRegex(@"\.(Run|RunAsync|WaitForShutdownAsync)\(\)|\.FollowAsync\(")]
    private static partial Regex Endless();
}
