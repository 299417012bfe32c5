using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary><c>caspaxos</c> as a Windows program under Wine, with one node.</summary>
[Collection(CommandTests.OneAtATime)]
[Trait("Category", "Slow")]
[Trait("Category", "Release")]
public sealed class WindowsCommandTests(WindowsNodes nodes) : IClassFixture<WindowsNodes>
{
    /// <summary>
    /// Begins each script. "console" gives a command a console with the code page 437.
    /// The script loop.cmd writes lines until it is ended, and escape.cmd leaves such a loop without its parent.
    /// </summary>
    private const string Setup =
        """
        await() { for _ in $(seq 1200); do eval "$1" && return; sleep .1; done; echo "never: $1"; exit 1; }
        console() { SHELL=/bin/sh script -qec "$1" /dev/null; }
        is_quiet() { before=$(wc -l <lines); sleep 2; [ "$(wc -l <lines)" = "$before" ]; }
        printf '%s\r\n' @echo\ off :again 'echo x>>lines' 'cmd /c exit' 'if exist loop.cmd goto again' >loop.cmd
        printf '%s\r\n' @echo\ off 'start /b cmd /c loop.cmd' :wait 'if not exist lines goto wait' >escape.cmd
        rm -f lines

        """;

    [Fact]
    public Task A_console_shows_and_reads_letters_that_its_code_page_lacks() => ExpectAsync(
        """
        mkfifo keys; console 'stty raw -echo; touch raw; caspaxos put typed --stdin' <keys >screen & exec 3>keys
        await '[ -e raw ]'; printf 'Grüßeж\032\r' >&3; wait $!
        console 'caspaxos get typed' | grep -o Grüßeж
        console 'caspaxos log read жур' | grep -o жур
        caspaxos log read жур 2>&1 | grep -o жур
        """,
        "Grüßeж жур жур");

    [Fact]
    public Task Backups_and_JSON_survive_the_redirection_of_PowerShell_5() => ExpectAsync(
        """
        convert() { sed 's/$/\r/' | iconv -f CP437 -t UTF-16; }
        caspaxos put ключ Grüße >/dev/null
        caspaxos backup - 2>/dev/null | convert >converted.jsonl
        caspaxos sql "select value from registers where key = 'ключ'" --plain --from converted.jsonl
        console 'cmd /c "%caspaxos% get ключ --json >got.json"' >/dev/null
        grep -o '"value":"[^"]*"' got.json
        """,
        """Grüße "value":"Gr\u00FC\u00DFe" """);

    [Fact]
    public Task Pipes_and_files_keep_each_byte_and_a_reader_that_has_gone_is_noticed() => ExpectAsync(
        """
        head -c 500000 /dev/urandom >bytes
        printf '%s\r\n' '@%caspaxos% put bytes --stdin <bytes >nul' '@%caspaxos% get bytes >copy' >both.cmd
        cmd /c both.cmd; cmp bytes copy
        caspaxos get bytes | head -c 1 >/dev/null; echo "${PIPESTATUS[0]}"
        """,
        "141");

    [Fact]
    public Task A_printed_option_is_quoted_for_cmd() => ExpectAsync(
        """
        caspaxos put 'q/a "b" & %PATH% \' 1 >/dev/null; caspaxos put 'q/a "b" & %PATH% \ ' 2 >/dev/null
        caspaxos list --prefix q/ --limit 1 2>&1 | grep -o -e '--after .*'
        """,
        """"--after "q/a ""b"" & "^%"PATH"^%" \\" """");

    [Fact]
    public Task A_path_that_Windows_cannot_have_is_refused_before_any_work() => ExpectAsync(
        """
        caspaxos backup 12:30.jsonl 2>said || echo $?; grep -o "has a ':'" said
        caspaxos backups 'my backups" --all' 2>said || echo $?; grep -o 'Leave that backslash out' said
        """,
        "1 has a ':' 1 Leave that backslash out");

    [Theory]
    [InlineData("kill -KILL $!", "137")]
    [InlineData("kill -STOP $!; await is_quiet; kill -CONT $!", "10")]
    [InlineData("caspaxos unlock job >/dev/null", "10")]
    public Task No_process_of_a_command_goes_on_without_its_lock(string fault, string code) => ExpectAsync(
        $"""
        caspaxos lock job --duration 10 -- cmd /c 'call escape.cmd & loop.cmd' >/dev/null 2>&1 &
        await '[ -e lines ]'; {fault}; wait -f $! 2>/dev/null || echo $?
        await is_quiet
        """,
        code);

    [Fact]
    public Task A_script_is_found_by_its_name_gets_its_words_and_leaves_nothing_behind() => ExpectAsync(
        """
        printf '%s\r\n' '@echo off' 'echo %1 %CASPAXOS_FENCING_TOKEN:~-4%' 'call escape.cmd' 'exit 7' >report.cmd
        caspaxos lock run -- report 'a&b' 2>said || echo $?; is_quiet; grep -o 'left processes' said
        caspaxos lock run -- 'missing\report' 2>/dev/null || echo $?
        """,
        "\"a&b\" @run 7 left processes 127");

    [Fact]
    public Task Ctrl_C_ends_a_command_in_order() => ExpectAsync(
        """
        caspaxos elect leader me --duration 1000 >term & await '[ -s term ]'; kill -INT $!; wait $!
        caspaxos lock leader --wait 0 -- cmd /c echo free
        """,
        "free");

    [Fact]
    public Task The_other_commands_succeed() => ExpectAsync(
        $$"""
        try() { caspaxos "$@" >said 2>&1 || { echo "$* has ended with $?"; cat said; }; }
        printf 'eins\r\nzwei\r\n' | iconv -t UTF-16 >entries.txt
        try create 'a:b/ü?' 1; try incr 'a:b/ü?'; try watch 'a:b/ü?' --count 1; try inspect 'a:b/ü?'
        try log append ü --file entries.txt --lines; try log trim ü --before 1; try session list
        try export 'ü ж.jsonl.gz' --prefix a:; try delete 'a:b/ü?'; try import 'ü ж.jsonl.gz'
        try backup ж.jsonl; try check backup ж.jsonl; try put 'a:b/ü?' 5; try undo ж.jsonl --key 'a:b/ü?' --apply
        try sql 'select 1' --save 'ж copy.db'; try verify --repair
        try cluster show; try status; try parts status; try context; try --help
        caspaxos check perf --directory '.\' --seconds 1 >said 2>&1 || [ $? = 9 ] || cat said # 9: a slow disk
        try bench --seconds 1; try top --gateway {{nodes.GatewayOf(0)}}
        CASPAXOS_DIRECT="\"$CASPAXOS_DIRECT\" " caspaxos get 'a:b/ü?' # cmd keeps such quotes.
        """,
        "2");

    private async Task ExpectAsync(string script, string words)
    {
        Skip.For(WindowsMachine.SkipReason);
        if (!nodes.Machine.Variables.ContainsKey("CASPAXOS_DIRECT"))
        {
            nodes.StartAll(1);
            await nodes.Machine.RunAsync("caspaxos init");
            await nodes.WaitForAsync("ready");
        }

        var said = await nodes.Machine.RunAsync(Setup + script);

        Assert.True(said.Replace('\n', ' ') == words.Trim(), said);
    }
}
