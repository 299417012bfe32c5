using System.CommandLine;
using System.CommandLine.Parsing;
using CasPaxos.Orleans.Validation;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>
/// Gives the options of all commands the readers that settings have. The kind of a value follows from what the help
/// shows, such as SECONDS or FILE, so a new option cannot be forgotten.
/// </summary>
internal static class TypedOptions
{
    private const string Key = "KEY";

    public static void AddReaders(Command command)
    {
        command.Subcommands.ToList().ForEach(AddReaders);
        command.Options.ToList().ForEach(AddReader);
        foreach (var argument in command.Arguments.OfType<Argument<string>>())
        {
            if (IsPath(argument.Name))
            {
                argument.CustomParser ??= ReadPath;
            }
            else if (argument.Name == Key)
            {
                argument.CustomParser ??= ReadKey;
            }
        }
    }

    /// <summary>Returns a warning if a path is probably not the one that was meant.</summary>
    public static string? FindDoubt(SymbolResult result)
    {
        var name = result switch
        {
            OptionResult { Option: var option } when option is Option<FileInfo?> || IsPath(option) => option.Name,
            ArgumentResult { Argument.Name: var argument } when IsPath(argument) => $"<{argument}>",
            _ => null,
        };
        return name is not null && result.Tokens is [var path]
            ? PathText.FindDoubt(name, PathText.Read(path.Value))
            : null;
    }

    private static void AddReader(Option option)
    {
        switch (option)
        {
            case Option<int> number:
                number.CustomParser ??= result => (int)ReadWhole(option, result, int.MaxValue);
                break;
            case Option<int?> number:
                number.CustomParser ??= result => (int)ReadWhole(option, result, int.MaxValue);
                break;
            case Option<long> number:
                number.CustomParser ??= result => ReadWhole(option, result, long.MaxValue);
                break;
            case Option<long?> number:
                number.CustomParser ??= result => ReadWhole(option, result, long.MaxValue);
                break;
            case Option<double> time when UnitOf(option) is { } unit:
                time.CustomParser ??= result => ReadTime(option, result, unit);
                break;
            case Option<double?> time when UnitOf(option) is { } unit:
                time.CustomParser ??= result => ReadTime(option, result, unit);
                break;
            case Option<string?> path when IsPath(option):
                path.CustomParser ??= ReadPath;
                break;
            case Option<string?> { HelpName: Key } key:
                key.CustomParser ??= ReadKey;
                break;
            case Option<FileInfo?> file:
                file.CustomParser ??= result => ReadFile(option, result);
                break;
        }
    }

    private static bool IsPath(Option option) => IsPath(option.HelpName ?? option.Name.TrimStart('-'));

    private static bool IsPath(string name) =>
        name.ToUpperInvariant() is "FILE" or "DIRECTORY" or "FOLDER" or "PLACE" or "BACKUP";

    private static TimeSpan? UnitOf(Option option) =>
        option.HelpName == "SECONDS" || option.Name == "--seconds" ? TimeSpan.FromSeconds(1)
        : option.Name.EndsWith("-ms", StringComparison.Ordinal) ? TimeSpan.FromMilliseconds(1)
        : null;

    private static string ReadKey(ArgumentResult result) => PrintedKey.Read(TextOf(result));

    private static string ReadPath(ArgumentResult result)
    {
        var path = PathText.Read(TextOf(result));
        if (PathText.FindMistake(path) is { } mistake)
        {
            result.AddError(mistake);
        }

        return path;
    }

    private static FileInfo? ReadFile(Option option, ArgumentResult result)
    {
        if (ReadPath(result) is [_, ..] path)
        {
            return new FileInfo(path);
        }

        result.AddError($"{option.Name} is empty, but must name a file.");
        return null;
    }

    private static double ReadTime(Option option, ArgumentResult result, TimeSpan unit) =>
        DurationText.ReadIn(unit, TextOf(result))
            ?? Refuse(option, result, "a number, or a time with its unit, such as 500ms, 30s or 2m");

    private static long ReadWhole(Option option, ArgumentResult result, long max)
    {
        var text = TextOf(result);
        var (number, kind) =
            UnitOf(option) is { } unit
                ? (Whole(DurationText.ReadIn(unit, text)), "a whole number, or a time such as 30s or 2m")
            : option.Name.Contains("bytes", StringComparison.Ordinal)
                ? (SizeText.Read(text), "a whole number of bytes, or a size such as 512KiB or 4MiB")
            : (NumberText.Read(text), "a whole number");
        return number is null ? Refuse(option, result, kind)
            : number > max || number < -max ? Refuse(option, result, $"a whole number of at most {max}")
            : number.Value;

        static long? Whole(double? number) => number is { } found && double.IsInteger(found) ? (long)found : null;
    }

    private static string TextOf(ArgumentResult result) => result.Tokens is [.., var last] ? last.Value : "";

    private static int Refuse(Option option, ArgumentResult result, string kind)
    {
        var text = TextOf(result);
        var doubt = UnitOf(option) is null ? null : DurationText.FindDoubt(text);
        result.AddError($"Cannot parse argument '{text}' for option '{option.Name}' as {kind}.{doubt}");
        return 0;
    }
}
