using System.CommandLine;
using CasPaxos.Coordination;
using CasPaxos.Locks;

namespace CasPaxos.Client;

/// <summary>The commands for locks, elections and sessions.</summary>
internal static class LockCommand
{
    private static readonly Argument<string> Name = new("NAME") { Description = "1 to 512 bytes of UTF-8." };

    private static readonly Argument<string> Id = new("ID") { Description = "As printed by 'session list'." };

    private static readonly Argument<string[]> Line = new("COMMAND")
    {
        Description = "The program and its arguments, after --.",
        Arity = ArgumentArity.OneOrMore,
    };

    private static readonly Argument<string?> Value = new("VALUE")
    {
        Description = "What observers learn about this candidate.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private static readonly Option<double?> Wait = new("--wait")
    {
        Description = "Gives up after this time, with exit code 2. Default: no limit.",
        HelpName = "SECONDS",
    };

    private static readonly Option<double?> Duration = new("--duration")
    {
        Description = "How long the lock outlasts this process if it dies. Default 10.",
        HelpName = "SECONDS",
    };

    private static readonly Option<int?> Holders = new("--holders")
    {
        Description = "Lets so many commands run at a time. Above 1, there is no token. Default 1.",
        HelpName = "N",
    };

    public static Command Lock() => CommandLineProgram.Of(
        "lock",
        $"Runs a command while it holds a lock, with the fencing token in {ChildProcess.TokenVariable}. Passes " +
        "signals and the exit code on. If the lock is lost, it ends the command, with exit code 10. No process of " +
        "the command outlasts the lock.",
        LockAsync,
        Name,
        Line,
        Wait,
        Duration,
        Holders);

    public static Command Elect() => CommandLineProgram.Of(
        "elect",
        "With a VALUE: campaigns, prints the fencing token when elected, and leads until Ctrl-C. Without one: prints " +
        "the term and the value of each leader.",
        ElectAsync,
        Name,
        Value,
        Wait,
        Duration,
        WatchCommand.Count);

    public static Command Unlock() => CommandLineProgram.Of(
        "unlock",
        "Takes a lock away from its holders. They learn of it with their next heartbeat.",
        context => RunAsync(context, async coordinator =>
        {
            var entries = await coordinator.ForceReleaseAsync(context.Get(Name), context.Token);
            return context.Finish(
                entries.Count > 0 ? ExitCodes.Applied : ExitCodes.Absent,
                new { entries },
                entries.Select(static one => $"Released. {Describe(one)}").DefaultIfEmpty("Nobody holds the lock."));
        }),
        Name);

    public static Command Session() => new("session", "Shows and ends the sessions that keep locks alive.")
    {
        CommandLineProgram.Of("list", "Lists the sessions.", context => RunAsync(context, async coordinator =>
        {
            var sessions = await coordinator.ListSessionsAsync(context.Token).ToListAsync(context.Token);
            var table = new TextTable("ID", "OWNER", "DURATION", "HEARTBEAT");
            sessions.ForEach(one => table.Add(
                ShellText.Escape(one.Id), ShellText.Escape(one.Owner), Job.Describe(one.Duration), $"{one.Heartbeat}"));
            return context.Finish(ExitCodes.Applied, new { sessions }, table.Lines());
        })),
        CommandLineProgram.Of(
            "end",
            "Ends a session, and so frees its locks. Its process learns of it with its next heartbeat.",
            context => RunAsync(context, async coordinator =>
                await coordinator.EndSessionAsync(context.Get(Id), context.Token)
                    ? context.Finish(ExitCodes.Applied, new { ended = true }, ["ended"])
                    : throw new CommandFailedException(ExitCodes.Absent, $"There is no session '{context.Get(Id)}'.")),
            Id),
    };

    public static string Describe(LockEntry entry) => ShellText.Escape(entry.GrantedAt is { } version
        ? $"Holder since version {version}: {entry.Owner}, session {entry.Session}"
        : $"Waiter: {entry.Owner}, session {entry.Session}");

    private static async Task<int> LockAsync(CommandContext context)
    {
        var (child, holders) = (new ChildProcess(context.Get(Line), context), context.Get(Holders) ?? 1);
        var exitCode = await HoldAsync(context, new LockOptions { HoldersMax = holders }, child.RunAsync);
        await child.PassInterruptOnAsync();
        return exitCode;
    }

    private static Task<int> ElectAsync(CommandContext context) => context.Parsed.GetValue(Value) is not { } value
        ? WatchCommand.PrintAsync(context, coordinator => coordinator.ObserveLeaderAsync(context.Get(Name)).Select(
            static leader => ((object)new { leader },
                leader is null ? "none" : $"{leader.Term}\t{ShellText.Escape(leader.Value ?? leader.Owner)}")))
        : HoldAsync(context, new LockOptions { Value = value }, async (handle, _) =>
        {
            var token = handle.Token;
            context.Finish(ExitCodes.Applied, new { term = token.Number, token = $"{token}" }, [$"{token}"]);
            await Task.Delay(Timeout.Infinite, handle.Lost).WaitAsync(context.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return ExitCodes.Applied;
        });

    private static Task<int> HoldAsync(
        CommandContext context, LockOptions options, Func<LockHandle, TimeSpan, Task<int>> work)
    {
        var (name, settings) = (context.Get(Name), new CoordinationOptions());
        var wait = ReadSeconds(context, Wait, least: 0) ?? Timeout.InfiniteTimeSpan;
        settings.SessionDuration = ReadSeconds(context, Duration, least: 1) ?? settings.SessionDuration;
        CoordinationKeys.OfLock(name); // Finds invalid input before connecting.
        options.Validate();
        return RunAsync(context, HoldAsync, settings);

        async Task<int> HoldAsync(Coordinator coordinator)
        {
            await using var handle = await coordinator.TryAcquireAsync(name, wait, options, context.Token)
                ?? throw new CommandFailedException(ExitCodes.Refused, $"Others hold lock '{name}', or wait for it.");
            var exitCode = await work(handle, settings.SessionDuration);
            if (await handle.ReleaseAsync())
            {
                return exitCode;
            }

            context.Printer.Note($"Lock '{name}' was lost: its heartbeats failed, or an operator released it.");
            return ExitCodes.LockLost;
        }
    }

    private static async Task<int> RunAsync(
        CommandContext context, Func<Coordinator, Task<int>> run, CoordinationOptions? settings = null)
    {
        await using var service = await context.ConnectAsync();
        await using var coordinator = new Coordinator(service.Registers, settings);
        return await run(coordinator);
    }

    private static TimeSpan? ReadSeconds(CommandContext context, Option<double?> option, int least) =>
        context.Get(option) is not { } seconds ? null
        : seconds >= least && seconds <= TimeSpan.SecondsPerDay ? TimeSpan.FromSeconds(seconds)
        : throw CommandFailedException.Usage($"{option.Name} is {seconds}, but must be from {least} to 86400 seconds.");
}
