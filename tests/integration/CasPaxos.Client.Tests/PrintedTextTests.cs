using System.Text.Json.Nodes;
using CasPaxos.Orleans.Admin;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>A pipe gets keys and values that mean the same, and a terminal gets nothing that it would obey.</summary>
[Collection(PostgresFixture.Collection)]
public sealed class PrintedTextTests(PostgresFixture postgres)
{
    private const string Title = "\e]0;title\a";
    private const string EscapedTitle = @"\u001b]0;title\u0007";

    [Theory]
    [InlineData(@"CORP\tom", @"CORP\tom")]
    [InlineData("CORP\tom", @"$'CORP\tom'")]
    [InlineData("it's\\\n\e", @"$'it\'s\\\n\u001b'")]
    [InlineData(@"$'a\tb'", @"$'$\'a\\tb\''")]
    [InlineData("$'plain'", "$'plain'")]
    public void Only_a_key_that_a_line_cannot_hold_is_quoted(string key, string printed) =>
        Assert.Equal(printed, PrintedKey.Write(key));

    [Fact]
    public void Every_key_is_read_back_from_its_printed_form_and_no_text_throws()
    {
        string[] pieces = ["$'", "'", "\\", "\\t", "\\u001b", "u00", "n", "\t", "\n", "\r", "\e", "\u0085", "😀", " "];
        var random = new Random(3);
        for (var round = 0; round < 20_000; round++)
        {
            var key = string.Concat(random.GetItems(pieces, random.Next(7)));

            var printed = PrintedKey.Write(key);

            Assert.Equal(key, PrintedKey.Read(printed));
            Assert.Equal(key, PrintedKey.Read(PrintedKey.Reveal(key)));
            Assert.DoesNotContain(printed, char.IsControl);
            Assert.InRange(PrintedKey.Read(key).Length, 0, key.Length);
        }
    }

    [Fact]
    public async Task A_listed_key_names_the_same_register()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await postgres.RunAsync("put", "piped/CORP\tom", "tab");
        await postgres.RunAsync("put", @"piped/CORP\tom", "backslash");

        var listed = (await postgres.RunAsync("list", "--prefix", "piped/")).Text.TrimEnd().Split('\n');

        var found = await Task.WhenAll(listed.Select(line => postgres.RunAsync("get", line.Split('\t')[0])));
        Assert.Equal(["tab", "backslash"], found.Select(static one => one.Text));
    }

    [Fact]
    public async Task Piped_JSON_stays_the_same_JSON_even_if_it_has_several_lines()
    {
        Skip.For(PostgresBinaries.SkipReason);
        const string Value = "{\r\n\t\"Note\": \"line 1\\nC:\\\\new \\\"x\\\" \u007f\"\n}\n";
        await postgres.RunAsync("log", "append", "piped-json", Value);

        var read = await CliProcess.RunAsync(["log", "read", "piped-json", .. postgres.Direct]);

        var printed = JsonNode.Parse(read.Line.Split('\t')[1]);
        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(Value), printed), read.ToString());
    }

    [Fact]
    public async Task A_terminal_gets_no_control_character_of_a_value_a_key_or_an_argument()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await postgres.RunAsync("put", "shown", $"C:\\team\n{Title}");

        var value = await CliProcess.OnTerminalAsync(["get", "shown", .. postgres.Direct]);
        var absent = await CliProcess.OnTerminalAsync(["get", $"a\n{Title}", .. postgres.Direct]);
        var mistake = await CliProcess.OnTerminalAsync("list", "--limit", Title);

        Assert.Contains($"C:\\team\r\n{EscapedTitle}", value.Text, StringComparison.Ordinal);
        Assert.Contains($@"'a\n{EscapedTitle}' does not exist", absent.Text, StringComparison.Ordinal);
        Assert.Contains($"'{EscapedTitle}'", mistake.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_cell_cannot_forge_a_row()
    {
        var table = new TextTable("REASON");

        table.Add($"DOMAIN\\ada\n{Title}");

        Assert.Equal(["REASON", $@"DOMAIN\ada\n{EscapedTitle}"], table.Lines());
    }

    [Fact]
    public void A_timeout_claims_no_more_than_the_command_knows() => Assert.Equal(
        (4, "Unavailable. Any changes that the command has made remain. Try again later. No answer."),
        CommandRunner.Explain(new TimeoutException("No answer."), interrupted: false));

    [Fact]
    public void An_interruption_claims_no_more_than_the_command_knows()
    {
        var unknown = new CommandFailedException(ExitCodes.Unknown, "Repeat it with --at 7.");

        Assert.Equal(
            (130, "Interrupted. Any changes that the command has made remain."),
            CommandRunner.Explain(new OperationCanceledException(), interrupted: true));
        Assert.Equal((130, "Interrupted. Repeat it with --at 7."), CommandRunner.Explain(unknown, interrupted: true));
    }
}
