using System.Text.RegularExpressions;
using CasPaxos.Testing;

namespace CasPaxos.Migration.Tests;

/// <summary>
/// The table of docs/internals/formats.md has the numbers of today's code, and those of each release's code.
/// </summary>
public sealed partial class FormatPageTests
{
    /// <summary>The cells of each row, beginning with the head.</summary>
    private static readonly string[][] Table =
    [
        .. File.ReadLines(Checkout.PathOf("docs", "internals", "formats.md"))
            .Where(line => line.StartsWith('|') && !line.StartsWith("| ---", StringComparison.Ordinal))
            .Select(line => line.Split('|', StringSplitOptions.TrimEntries)[1..^1]),
    ];

    /// <summary>The upgrade campaign lists all releases in their order, except the first one.</summary>
    private static readonly string[] Commits =
    [
        Sample.First,
        .. File.ReadLines(Checkout.PathOf("tests/tools/CasPaxos.Orleans.Chaos/Upgrades/baseline.txt"))
            .Select(line => line.Split(' ')).Where(words => words[0] == "release").Select(words => words[1][..7]),
    ];

    public static TheoryData<string> Releases => [.. Commits];

    [Fact]
    public void The_page_has_each_format_of_the_code_with_its_number()
    {
        var inCode =
            from file in Directory.EnumerateFiles(Checkout.PathOf("src"), "*.cs", SearchOption.AllDirectories)
            from Match constant in Constant().Matches(File.ReadAllText(file))
            let name = constant.Groups["name"].Success ? $".{constant.Groups["name"]}" : ""
            select $"{Path.GetFileNameWithoutExtension(file)}{name} {constant.Groups["number"]}";

        Assert.Equal(inCode.Order(StringComparer.Ordinal), NumbersIn(Array.IndexOf(Table[0], "today")));
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public void The_page_has_the_formats_that_a_release_has_written(string commit)
    {
        var column = Array.IndexOf(Commits, commit) + 1;

        // make.sh records a file's main constant. The first release had the slot's record in the acceptor's file.
        var listed = NumbersIn(column).Where(format => !format.Contains('.'))
            .Select(format => commit == Sample.First ? format.Replace("SlotRecord", "AcceptorRecord") : format);

        Assert.Matches(@"^\d+\.\d+$", Table[0][column]);
        Assert.Equal(File.ReadLines(Sample.PathOf(commit, "formats.txt")), listed.Order(StringComparer.Ordinal));
    }

    private static IEnumerable<string> NumbersIn(int column) => Table.Skip(1)
        .Where(row => row[^1] != "" && row[column].All(char.IsAsciiDigit))
        .Select(row => $"{row[^1].Trim('`')} {row[column]}").Order(StringComparer.Ordinal);

    [GeneratedRegex(
        """const \w+ (Format(Now|Version)?|(?<name>(Map|Weights)Format|FormatMark)) = ("#)?(?<number>\d+)""")]
    private static partial Regex Constant();
}
