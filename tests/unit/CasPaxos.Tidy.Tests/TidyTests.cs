using System.Text.RegularExpressions;

namespace CasPaxos.Tidy.Tests;

/// <summary>
/// The rules of the house style that a machine can check and the compiler does not. There are no exceptions.
/// </summary>
public sealed partial class TidyTests
{
    private const int LinesMax = 400;
    private const int ColumnsMax = 120;

    [Fact]
    public void No_source_file_is_longer_than_400_lines()
    {
        var boulders = Repository.Files("*.cs").Where(file => File.ReadLines(file).Count() > LinesMax);

        Assert.Equal([], boulders.Select(Repository.Relative));
    }

    [Fact]
    public void No_line_is_wider_than_120_columns()
    {
        var wide = from file in Repository.Files("*.cs", "*.sql", "*.sh")
                   from line in File.ReadLines(file).Select((text, index) => (Text: text, Number: index + 1))
                   where line.Text.Length > ColumnsMax
                   select $"{Repository.Relative(file)}:{line.Number}";

        Assert.Equal([], wide);
    }

    /// <summary>The name of a type leads to its file, and the folder of a file shows its namespace.</summary>
    [Fact]
    public void A_public_type_has_a_file_of_its_name_and_a_namespace_of_its_folder()
    {
        var astray = from file in Repository.Files("*.cs")
                     let path = Repository.Relative(file)
                     where path.StartsWith("src/", StringComparison.Ordinal)
                     let text = File.ReadAllText(file)
                     let space = Regex.Match(text, "(?m)^namespace (CasPaxos[^;]*);").Groups[1].Value
                     from Match type in PublicType().Matches(text)
                     let name = type.Groups["name"].Value
                     where Path.GetFileName(file).Split('.')[0] != name || (space != "" && space != NamespaceOf(path))
                     select $"{path}: {space}.{name}";

        Assert.Equal([], astray);
    }

    /// <summary>Operators look up an event by its number, in the log and in the documentation.</summary>
    [Fact]
    public void No_two_log_events_have_one_id()
    {
        var repeated = Repository.Files("*.cs")
            .SelectMany(file => Regex.Matches(File.ReadAllText(file), @"LoggerMessage\(\s*([0-9]+)"))
            .GroupBy(match => match.Groups[1].Value)
            .Where(same => same.Count() > 1)
            .Select(same => same.Key);

        Assert.Equal([], repeated);
    }

    [Fact]
    public void Nothing_is_left_to_do_in_a_comment()
    {
        string[] words = ["TO" + "DO", "FIX" + "ME", "HA" + "CK:"];

        var marks = from file in Repository.Files("*.cs", "*.sql", "*.md")
                    let text = File.ReadAllText(file)
                    where words.Any(word => text.Contains(word, StringComparison.Ordinal))
                    select Repository.Relative(file);

        Assert.Equal([], marks);
    }

    [Fact]
    public void No_file_names_a_place_of_one_machine()
    {
        string[] places = ["/wo" + "rk/", "/ro" + "ot/", "/ho" + "me/"];
        string[] patterns = ["*.cs", "*.sql", "*.md", "*.sh", "*.csproj", "*.props", "*.sln", "*.slnf", "*.json"];

        var marks = from file in Repository.Files(patterns)
                    let text = File.ReadAllText(file)
                    where places.Any(place => text.Contains(place, StringComparison.Ordinal))
                    select Repository.Relative(file);

        Assert.Equal([], marks);
    }

    [Fact]
    public void Every_relative_link_of_a_page_leads_somewhere()
    {
        var broken = from page in Repository.Files("*.md")
                     from Match link in Regex.Matches(File.ReadAllText(page), @"\]\(([^)#:]+)(#[^)]*)?\)")
                     let target = Path.Combine(Path.GetDirectoryName(page)!, link.Groups[1].Value)
                     where !File.Exists(target) && !Directory.Exists(target)
                     select $"{Repository.Relative(page)}: {link.Groups[1].Value}";

        Assert.Equal([], broken);
    }

    private static string NamespaceOf(string path)
    {
        var parts = path.Split('/');
        var project = File.ReadAllText(Path.Combine(Repository.Root, "src", parts[1], $"{parts[1]}.csproj"));
        var root = Regex.Match(project, "<RootNamespace>(.*)</RootNamespace>") is { Success: true } named
            ? named.Groups[1].Value
            : parts[1];
        return string.Join('.', parts[2..^1].Prepend(root));
    }

    [GeneratedRegex(
        @"^public (\w+ )*(class|struct|interface|enum|record|delegate [\w<>]+) (?<name>\w+)", RegexOptions.Multiline)]
    private static partial Regex PublicType();
}
