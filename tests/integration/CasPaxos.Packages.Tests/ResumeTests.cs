using CasPaxos.Testing;

namespace CasPaxos.Packages.Tests;

/// <summary>How <c>./test.sh</c> chooses suites, in a checkout whose two suites are shell scripts.</summary>
public sealed class ResumeTests : IDisposable
{
    /// <summary>The function <c>run</c> prints the suites that have run, and the last line of the run.</summary>
    private const string SetUp =
        """
        unset CI CASPAXOS_INPUTS SEEDS TIME_LIMIT
        export PATH=$PWD/programs:$PATH JOBS=1 RAN=$PWD/ran
        mkdir -p programs checkout/{scripts,docs,tests} checkout/{Code,Pages}/bin/Release/net11.0
        cat >programs/dotnet <<'END'
        #!/usr/bin/env bash
        [[ $1 == *.Tests.dll ]] || exit 0
        name=$(basename "$1" .dll)
        echo "${name%.Tests}" >>"$RAN"
        bash "$1" || exit
        echo '<Counters total="1" executed="1" passed="1" failed="0" error="0" timeout="0" aborted="0" />' \
            >"$(dirname "$CASPAXOS_INPUTS")/$name.trx"
        END
        cd checkout
        cp "$runner" . && cp "$scripts"/{test-jobs,test-resume,test-shard,test-environment,failed-tests}.sh scripts
        echo true | tee scripts/{install,postgres-available}.sh docs/page.md >/dev/null
        chmod +x ../programs/dotnet scripts/*.sh
        touch tests/times.txt
        printf '"%s"\n' Code/Code.Tests.csproj Pages/Pages.Tests.csproj >CasPaxos.Orleans.sln
        code=Code/bin/Release/net11.0/Code.Tests.dll pages=Pages/bin/Release/net11.0/Pages.Tests.dll
        echo true >$code
        echo 'echo docs >"$CASPAXOS_INPUTS/1"' >$pages
        run() {
            : >"$RAN"
            ./test.sh --no-build Code.Tests Pages.Tests "$@" >../output 2>&1 || true
            echo "[$(paste -sd ' ' "$RAN")] $(tail -n 1 ../output)"
        }

        """;

    private const string Both = "[Code Pages] 2 passed, 0 failed, 0 skipped";
    private const string PagesFirst = "[Pages Code] 2 passed, 0 failed, 0 skipped";
    private const string Code = "[Code] 1 passed, 0 failed, 0 skipped";
    private const string Pages = "[Pages] 1 passed, 0 failed, 0 skipped";
    private const string Neither = "[] 0 passed, 0 failed, 0 skipped";

    private readonly TemporaryFolder _folder = new("caspaxos-resume-");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_suite_runs_again_only_if_something_that_it_depends_on_has_changed()
    {
        var printed = await ShellAsync(
            """
            run --resume
            run --resume
            grep -A 2 '== passed earlier' artifacts/tests/default/summary.txt | grep -o '\w*\.Tests' | paste -sd ' '
            echo more >>docs/page.md && run --resume
            echo new >docs/new.md && run --resume
            echo true >>$code && run --resume
            echo true >>scripts/install.sh && run --resume
            touch ../programs/psql && run --resume
            CASPAXOS_SEED=7 run --resume
            run --resume --timing
            run
            """);

        Assert.Equal(
            [Both, Neither, "Code.Tests Pages.Tests", Pages, Pages, Code, Both, Both, Both, Both, Both], printed);
    }

    [Fact]
    public async Task An_interrupted_run_continues_with_the_suite_that_had_not_ended()
    {
        var printed = await ShellAsync(
            """
            echo '[ -e ../interrupted ] || { touch ../interrupted && sleep 600; }' >>$pages
            ./test.sh --no-build Code.Tests Pages.Tests >../output 2>&1 &
            until [ -e ../interrupted ]; do sleep 0.1; done
            kill $! && { wait $! || true; } 2>/dev/null
            run --resume
            """);

        Assert.Equal([Pages], printed);
    }

    [Fact]
    public async Task Neither_a_failure_nor_an_edit_during_the_run_counts_as_passed()
    {
        var printed = await ShellAsync(
            """
            echo '[ ! -e ../broken ]' >>$code
            echo '[ ! -e ../broken ] || echo edited >>docs/page.md' >>$pages
            run
            touch ../broken && run
            rm ../broken && run --resume
            """);

        Assert.Equal([Both, "[Code Pages] 1 passed, 1 failed, 0 skipped", Both], printed);
    }

