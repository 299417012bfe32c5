using System.Text;
using System.Text.Json;
using CasPaxos.Orleans.Admin;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client.Tests;

/// <summary>The rules for the shells and paths of Windows.</summary>
public sealed class WindowsTextTests
{
    [Theory]
    [InlineData(@"C:\data\a.jsonl", @"C:\data\a.jsonl", @"C:\data\a.jsonl")]
    [InlineData("", "\"\"", "\"\"")]
    [InlineData("it's a & b", "\"it's a & b\"", "\"it's a & b\"")]
    [InlineData("17@nightly", "\"17@nightly\"", "\"17@nightly\"")]
    [InlineData("it's $5", "\"it's $5\"", "'it''s $5'")]
    [InlineData("[\"a\"]", "\"[\"\"a\"\"]\"", "'[\"a\"]'")]
    [InlineData("%PATH%", "\"\"^%\"PATH\"^%\"\"", "\"%PATH%\"")]
    [InlineData(@"my data\", "\"my data\\\\\"", "\"my data\\\"")]
    public void A_word_is_quoted_for_its_shell(string word, string forCmd, string forPowerShell) => Assert.Equal(
        (forCmd, forPowerShell), (WindowsWords.Quote(word, false), WindowsWords.Quote(word, true)));

    /// <summary>On every system, .NET splits a line of arguments by the rules of Windows.</summary>
    [Fact]
    public async Task A_program_gets_any_word_that_is_quoted_for_cmd()
    {
        var random = new Random(1);
        var words = Enumerable.Range(0, 2000).Select(_ => random.GetString("a \"\\%&ü'", random.Next(8))).ToList();
        var line = string.Join(' ', words.Select(word => WindowsWords.Quote(word, false).Replace("^%", "%")));

        using var printf = System.Diagnostics.Process.Start(
            new System.Diagnostics.ProcessStartInfo("printf", $"%s| {line}") { RedirectStandardOutput = true })!;

        Assert.Equal(words, (await printf.StandardOutput.ReadToEndAsync()).Split('|')[..^1]);
    }

    [Fact]
    public void JSON_in_ASCII_has_the_same_meaning()
    {
        var random = new Random(1);
        for (var round = 0; round < 1000; round++)
        {
            var text = string.Concat(random.GetItems<string>(["a", "\\", "\"", "ü", "ж", "日", "😀", "\n"], 6));

            var json = AsciiJson.Of(Documents.Write(text));

            Assert.True(Ascii.IsValid(json));
            Assert.Equal(text, JsonSerializer.Deserialize<string>(json));
        }
    }

    [Theory]
    [InlineData("C:\\my data\"", null)]
    [InlineData(@"\\?\C:\data", null)]
    [InlineData(@"\\server\share\Jürgen's", null)]
    [InlineData("s3://bucket/shop?endpoint=http://127.0.0.1:9000", null)]
    [InlineData(@"C:\backups\12:30.jsonl", "has a ':'")]
    [InlineData("*.jsonl", "has a '*'")]
    [InlineData("C:\\my data\" --all", "Leave that backslash out")]
    public void A_path_is_repaired_or_its_mistake_is_named(string path, string? part)
    {
        var mistake = WindowsPath.FindMistake(WindowsPath.Repair(path));

        Assert.True(part is null ? mistake is null : mistake?.Contains(part) == true, mistake);
    }

    [Fact]
    public void Only_a_file_that_is_in_use_is_tried_again()
    {
        var tries = 0;

        var failure = Assert.Throws<IOException>(() => BusyFiles.Retry(
            () => throw (++tries < 3 ? new IOException("in use", unchecked((int)0x8007_0020)) : new("full"))));

        Assert.Equal((3, "full"), (tries, failure.Message));
    }
}
