using CasPaxos.Testing;

namespace CasPaxos.Packages.Tests;

/// <summary>How <c>./test.sh</c> chooses suites, in a checkout whose two suites are shell scripts.</summary>
public sealed class RunnerTests : IDisposable
{
    /// <summary>The function <c>run</c> prints the suites that have run, and the last line of the run.</summary>
    private const string SetUp =
        """
        unset CI SCALE TIME_LIMIT
        export PATH=$PWD/programs:$PATH JOBS=1 RAN=$PWD/ran
        mkdir -p programs checkout/{scripts,tests} checkout/{Code,Pages}/bin/Release/net11.0
        cat >programs/dotnet <<'END'
        #!/usr/bin/env bash
        [[ $1 == *.Tests.dll ]] || exit 0
        name=$(basename "$1" .dll)
        echo "${name%.Tests}" >>"$RAN"
        bash "$1" || exit
        echo '<Counters total="1" executed="1" passed="1" failed="0" error="0" timeout="0" aborted="0" />' >"$3"
        END
        cd checkout
        cp "$runner" . && cp "$scripts"/{test-jobs,test-shard,test-environment,failed-tests}.sh scripts
        echo true | tee scripts/{install,postgres-available}.sh >/dev/null
        chmod +x ../programs/dotnet scripts/*.sh
        touch tests/times.txt
        printf '"%s"\n' Code/Code.Tests.csproj Pages/Pages.Tests.csproj >CasPaxos.Orleans.sln
        code=Code/bin/Release/net11.0/Code.Tests.dll pages=Pages/bin/Release/net11.0/Pages.Tests.dll
        echo true | tee $code >$pages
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

    private readonly TemporaryFolder _folder = new("caspaxos-runner-");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_suite_that_ends_without_a_result_fails_the_run()
    {
        var printed = await ShellAsync("run && echo false >$code && run");

        Assert.Equal([Both, "[Code Pages] 1 passed, 1 failed, 0 skipped"], printed);
    }

    [Fact]
    public async Task A_release_needs_the_long_runs_of_its_commit()
    {
        var printed = await ShellAsync(
            """
            cp "$scripts/release.sh" scripts && touch Directory.Build.targets
            git init -q && git -c user.name=test -c user.email=test@example.org commit -qm first --allow-empty
            mkdir -p artifacts/tests/{all,release} && git rev-parse HEAD >artifacts/tests/all/passed
            echo other >artifacts/tests/release/passed
            scripts/release.sh HEAD 2>&1 || echo $?
            """);

        Assert.StartsWith("./test.sh --release has not passed", printed[0], StringComparison.Ordinal);
        Assert.Equal("2", printed[1]);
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
            printf '%s\n' 'default a 9' 'all a 1' 'default b 1' 'all b 20' 'default c 2' >tests/times.txt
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
        Assert.Contains("default, all, slow, release or timing", printed[^2], StringComparison.Ordinal);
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

        Assert.Equal(["Code", "3 passed, 0 failed, 0 skipped"], printed); // With the seeds and a mutant.
    }

    [Fact]
    public async Task CI_takes_no_shortcut()
    {
        var printed = await ShellAsync("CI=true ./test.sh --quick || echo $?");

        Assert.StartsWith("CI is set", printed[0], StringComparison.Ordinal);
        Assert.Equal("2", printed[1]);
    }

    private Task<string[]> ShellAsync(string script) => Shell.RunAsync(
        _folder, $"runner='{Checkout.PathOf("test.sh")}' scripts='{Checkout.PathOf("scripts")}'\n{SetUp}{script}");
}
