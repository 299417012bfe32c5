using System.CommandLine;
using System.Reflection;
using System.Text.RegularExpressions;

namespace CasPaxos.Docs.Tests;

/// <summary>
/// Today's command line understands the manual of the last release. <see cref="CommandTests"/> runs its blocks.
/// </summary>
public sealed partial class ReleasedCommandTests
{
    private const string Reference = "docs/command-options.md";

    private static readonly Type Program =
        Assembly.Load("caspaxos-cli").GetType("CasPaxos.Client.CommandLineProgram", throwOnError: true)!;

    private static readonly RootCommand Root = (RootCommand)Invoke("CreateRoot")!;

    [Fact]
    public void Every_command_line_in_a_block_of_the_release_is_accepted()
    {
        var manual = Manual.Released;

        var lines = manual.Texts.Keys.SelectMany(manual.BlocksOf).SelectMany(block => LinesIn(block.Text)).ToList();

        Assert.InRange(lines.Count, 50, int.MaxValue);
        Assert.Equal([], lines.Select(FindMistake).OfType<string>());
    }

    /// <summary>A sentence may leave out what a command requires, or have placeholders such as <c>KEY</c>.</summary>
    [Fact]
    public void Every_command_line_in_a_sentence_of_the_release_is_accepted()
    {
        var lines = Manual.Released.Texts.Values.SelectMany(text => InSentence().Matches(text))
            .SelectMany(quoted => LinesIn(quoted.Groups[1].Value.Replace('\n', ' '))).ToList();

        Assert.InRange(lines.Count, 50, int.MaxValue);
        Assert.Equal(
            [],
            lines.Select(FindMistake).OfType<string>()
                .Where(mistake => !mistake.Contains("required", StringComparison.OrdinalIgnoreCase)));
    }

    [Fact]
    public void Every_command_option_and_exit_code_of_the_release_still_exists()
    {
        var released = NamesIn(Manual.Released.Texts[Reference]).ToList();

        Assert.InRange(released.Count, 200, int.MaxValue);
        Assert.Equal([], released.Except(NamesIn(Manual.Today.Texts[Reference])).Except(NamesOf(Root, "caspaxos")));
    }

    [Fact]
    public void Command_lines_are_found_in_pipes_and_loops_and_a_wrong_one_is_noticed()
    {
        const string Block = """
            until caspaxos status --may-stop >/dev/null; do sleep 2; done # caspaxos is a comment
            gunzip < a | caspaxos put "a b" \
              --bare '1 | 2'
            dotnet nuget add source x --name caspaxos
            """;

        var lines = LinesIn(Block).ToList();

        Assert.Equal([["status", "--may-stop"], ["put", "a b", "--bare", "1 | 2"]], lines);
        Assert.Null(FindMistake(lines[0]));
        Assert.Contains("There is no option --bare", FindMistake(lines[1]));
    }

    /// <summary>Returns the arguments of each call of <c>caspaxos</c>.</summary>
    private static IEnumerable<string[]> LinesIn(string script) =>
        from call in Call().Matches(script.Replace("\\\n", " "))
        select call.Groups["word"].Captures.Select(word => Quoted().Replace(word.Value, "$1$2")).ToArray();

    private static string? FindMistake(string[] arguments)
    {
        var parsed = Root.Parse(arguments, new() { EnablePosixBundling = false });
        return Invoke("FindMistake", parsed) is string mistake ? $"{string.Join(' ', arguments)}: {mistake}" : null;
    }

    private static object? Invoke(string method, params object[] arguments) =>
        Program.GetMethod(method, BindingFlags.Static | BindingFlags.NonPublic)!.Invoke(null, arguments);

    /// <summary>Returns each heading of the reference, alone and with each option or exit code below it.</summary>
    private static IEnumerable<string> NamesIn(string reference) =>
        from section in reference.Split("\n#").Skip(1)
        let heading = section.Split('\n')[0].Trim('#', ' ')
        from name in RowName().Matches(section).Select(row => row.Groups[1].Value).Prepend("")
        select $"{heading} {name}";

    /// <summary>Does the same for the commands themselves, since a page may list a shared option only once.</summary>
    private static IEnumerable<string> NamesOf(Command command, string path) => command.Options
        .SelectMany(option => option.Aliases.Append(option.Name))
        .SelectMany(name => new[] { $"{path} {name}", $"Shared options {name}" })
        .Concat(command.Subcommands.SelectMany(one => NamesOf(one, $"{path} {one.Name}")));

    [GeneratedRegex(
        """(?<=^ *|[|(&] *|until )caspaxos( +(?<word>('[^']*'|"[^"]*"|[^\s'"|;)#<>&])+))+""", RegexOptions.Multiline)]
    private static partial Regex Call();

    [GeneratedRegex("'([^']*)'|\"([^\"]*)\"")]
    private static partial Regex Quoted();

    [GeneratedRegex("`(caspaxos [^`A-Z…]+)`")]
    private static partial Regex InSentence();

    [GeneratedRegex(@"^\| `?(--\w[\w-]*|\d+)", RegexOptions.Multiline)]
    private static partial Regex RowName();
}