    [Fact]
    public async Task Shards_divide_a_run_by_the_recorded_times()
    {
        var printed = await ShellAsync(
            """
            printf '%s\n' 'default Code.Tests 5' 'default Pages.Tests 9' 'timing Code.Tests 99' >tests/times.txt
            run --shard 1/2
            run --shard=2/2
            run --shard 1/2 --timing
            run --shard 1/1
            printf 'default %s\n' 'a 9' 'b 5' 'c 3' 'd 2' >tests/times.txt
            scripts/test-shard.sh default 1 2 a b c d | paste -sd ' '
            scripts/test-shard.sh default 2 2 a b c d | paste -sd ' '
            scripts/test-shard.sh --record && cut -d ' ' -f 1,2 tests/times.txt | paste -sd ,
            """);

        const string Recorded =
            "default Code.Tests,default Pages.Tests,default a,default b,default c,default d,timing Code.Tests";
        Assert.Equal([Pages, Code, Code, PagesFirst, "a d", "b c", Recorded], printed);
    }

    [Fact]
    public async Task Long_suites_start_first_and_one_without_a_recorded_time_before_them()
    {
        var printed = await ShellAsync(
            """
            printf '%s\n' 'default Code.Tests 5' 'default Pages.Tests 9' >tests/times.txt && run
            echo 'default Code.Tests 500' >tests/times.txt && run
            printf '%s\n' 'default a 9' 'slow a 1' 'default b 1' 'slow b 20' 'default c 2' >tests/times.txt
            scripts/test-shard.sh --order all a b c | paste -sd ' '
            """);

        Assert.Equal([PagesFirst, PagesFirst, "c b a"], printed);
    }

    [Theory]
    [InlineData("--shard", "must be K/N")]
    [InlineData("--shard 0/2", "must be K/N")]
    [InlineData("--shard 3/2", "must be K/N")]
    [InlineData("--shard 1/3", "only 2 suites")]
    [InlineData("--fast --all", "either --fast or --all")]
    public async Task A_wrong_choice_runs_nothing(string options, string remedy)
    {
        var printed = Assert.Single(await ShellAsync($"run {options}"));

        Assert.StartsWith("[] ", printed, StringComparison.Ordinal);
        Assert.Contains(remedy, printed, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("default 5 2 a b")]
    [InlineData("default x y a")]
    [InlineData("--order quick a")]
    public async Task A_wrong_call_of_the_script_for_shards_shows_the_right_ones(string arguments)
    {
        var printed = await ShellAsync($"scripts/test-shard.sh {arguments} 2>&1 || echo $?");

        Assert.StartsWith($"'{arguments}' is none of these calls.", printed[0], StringComparison.Ordinal);
        Assert.Contains("default, all, slow or timing", printed[^2], StringComparison.Ordinal);
        Assert.Equal("2", printed[^1]);
    }

    [Fact]
    public async Task The_fast_run_has_only_the_unit_suites()
    {
        var printed = await ShellAsync(
            """
            mkdir tests/unit && mv Code tests/unit && sed -i 's#"Code/#"tests/unit/Code/#' CasPaxos.Orleans.sln
            ./test.sh --no-build --fast >../output 2>&1
            cat "$RAN" && tail -n 1 ../output
            """);

        Assert.Equal(["Code", "6 passed, 0 failed, 0 skipped"], printed); // With five simulations.
    }

    [Theory]
    [InlineData("--resume")]
    [InlineData("--quick")]
    public async Task CI_takes_no_shortcut(string option)
    {
        var printed = await ShellAsync($"CI=true ./test.sh {option} || echo $?");

        Assert.StartsWith("CI is set", printed[0], StringComparison.Ordinal);
        Assert.Equal("2", printed[1]);
    }

    [Fact]
    public void A_path_that_a_test_asks_for_is_noted_as_an_input()
    {
        var inputs = Environment.GetEnvironmentVariable("CASPAXOS_INPUTS");
        Assert.SkipWhen(inputs is null, "Only ./test.sh notes inputs.");

        Checkout.PathOf("sql", "..", "LICENSE");

        Assert.Contains("LICENSE", File.ReadAllLines(Path.Combine(inputs!, $"{Environment.ProcessId}")));
    }

    private Task<string[]> ShellAsync(string script) => Shell.RunAsync(
        _folder, $"runner='{Checkout.PathOf("test.sh")}' scripts='{Checkout.PathOf("scripts")}'\n{SetUp}{script}");
}
