using System.CommandLine.Parsing;

namespace CasPaxos.Client.Tests;

/// <summary>Options take the values that settings take.</summary>
public sealed class TypedOptionsTests
{
    [Theory]
    [InlineData("status", "--timeout", "2m", "120")]
    [InlineData("status", "--timeout", "0.5", "0.5")]
    [InlineData("status", "--timeout", "30", "30")]
    [InlineData("status", "--timeout", "00:05:00", "300")]
    [InlineData("list", "--after", @"$'a\tb'", "a\tb")]
    [InlineData("status", "--token-file", "'/no/token'", "/no/token")]
    [InlineData("init", "--wait", "1m30s", "90")]
    [InlineData("bench", "--value-bytes", "4KiB", "4096")]
    [InlineData("verify", "--rate", "10_000", "10000")]
    public void A_value_may_have_its_unit(string command, string option, string text, string expected)
    {
        var parsed = CommandLineProgram.CreateRoot().Parse([command, option, text]);

        Assert.Empty(parsed.Errors);
        var result = parsed.CommandResult.Children.OfType<OptionResult>().Single(one => one.Option.Name == option);
        Assert.Equal(expected, FormattableString.Invariant($"{result.GetValueOrDefault<object>()}"));
    }

    [Theory]
    [InlineData("status", "--timeout", "1,5", "a time with its unit")]
    [InlineData("status", "--timeout", "2M", "minutes or months")]
    [InlineData("init", "--wait", "24:00:00", "24h or with 24d")]
    [InlineData("init", "--wait", "500ms", "a whole number")]
    [InlineData("bench", "--value-bytes", "4GiB", "at most 2147483647")]
    public void An_unclear_value_is_refused(string command, string option, string text, string remedy) =>
        Assert.Contains(remedy, CommandLineProgram.CreateRoot().Parse([command, option, text]).Errors[0].Message);
}
