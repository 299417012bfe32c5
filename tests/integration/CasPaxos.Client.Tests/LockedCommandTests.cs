using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary><c>lock</c> runs its command as a shell does, and nothing of the command outlasts the lock.</summary>
[Collection(PostgresFixture.Collection)]
public sealed class LockedCommandTests(PostgresFixture postgres)
{
    /// <summary>
    /// Begins each script. With job control, each background job has a process group of its own. The script ./escape
    /// starts a process in another session, which ignores SIGTERM and has lost its parent.
    /// </summary>
    private const string Setup =
        """
        set -m; folder=$(mktemp -d); cd "$folder"; trap 'kill -KILL $(jobs -p) 2>/dev/null; rm -r "$folder"' EXIT
        printf '#!/bin/bash\nexec %s "$folder" "$@"\n' "$(printf '%q ' "$@")" >lock; export folder
        printf '%s\n' '#!/bin/sh' 'trap "" TERM; (setsid sleep 200 >/dev/null 2>&1 & echo $! >escaped)' >escape
        chmod +x lock escape
        await() { for _ in $(seq 1000); do eval "$1" && return; sleep .1; done; echo "never: $1"; exit 1; }
        isGone() { ! kill -0 "$(cat escaped)" 2>/dev/null; }

        """;

    [Fact]
    [Trait("Category", "Slow")]
    public Task A_program_is_found_and_ends_as_in_a_shell() => ExpectAsync(
        """
        echo 'yes | head -1; cat <&7; ./escape; kill -USR2 $$' >script; echo seven >seven
        ./lock -- escape; echo $?
        ./lock -- ./script; echo $?
        chmod +x script; PATH=$folder:$PATH ./lock -- script 7<seven 2>errors; echo $?
        isGone && grep -c . errors
        """,
        "127 126 y seven 140 1");

    [Fact]
    [Trait("Category", "Slow")]
    public Task Each_signal_arrives_once_whether_it_is_sent_to_the_process_or_to_its_group() => ExpectAsync(
        """
        all="HUP INT QUIT USR1 USR2 ALRM TERM VTALRM RTMIN+2"
        ./lock -- perl -e '$| = 1;
            $SIG{$_} = sub { print "got\n" } for qw(HUP INT QUIT USR1 USR2 ALRM TERM VTALRM NUM36);
            $SIG{IO} = sub { exit 7 }; print "up\n"; sleep 1 for 1..200' >got &
        await 'grep -qs up got'; sleep 1; sent=0
        for signal in $all; do for target in $! -$!; do
            kill -$signal -- $target; sent=$((sent + 1)); await '[ $(grep -c got got) -ge $sent ]'; sleep .1
        done; done
        kill -IO $!; wait $!; echo $? $(grep -c got got)
        """,
        "7 18");

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("kill -KILL $!", "137")]
    [InlineData("kill -KILL -- -$!", "137")]
    [InlineData("kill -KILL $(cat parent)", "6")]
    [InlineData("kill -STOP $!; await isGone; kill -CONT $!; sleep 1", "10")]
    public Task No_descendant_goes_on_after_a_process_of_the_lock_is_killed_or_stopped(string fault, string code) =>
        ExpectAsync(
            $"""
            ./lock -- sh -c 'echo $PPID >parent; ./escape; sleep 200' &
            await '[ -s escaped ]'; sleep 1; {fault}; await isGone; wait -f $!; echo $?
            """,
            code);

    [Fact]
    [Trait("Category", "Slow")]
    public Task On_a_terminal_the_command_reads_stops_and_continues_and_Ctrl_C_ends_a_loop() => ExpectAsync(
        """
        mkfifo keys; SHELL=/bin/sh script -qfc 'bash --norc -i' /dev/null <keys >screen & exec 3>keys
        sees() { await "grep -q '$1' screen"; }
        echo 'echo up$1; read line </dev/tty; echo "read $line"; read line' >reader
        echo 'for i in 1 2; do ./lock --duration 100 -- sh reader $i; done' >loop
        echo 'bash loop' >&3; sees up1
        printf '\032' >&3; sees Stopped
        echo 'fg; echo status$?' >&3; sleep 1; echo ada >&3; sees 'read ada'
        printf '\003' >&3; sleep 1; echo 'echo last$?; exit' >&3; sees 'last[0-9]'; wait $!
        grep -o 'up[0-9]\|last[0-9][0-9]*' screen; ./lock --wait 0 -- echo free
        """,
        "up1 last130 free");

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Unfence_removes_the_fences_of_absent_registers_whose_lock_is_free()
    {
        Skip.For(PostgresBinaries.SkipReason);
        using var holder = CliProcess.Start(
            ["lock", .. postgres.Direct, "held", "--duration", "600", "--", "sh", "-c", "echo up >&2; cat"]);
        await Task.WhenAll(
            holder.SaidAsync("up"),
            postgres.RunAsync("fence", "unfence/absent", "--fence", "1@free"),
            postgres.RunAsync("fence", "unfence/held", "--fence", "1@held"),
            postgres.RunAsync("put", "unfence/value", "1", "--fence", "1@free"));

        Assert.Contains("1 removed, 1 in use", await UnfenceAsync("--dry-run"));
        Assert.Contains("1 removed, 1 in use", await UnfenceAsync());
        holder.CloseInput();
        await holder.EndAsync();
        Assert.Contains("2 removed, 0 in use", await UnfenceAsync("--existing"));
        Assert.Equal(0, (await postgres.RunAsync("put", "unfence/absent", "without a token")).ExitCode);

        async Task<string> UnfenceAsync(params string[] options) =>
            $"{await postgres.RunAsync(["unfence", "--prefix", "unfence/", .. options])}";
    }

    private async Task ExpectAsync(string script, string words)
    {
        Skip.For(PostgresBinaries.SkipReason);

        var result = await CliProcess.ShellAsync(Setup + script, ["lock", .. postgres.Direct]);

        Assert.True(result.Text.ReplaceLineEndings(" ").Trim() == words, $"{result}");
    }
}
