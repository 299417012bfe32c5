using System.CommandLine;
using System.CommandLine.Help;
using System.Diagnostics;
using System.Globalization;
using System.Reflection;
using System.Text;
using System.Text.RegularExpressions;

namespace CasPaxos.Docs.Tests.References;

/// <summary>Writes docs/command-options.md from the definitions of the commands.</summary>
internal static partial class CommandReference
{
    /// <summary>With fewer commands, looking an option up costs the reader more than its repetition.</summary>
    private const int SharedMin = 3;

    private const string Head =
        """
        # Command options

        This page has every command of `caspaxos` and [`caspaxos-silo`](#caspaxos-silo), with its arguments and options.
        [Commands](commands.md) says how they reach a cluster, and `--help` adds examples.

        In names, "slot" means replica and "team" means shard. The [glossary](concepts.md#glossary) has the other names.

        ## Options of every command

        A name such as `CASPAXOS_DIRECT` is the environment variable that applies if the option is missing.

        """;

    public static string Write()
    {
        var root = (RootCommand)Client("CommandLineProgram")
            .GetMethod("CreateRoot", BindingFlags.Static | BindingFlags.NonPublic)!.Invoke(null, null)!;
        var page = new StringBuilder(Head);
        page.AppendTable(["option", "meaning"], RowsOf(root));

        var codes = (string)Client("ExitCodes").GetField("Help")!.GetValue(null)!;
        page.Append("\n## Exit codes\n").AppendTable(["code", "meaning"], RowsOf(codes, "Exit codes:"));
        var shared = FindShared(root);
        page.Append("\n## Shared options\n\nEach command below names those of these options that it takes.\n");
        page.AppendTable(["option", "meaning"], shared.Select(string[] (one) => [one.Key, one.Value]));
        foreach (var command in root.Subcommands)
        {
            Append(page, "caspaxos", command, shared);
        }

        var silo = AppendSilo(page, []);
        foreach (var command in RowsOf(silo, "Commands:"))
        {
            AppendSilo(page, [command[0]]);
        }

        return page.ToString();
    }

    private static Type Client(string name) => Assembly.Load("caspaxos-cli").GetTypes().Single(
        type => type.Name == name && type.Namespace == "CasPaxos.Client");

    /// <summary>
    /// Returns the options that several commands have with the same meaning. If an option has several meanings, only
    /// the most frequent one is shared.
    /// </summary>
    private static Dictionary<string, string> FindShared(Command root) => Below(root).SelectMany(RowsOf)
        .Where(row => row[0].StartsWith("`--", StringComparison.Ordinal))
        .CountBy(row => (Option: row[0], Meaning: row[1])).Where(row => row.Value >= SharedMin)
        .OrderBy(row => row.Key.Option, StringComparer.Ordinal).ThenByDescending(row => row.Value)
        .DistinctBy(row => row.Key.Option).ToDictionary(row => row.Key.Option, row => row.Key.Meaning);

    private static IEnumerable<Command> Below(Command command) =>
        command.Subcommands.Where(child => !child.Hidden).SelectMany(child => Below(child).Prepend(child));

    private static void Append(StringBuilder page, string parent, Command command, Dictionary<string, string> shared)
    {
        if (command.Hidden)
        {
            return;
        }

        var name = $"{parent} {command.Name}";
        var level = parent.Contains(' ') ? "###" : "##";
        page.Append(CultureInfo.InvariantCulture, $"\n{level} {name}\n\n{Markdown.FromHelp(command.Description)}\n");
        var rows = RowsOf(command).ToLookup(row => shared.GetValueOrDefault(row[0]) == row[1]);
        page.AppendTable(["argument or option", "meaning"], rows[false]);
        if (rows[true].Any())
        {
            var names = string.Join(", ", rows[true].Select(row => row[0].Replace(", required", " (required)")));
            page.Append(CultureInfo.InvariantCulture, $"\n[Shared options](#shared-options): {names}.\n");
        }

        foreach (var child in command.Subcommands)
        {
            Append(page, name, child, shared);
        }
    }

    private static IEnumerable<string[]> RowsOf(Command command)
    {
        var arguments = command.Arguments.Where(argument => !argument.Hidden).Select(string[] (argument) =>
        [
            $"`{(argument.HelpName ?? argument.Name).ToUpperInvariant()}`"
                + (argument.Arity.MinimumNumberOfValues == 0 ? ", optional" : ""),
            Meaning(argument, argument.HasDefaultValue ? argument.GetDefaultValue() : null),
        ]);
        var options = command.Options.Where(option => option is not (HelpOption or VersionOption or { Hidden: true }))
            .Select(string[] (option) =>
            [
                $"`{option.Name}{ValueOf(option)}`" + (option.Required ? ", required" : ""),
                Meaning(option, option.HasDefaultValue ? option.GetDefaultValue() : null),
            ]);
        return arguments.Concat(options);
    }

    private static string ValueOf(Option option) =>
        option.ValueType == typeof(bool) ? "" : $" {option.HelpName ?? option.Name.TrimStart('-').ToUpperInvariant()}";

    private static string Meaning(Symbol symbol, object? usual) => Markdown.FromHelp(symbol.Description)
        + (usual is null or bool or "" or Array ? "" : FormattableString.Invariant($" Default: `{usual}`."));

    /// <summary>The silo defines its commands in its entry point, so only its help shows them.</summary>
    private static string AppendSilo(StringBuilder page, string[] command)
    {
        var program = Path.Combine(AppContext.BaseDirectory, "caspaxos-silo.dll");
        using var process = Process.Start(
            new ProcessStartInfo("dotnet", ["exec", program, .. command, "--help"]) { RedirectStandardOutput = true })!;
        var help = process.StandardOutput.ReadToEnd().ReplaceLineEndings("\n");
        process.WaitForExit();
        Assert.Equal(0, process.ExitCode);

        var title = command is [var name] ? $"### caspaxos-silo {name}" : "## caspaxos-silo";
        var description = Markdown.FromHelp(string.Join(' ', Lines(help, "Description:")));
        page.Append(CultureInfo.InvariantCulture, $"\n{title}\n\n{description}\n");
        page.AppendTable(
            ["option", "meaning"],
            from row in RowsOf(help, "Options:")
            where !row[0].EndsWith("--help", StringComparison.Ordinal) && row[0] != "--version"
            select new[] { $"`{row[0].Replace("|", " or ")}`", row[1] });
        return help;
    }

    /// <summary>Reads the two columns below a heading of a help text.</summary>
    private static IEnumerable<string[]> RowsOf(string help, string heading) => Lines(help, heading)
        .Select(line => Gap().Split(line, 2)).Select(string[] (row) => [row[0], Markdown.FromHelp(row[1])]);

    private static IEnumerable<string> Lines(string help, string heading) => help.Split('\n')
        .SkipWhile(line => line != heading).Skip(1).Select(line => line.Trim()).TakeWhile(line => line.Length > 0);

    [GeneratedRegex(" {2,}")]
    private static partial Regex Gap();
}
