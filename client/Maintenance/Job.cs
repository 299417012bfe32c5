using System.CommandLine;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>What the commands that handle many registers have in common.</summary>
internal static class Job
{
    public static readonly Option<string> Prefix = new("--prefix")
    {
        Description = "Only the keys that begin with this text.",
        HelpName = "TEXT",
    };

    public static readonly Option<string?> After = new("--after")
    {
        Description = "Only the keys after this one. An interrupted command prints the key with which to continue.",
        HelpName = "KEY",
    };

    public static readonly Option<int?> Rate = new("--rate")
    {
        Description = "Most registers in a second. Each 4 KiB of values count as one more. Default: no limit, but " +
            "verify, export and sql slow down while an application writes to nodes.",
        HelpName = "N",
    };

    /// <summary>Who runs the command, for the history of the cluster.</summary>
    public static string Operator => AdminCluster.Operator;

    public static RegisterKey? ReadAfter(CommandContext context) =>
        context.Get(After) is { } text ? new RegisterKey(text) : null;

    public static int? ReadRate(CommandContext context, Option<int?> option) =>
        context.Get(option) is var rate && rate is not < 1
            ? rate
            : throw CommandFailedException.Usage($"{option.Name} is {rate}, but must be 1 or more.");

    /// <summary>Returns a pace that prints the progress on standard error.</summary>
    /// <param name="context">The command.</param>
    /// <param name="done">What happens to the registers, such as "verified".</param>
    /// <param name="option">The option with the rate; null for <see cref="Rate"/>.</param>
    public static Pace ReadPace(CommandContext context, string done, Option<int?>? option = null)
    {
        var (rate, hasExplained) = (option ?? Rate, false);
        return new(TimeProvider.System, ReadRate(context, rate), PrintAsync)
        {
            HasDefaultRate = !context.IsGiven(rate),
        };

        Task PrintAsync(JobProgress progress)
        {
            if (progress.SharesDisks && !hasExplained)
            {
                hasExplained = true;
                context.Printer.Note(
                    "The data is not cached, so this command pauses to use at most a quarter of the nodes' disks. " +
                    $"To go faster, give a {rate.Name}.");
            }

            context.Printer.Progress(Describe(progress, done), (double)progress.Done / progress.Total);
            return Task.CompletedTask;
        }
    }

    /// <summary>Returns a line of progress.</summary>
    public static string Describe(JobProgress progress, string done) =>
        (progress.Total > progress.Done
            ? $"{progress.Done:N0} of about {progress.Total:N0} registers {done} " +
                $"({100 * progress.Done / progress.Total} %)"
            : $"{progress.Done:N0} registers {done}")
        + (progress.Rate is { } rate ? $", {rate:N0} a second" : "")
        + (progress.SecondsLeft is { } left ? $", about {Describe(TimeSpan.FromSeconds(left))} left" : "");

    /// <summary>Ends a result. The progress counts parts as registers, so without them some would seem lost.</summary>
    public static string DescribeParts(long parts) => parts == 0 ? "" : $" Parts of large values and logs: {parts:N0}.";

    public static string Describe(TimeSpan time) =>
        time.TotalMinutes < 2 ? $"{time.TotalSeconds:N0} s" : $"{time.TotalMinutes:N0} min";

    /// <summary>Explains why a job has stopped after it began, and how to continue it.</summary>
    /// <param name="context">The command.</param>
    /// <param name="failure">The cause.</param>
    /// <param name="option">What to add to the command line; null for nothing.</param>
    /// <param name="withoutQuorum">The exit code if too few slots have answered.</param>
    public static CommandFailedException Stopped(
        CommandContext context, Exception failure, string? option, int withoutQuorum = ExitCodes.Unavailable)
    {
        var advice = $"To continue, repeat the command{(option is null ? "" : $" with {option}")}";
        return context.Interruption.Happened
            ? new CommandFailedException(ExitCodes.Interrupted, $"Interrupted. {advice}")
            : new CommandFailedException(
                failure is Registers.RegisterException or Registers.Acceptors.AcceptorUnavailableException
                    or Registers.Cuts.CutException
                    ? withoutQuorum
                    : ExitCodes.Failed,
                $"The command has stopped before its end. {CommandRunner.Sentence(failure)}\n{advice}");
    }

    /// <summary>Returns the option that continues after a key; null to begin again.</summary>
    public static string? AfterOption(string? key) =>
        key is null || key.Any(char.IsControl) ? null : $"--after {ShellText.Quote(key)}";

    /// <summary>Returns a name as JSON has it.</summary>
    public static string NameOf(Enum state) => state.ToString().ToLowerInvariant();
}
