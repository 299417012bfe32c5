using System.Text.RegularExpressions;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>The program that <c>./demo.sh</c> runs.</summary>
[Trait("Category", "Slow")]
[Trait("Category", "Release")]
public sealed class DemoTests(ITestOutputHelper output) : IAsyncDisposable
{
    private static readonly string Program = Path.Combine(AppContext.BaseDirectory, "CasPaxos.Demo.dll");

    private readonly TestScope _scope = new();

    public ValueTask DisposeAsync() => _scope.DisposeAsync();

    [Fact]
    public async Task Replicas_of_two_products_lose_nothing_through_faults_a_replacement_and_a_restore()
    {
        Skip.For(ReplicaServer.SkipReason);

        var printed = await EndAsync(Start(["--store", "adonet", "--seconds", "20", "--workers", "4"]));

        string[] beforeAndAfterRestore =
        [
            @"Grain states +([1-9][\d,]*) of \1 acknowledged",
            @"Stream +([1-9][\d,]*) of \1 orders",
            @"Receipts +([1-9][\d,]*) of \1 are",
            "Reminders +8 of 8",
            "Verdict +LINEARIZABLE",
        ];
        Assert.All(beforeAndAfterRestore, line => Assert.Equal(2, Regex.Count(printed, line)));
    }

    [Fact]
    public async Task An_application_from_the_packages_keeps_its_data_on_three_machines()
    {
        Skip.For(await SiloNetwork.SkipReasonAsync());

        Assert.Contains("30 baskets have apples, pears, plums and their wishes", await EndAsync(Start(["--machines"])));
    }

    [Fact]
    [Trait("Category", "Campaign")]
    public async Task An_application_from_the_packages_grows_to_nine_machines_and_back()
    {
        Skip.For(await SiloNetwork.SkipReasonAsync());

        Assert.Matches("( +50>33%){6}( +0>33%){3}", await EndAsync(Start(["--grow"])));
    }

    [Fact]
    [Trait("Category", "Campaign")]
    public async Task An_application_from_the_packages_loses_one_of_three_regions_without_harm_to_the_others()
    {
        Skip.For(await SiloNetwork.SkipReasonAsync());

        var printed = await EndAsync(Start(["--regions"]));

        Assert.Matches("regions +pass +The cluster spans regions.* It survives the loss of any one region", printed);
        Assert.Contains("This region has 1 of 3 replicas", printed);
        Assert.Matches("The shop in west: [1-9].*\n.*The shop in middle: 0 of .*\n.*The shop in east: 0 of", printed);
    }

    [Fact]
    public async Task Under_Wine_it_loses_nothing_through_a_kill_and_a_replaced_file()
    {
        Skip.For(WindowsMachine.SkipReason);
        using var machine = new WindowsMachine();
        await machine.InstallAsync("demo", Program);

        // On a busy machine, an operation may run into its timeout. The demo counts that as a failure too.
        var printed = await machine.RunAsync("demo --workers 4 || true");

        output.WriteLine(printed);
        Assert.Matches("Verdict +LINEARIZABLE", printed);
        Assert.DoesNotMatch("FAILED.*(order|reminder|no operation|Exception)", printed);
    }

    [Fact]
    public async Task After_a_signal_it_starts_no_silo_again_and_leaves_no_folder_and_no_further_line()
    {
        var temporary = _scope.NewFolder();
        var demo = Start(["--seconds", "20", "--workers", "2"], temporary);

        // The restart of this silo is due two seconds after its kill.
        await Eventually.HoldsAsync(() => Task.FromResult(demo.ReadLog().Contains("kill -9 of silo 1")));
        await Task.Delay(TimeSpan.FromSeconds(1.5));

        Assert.NotEqual(0, await demo.StopAsync());
        Assert.EndsWith("FAILED: a signal has interrupted the demonstration.\n", demo.ReadLog());
        Assert.Empty(Directory.GetDirectories(temporary, "caspaxos-nodes-*"));
    }

    [Theory]
    [InlineData("--machines")]
    [InlineData("--grow")]
    [InlineData("--regions")]
    public async Task An_option_of_the_other_demonstration_is_refused(string other) => Assert.Contains(
        $"--store has no meaning with {other}", await EndAsync(Start([other, "--store", "postgres"]), exitCode: 1));

    [Fact]
    public async Task An_export_into_a_missing_folder_is_refused_before_the_run()
    {
        var printed = await EndAsync(Start(["--export", _scope.PathOf("missing", "history.jsonl")]), exitCode: 1);

        Assert.Contains("must name a file in a folder that exists", printed);
        Assert.DoesNotContain("Initialising", printed);
    }

    [Fact]
    public async Task A_start_that_fails_prints_its_cause() =>
        Assert.Contains("FAILED: System.IO.", await EndAsync(Start([], _scope.PathOf("missing")), exitCode: 1));

    /// <summary>A kill would leave its silos, servers and machines behind.</summary>
    private LoggedProcess Start(string[] arguments, string? temporary = null)
    {
        var demo = _scope.AddClient(
            new LoggedProcess(
                _scope.PathOf("log"),
                ["dotnet", "exec", Program, .. arguments],
                new Dictionary<string, string> { ["TMPDIR"] = temporary ?? Path.GetTempPath() }),
            static running => running.Id is null ? Task.CompletedTask : running.StopAsync());
        demo.Start();
        return demo;
    }

    private async Task<string> EndAsync(LoggedProcess demo, int exitCode = 0)
    {
        var ended = demo.WaitForExitAsync(TimeSpan.FromMinutes(20));
        await Task.WhenAny(ended);
        output.WriteLine(demo.ReadLog());
        Assert.Equal(exitCode, await ended);
        return demo.ReadLog();
    }
}
