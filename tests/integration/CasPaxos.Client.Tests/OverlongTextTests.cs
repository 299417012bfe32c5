using System.Diagnostics;
using System.Text;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>A message quotes only the ends of an overlong name or value, and comes at once.</summary>
public sealed class OverlongTextTests
{
    private const int Length = 100_000;

    [Theory]
    [InlineData("{0}", "x", "There is no command")]
    [InlineData("get|--{0}", "x", "Write -- before a key")]
    [InlineData("get|a|{0}", "x y", "See caspaxos get --help")]
    [InlineData("init|--wait|1{0}1", " ", "as a whole number")]
    [InlineData("inspect|--json|{0}", "x", "1 to 1024 bytes")]
    [Trait("Category", "Timing")]
    public async Task A_command_refuses_it_in_a_few_lines(string line, string filler, string advice)
    {
        var text = string.Concat(Enumerable.Repeat(filler, Length / filler.Length));
        var clock = Stopwatch.StartNew();

        var refused = await Cli.RunAsync(line.Replace("{0}", text).Split('|'));

        Timing.RequireBelow(clock.Elapsed, TimeSpan.FromSeconds(3), "The refusal");
        Assert.NotEqual(0, refused.ExitCode);
        Assert.InRange(refused.Errors.Length + refused.Output.Length, 1, 2000);
        Assert.Contains(advice, refused.Errors);
    }

    [Fact]
    public void A_password_is_masked_before_the_message_is_cut()
    {
        var message = Redaction.Apply($"{new string('x', Length)};SslPassword={new string('s', Length)}");

        Assert.EndsWith("x;SslPassword=***", message);
        Assert.InRange(message.Length, 1, 200);
    }

    [Fact]
    public void The_longest_key_and_a_long_list_of_mistakes_stay_whole()
    {
        var message = $"'{new string('k', RegisterKey.BytesMax)}'"
            + string.Concat(Enumerable.Repeat("\nis wrong", 999));

        Assert.Equal(message, MessageText.Shorten(message));
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("'", "'")]
    public void A_cut_splits_no_character_and_counts_what_it_leaves_out(string before, string after)
    {
        var word = before + string.Concat(Enumerable.Repeat("\U0001F600", Length)) + after;

        var parts = MessageText.Shorten(word).Split("...");

        Assert.DoesNotContain(Rune.ReplacementChar, string.Concat(parts).EnumerateRunes());
        Assert.Equal(
            FormattableString.Invariant($"({word.Length - parts[0].Length - parts[2].Length:N0} more characters)"),
            parts[1]);
    }
}
