using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>Answers that cannot be written, and arguments that are not valid text.</summary>
[Collection(PostgresFixture.Collection)]
public sealed class OutputTests(PostgresFixture postgres)
{
    /// <summary>Writes to a pipe without a reader: the shell waits until the reader has ended.</summary>
    private const string IntoClosedPipe = "exec 3> >(exit 0); wait $!; \"$@\" >&3";

    [Theory]
    [InlineData("context")]
    [InlineData("context", "--json")]
    [InlineData("--help")]
    [InlineData("get", "--help")]
    [InlineData("--version")]
    public async Task An_answer_that_does_not_fit_on_a_device_has_an_exit_code_and_a_sentence(params string[] arguments)
    {
        var full = await CliProcess.ShellAsync("\"$@\" > /dev/full", arguments);

        Assert.True(full.ExitCode == 8, full.ToString());
        Assert.Contains("Standard output cannot be written", full.Errors);
        Assert.DoesNotContain("   at ", full.Errors);
    }

    [Theory]
    [InlineData("context")]
    [InlineData("context", "--json")]
    public async Task A_reader_that_has_gone_ends_the_program_as_it_ends_others(params string[] arguments)
    {
        var closed = await CliProcess.ShellAsync(IntoClosedPipe, arguments);

        Assert.Equal((141, ""), (closed.ExitCode, closed.Errors));
    }

    [Fact] // .NET reuses the number for its own pipe, where a write would be lost.
    public async Task A_closed_standard_output_is_noticed()
    {
        var closed = await CliProcess.ShellAsync("\"$@\" >&-", "context");

        Assert.True(closed.ExitCode == 8, closed.ToString());
        Assert.Contains("It is closed", closed.Errors);
    }

    [Fact] // .NET 11.0.0 starts no program without a standard input. A runtime that does must not make a read hang.
    public async Task A_closed_standard_input_is_noticed()
    {
        var closed = await CliProcess.ShellAsync("\"$@\" <&-", "put", "k", "--stdin");

        var isRuntime = closed.Errors.StartsWith("Failed to create CoreCLR", StringComparison.Ordinal);
        Assert.True(closed.ExitCode == (isRuntime ? 137 : 1), closed.ToString());
        Assert.True(isRuntime || closed.Errors.Contains("Standard input is closed"), closed.ToString());
    }

    [Fact]
    public async Task Messages_that_nobody_can_read_change_no_exit_code()
    {
        var full = await CliProcess.ShellAsync("\"$@\" 2> /dev/full", "get", "k", "--timeout", "0");

        Assert.True(full.ExitCode == 1, full.ToString());
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("\"$@\" > /dev/full", 8)]
    [InlineData("\"$@\" --json > /dev/full", 8)]
    [InlineData(IntoClosedPipe, 141)]
    [InlineData(IntoClosedPipe + " --json", 141)]
    public async Task A_change_whose_answer_is_lost_says_that_it_was_applied(string script, int exitCode)
    {
        Skip.For(PostgresBinaries.SkipReason);
        var key = $"output/{Guid.NewGuid()}";

        var put = await CliProcess.ShellAsync(script, ["put", key, "v", .. postgres.Direct]);
        var got = await postgres.RunAsync("get", key, "--json");

        Assert.True(put.ExitCode == exitCode, put.ToString());
        Assert.Contains($"applied, at ETag {got.Field("etag")}", put.Errors);
        Assert.DoesNotContain("   at ", put.Errors);
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("")]
    [InlineData(" --json")]
    public async Task A_listing_ends_with_its_reader(string option)
    {
        Skip.For(PostgresBinaries.SkipReason);
        var put = await postgres.RunAsync("put", "output/listed", "v");

        var listed = await CliProcess.ShellAsync(
            IntoClosedPipe + option, ["list", "--prefix", "output/", .. postgres.Direct]);

        Assert.True(put.ExitCode == 0, put.ToString());
        Assert.Equal((141, ""), (listed.ExitCode, listed.Errors));
    }

    [Theory]
    [InlineData("\"$@\" get $'k\\377'")]
    [InlineData("\"$@\" put k $'\\376'")]
    [InlineData("\"$@\" list --prefix $'\\303'")]
    public async Task Arguments_that_are_no_text_are_refused_since_several_would_become_one(string script)
    {
        var refused = await CliProcess.ShellAsync(script);

        Assert.True(refused.ExitCode == 1, refused.ToString());
        Assert.Contains("not UTF-8", refused.Errors);
        Assert.Contains("--stdin", refused.Errors);
    }

    [Fact] // .NET replaces invalid text by this character, but a user may also type it.
    public async Task A_replacement_character_that_was_typed_is_text()
    {
        var typed = await CliProcess.RunAsync(["get", "k\uFFFD", "--timeout", "0"]);

        Assert.Contains("at most 600", typed.Errors);
    }
}
