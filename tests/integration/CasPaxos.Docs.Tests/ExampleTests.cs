using System.Text.RegularExpressions;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>Readers copy examples. One that ignores a result looks successful when it has failed.</summary>
public sealed partial class ExampleTests
{
    [Fact]
    public void No_example_ignores_a_result_that_may_be_a_failure()
    {
        var pages = CommandBlock.Pages.Select(page => Checkout.PathOf(page))
            .Concat(Directory.GetDirectories(Checkout.PathOf("src")).Select(one => Path.Combine(one, "README.md")));

        var ignored = from page in pages
                      from Match example in Example().Matches(File.ReadAllText(page))
                      from Match call in Call().Matches(example.Value)
                      let rest = example.Value[(call.Index + call.Length)..]
                      where !call.Groups["name"].Success || !Regex.IsMatch(rest, $@"\b{call.Groups["name"]}\b")
                      select $"{page}: {call.Value}";

        Assert.Equal([], ignored);
    }

    [GeneratedRegex(@"```csharp\n.*?```", RegexOptions.Singleline)]
    private static partial Regex Example();

    /// <summary>A statement with a call that reports its failure by its result.</summary>
    [GeneratedRegex(
        @"^ *(var (?<name>\w+) = )?await (?!using)[^;]*?\." +
        @"(Try(Write|Create|Delete)|Increment|Append|Put|CompareAndSwap|Execute|Retry)Async\([^;]*;",
        RegexOptions.Multiline)]
    private static partial Regex Call();
}
