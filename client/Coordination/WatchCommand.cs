using System.CommandLine;
using CasPaxos.Coordination;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>Prints the states of a register, or of all with a prefix, as they change.</summary>
internal static class WatchCommand
{
    public static readonly Option<int?> Count = new("--count")
    {
        Description = "Ends after so many lines. Default: runs until Ctrl-C.",
        HelpName = "N",
    };

    private static readonly Argument<string?> Key = new("KEY")
    {
        Description = "The register.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private static readonly Option<string?> After = new("--after")
    {
        Description = "Resumes the watch of a KEY after a position that it has printed.",
        HelpName = "POSITION",
    };

    public static Command Create() => CommandLineProgram.Of(
        "watch",
        "Prints the current state, and then newer ones: put or delete, key, position and value. It may skip states, " +
        "but never the last one. With --prefix, the line 'synced' follows the registers that already exist.",
        RunAsync,
        Key,
        Job.Prefix,
        After,
        Count);

    /// <summary>Prints a line for each event, until Ctrl-C or the count.</summary>
    public static async Task<int> PrintAsync(
        CommandContext context, Func<Coordinator, IAsyncEnumerable<(object Document, string Line)>> watch)
    {
        var left = context.Get(Count) is not < 1 and var count ? count
            : throw CommandFailedException.Usage($"--count is {context.Get(Count)}, but must be 1 or more.");
        await using var service = await context.ConnectAsync();
        await using var coordinator = new Coordinator(service.Registers);
        await foreach (var (document, line) in watch(coordinator).WithCancellation(context.Token))
        {
            context.Printer.Raw(
                context.Printer.Json ? Documents.Write(document) : System.Text.Encoding.UTF8.GetBytes($"{line}\n"));
            if (--left == 0)
            {
                break;
            }
        }

        return ExitCodes.Applied;
    }

    private static Task<int> RunAsync(CommandContext context)
    {
        var (text, prefix, after) = (context.Parsed.GetValue(Key), context.Get(Job.Prefix), context.Get(After));
        var position = default(Position);
        var mistake = text is null == prefix is null ? "Name either a KEY or a --prefix."
            : after is null ? null
            : text is null ? "The watch of a prefix cannot resume. Leave out --after."
            : Position.TryParse(after, out position) ? null
            : $"'{after}' is not a position. It must look like 3-0f8b6d2c…, as printed by watch.";
        var key = mistake is not null ? throw CommandFailedException.Usage(mistake)
            : text is null ? default : new RegisterKey(text);
        return PrintAsync(context, coordinator => (prefix is null
                ? coordinator.WatchAsync(key, after is null ? null : position)
                : coordinator.WatchPrefixAsync(prefix))
            .Select(static next => (next.ToDocument(), Describe(next))));
    }

    private static string Describe(WatchEvent next) => next switch
    {
        WatchEvent.Changed(var key, { Exists: true } state, var position) =>
            $"put\t{PrintedKey.Write(key.Text)}\t{position}\t{ShellText.Escape($"{ValueText.Of(state.Payload)}")}",
        WatchEvent.Changed(var key, _, var position) => $"delete\t{PrintedKey.Write(key.Text)}\t{position}",
        _ => "synced",
    };
}
