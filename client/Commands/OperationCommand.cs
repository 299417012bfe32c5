using System.CommandLine;
using CasPaxos.Changes;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Validation;
using CasPaxos.Registers;

namespace CasPaxos.Client;

/// <summary>Commands that apply one operation to one register.</summary>
internal static class OperationCommand
{
    private static readonly Argument<string> Key = new("KEY")
    {
        Description = "The key of the register: 1 to 1,024 bytes of UTF-8.",
    };

    private static readonly Option<string?> Id = new("--operation-id")
    {
        Description = "The id of the operation, a UUID. For a first attempt, you may choose one, so that you know it " +
            "even if the output is lost. For a retry, use the id that was printed.",
        HelpName = "ID",
    };

    private static readonly Option<string?> Since = new("--since")
    {
        Description = "Retries the operation of --operation-id, which is never applied twice. The value is the ETag " +
            "that was printed with the id.",
        HelpName = "ETAG",
    };

    private static readonly Option<string?> Token = new("--fence")
    {
        Description = "The fencing token of a lock. From then on, the register refuses changes with a smaller token, " +
            "or with none.",
        HelpName = "TOKEN",
    };

    private static readonly Option<string?> TimeToLive = new("--ttl")
    {
        Description = "The register expires after this time, such as 10m or 30d. put, create and cas replace its " +
            "deadline, or remove it without this option. incr and append keep a deadline that it has.",
        HelpName = "TIME",
    };

    /// <summary>The command that raises or removes a fence.</summary>
    public static Command Fence()
    {
        var remove = new Option<bool>("--remove") { Description = "Removes the fence. 'inspect' shows its token." };
        var command = new Command(
            "fence", "Shuts former holders of a lock out of a register, and keeps its value.") { Key, remove };
        RunChange(command, context => context.Get(Token) is null
            ? throw CommandFailedException.Usage("--fence TOKEN is missing.")
            : Task.FromResult<Change>(context.Get(remove) ? new Change.Unfence() : new Change.Fence()));
        return command;
    }

    /// <summary>The command that reads a register.</summary>
    public static Command Get()
    {
        var stale = new Option<bool>("--stale")
        {
            Description = "Prints what the silo saw last, without asking a quorum: fast, but possibly outdated.",
        };
        var isSealed = new Option<bool>("--sealed")
        {
            Description = "For taking over from a dead owner: changes of the owner that the answer does not show are " +
                "never applied. Costs a durable write in every replica.",
        };
        var state = new Option<bool>("--state")
        {
            Description =
                "For the key of a grain's state: prints the state itself, unpacked, and a binary one as JSON.",
        };
        var command = new Command(
            "get", "Prints the value of a register, without changes. Linearizable. --json adds its ETag and TTL.")
        {
            Key, stale, isSealed, state,
        };
        Run(command, async (context, key) =>
        {
            if (context.Get(stale) && context.Get(isSealed))
            {
                throw CommandFailedException.Usage(
                    "--stale and --sealed exclude each other. Use only one of them.");
            }

            var operation = Fresh(context.Get(isSealed) ? new Change.SealedRead() : new Change.Read());
            await using var service = await context.ConnectAsync();
            return await ExecuteAsync(context, command.Name, key, operation, async token =>
            {
                var read = await (context.Get(stale)
                    ? service.Registers.ReadPossiblyStaleAsync(key, token)
                    : service.Registers.ExecuteAsync(key, operation, context.Settings.Timeout, token));
                var whole = await PackedState.CompleteAsync(service.Registers, key, read, token);
                return context.Get(state) ? ShowState(key, whole) : whole;
            });
        });
        return command;
    }

    private static Outcome ShowState(RegisterKey key, Outcome read)
    {
        try
        {
            return read is Outcome.Applied { Current: { Exists: true } found } applied
                && GrainStateRecord.Parse(key, found.Payload) is var record
                    ? applied with { Current = found with { Payload = record.ToReadable() } }
                    : read;
        }
        catch (InvalidDataException wrong)
        {
            throw CommandFailedException.Usage($"{wrong.Message} Leave out --state to get the value as it is.");
        }
    }

    /// <summary>Commands that write a given value: put, create and append.</summary>
    public static Command OfValue(string name, string description, Func<ReadOnlyMemory<byte>, Change> change)
    {
        var source = new ValueSource();
        var command = new Command(name, description) { Key, TimeToLive };
        source.AddTo(command);
        RunChange(command, async context => change(await source.ReadAsync(context.Parsed, context.Token)));
        return command;
    }

    /// <summary>The command for compare-and-swap.</summary>
    public static Command CompareAndSwap()
    {
        var source = new ValueSource();
        var etag = new Option<string>("--etag")
        {
            Description = "The ETag that the register must have, or 'absent' if it must not exist.",
            HelpName = "ETAG",
            Required = true,
        };
        var command = new Command(
            "cas", "Writes a value if the register still has the given ETag. Prints the new ETag.") { Key, etag };
        command.Add(TimeToLive);
        source.AddTo(command);
        RunChange(command, async context =>
        {
            var expected = ParseETag(context.Get(etag)!, "--etag");
            return new Change.CompareAndSwap(expected, await source.ReadAsync(context.Parsed, context.Token));
        });
        return command;
    }

    /// <summary>The command that deletes a register.</summary>
    public static Command Delete()
    {
        var etag = new Option<string?>("--etag")
        {
            Description = "Deletes the register only if it has this ETag.",
            HelpName = "ETAG",
        };
        var command = new Command("delete", "Deletes a register, or all with a prefix.")
        {
            Key, etag, PrefixDeleteCommand.Prefix, PrefixDeleteCommand.DryRun, Id, Since, Token,
        };
        CommandLineProgram.SetAction(command, context => PrefixDeleteCommand.IsMeant(context, etag, Id, Since)
            ? PrefixDeleteCommand.RunAsync(context, context.Get(Key), ReadToken(context))
            : ChangeAsync(context, command.Name, _ => Task.FromResult<Change>(
                new Change.Delete(context.Get(etag) is { } text ? ParseETag(text, "--etag") : null))));
        return command;
    }

    /// <summary>The command that adds to a number.</summary>
    public static Command Increment()
    {
        var by = new Argument<long>("BY")
        {
            Description = "The number to add; may be negative.",
            DefaultValueFactory = _ => 1,
        };
        var command = new Command(
            "incr", "Adds to a number in decimal digits, and prints the sum. A missing register counts as 0.")
        {
            Key, by, TimeToLive,
        };
        RunChange(command, context => Task.FromResult<Change>(new Change.Increment(context.Get(by))));
        return command;
    }

    private static void RunChange(Command command, Func<CommandContext, Task<Change>> read)
    {
        command.Add(Id);
        command.Add(Since);
        command.Add(Token);
        CommandLineProgram.SetAction(command, context => ChangeAsync(context, command.Name, read));
    }

    private static async Task<int> ChangeAsync(
        CommandContext context, string command, Func<CommandContext, Task<Change>> read)
    {
        var key = ParseKey(context.Get(Key));
        var (id, since) = ReadRetry(context);
        var operation = new Operation(id, await read(context), RetryPosition: since)
        {
            Token = ReadToken(context),
            TimeToLive = context.Get(TimeToLive) is { } time ? DurationText.ReadTimeToLive("--ttl", time) : null,
        };
        new ChangeCatalog(int.MaxValue).Validate(operation.Change); // Finds invalid input before connecting.
        return await ExecuteAsync(context, command, key, operation, async token =>
        {
            await using var service = await context.ConnectAsync();
            return (since is null ? await service.LearnPositionAsync(key, token) : null)
                ?? await service.Registers.ExecuteAsync(key, operation, context.Settings.Timeout, token);
        });
    }

    private static FencingToken? ReadToken(CommandContext context) =>
        context.Get(Token) is { } fence ? FencingToken.Parse(fence) : null;

    private static void Run(Command command, Func<CommandContext, RegisterKey, Task<int>> run) =>
        CommandLineProgram.SetAction(command, context => run(context, ParseKey(context.Get(Key))));

    private static async Task<int> ExecuteAsync(
        CommandContext context,
        string command,
        RegisterKey key,
        Operation operation,
        Func<CancellationToken, Task<Outcome>> execute)
    {
        var report = new OutcomeReport(context, command, key, operation);
        try
        {
            return report.Print(Whole(operation, await execute(context.Token)), interrupted: false);
        }
        catch (RegisterCanceledException cancelled)
        {
            return report.Print(Whole(operation, cancelled.Outcome), interrupted: true);
        }
        catch (Exception failure) when (operation.RetryPosition is not null && (context.Interruption.Happened
            || failure is CommandFailedException { ExitCode: ExitCodes.Unavailable }))
        {
            var nothing = new Outcome.Unavailable(CommandRunner.Sentence(failure));
            return report.Print(Whole(operation, nothing), context.Interruption.Happened);
        }
#pragma warning disable CA1031 // A change that was sent must never be reported as one that was not.
        catch (Exception failure) when (!operation.Change.IsRead
            && failure is not (ArgumentException or UnauthorizedAccessException or OperationCanceledException
                or CommandFailedException))
#pragma warning restore CA1031
        {
            var unknown = new Outcome.Unknown(
                operation.Id, operation.RetryPosition ?? ETag.Absent, CommandRunner.Sentence(failure));
            return report.Print(unknown, context.Interruption.Happened);
        }
        catch (Exception failure) when (context.Interruption.Happened && failure is not OutputFailedException)
        {
            // A read, or a change that was not sent: the cases above have taken all others.
            throw new CommandFailedException(ExitCodes.Interrupted, "Interrupted. Nothing was changed.");
        }
    }

    /// <summary>
    /// Converts the outcome of one retry into that of the whole operation. If a retry did nothing, the first attempt
    /// may still have been applied, so the outcome is unknown.
    /// </summary>
    private static Outcome Whole(Operation operation, Outcome outcome) =>
        operation.RetryPosition is { } since && outcome is Outcome.Unavailable unavailable
            ? new Outcome.Unknown(operation.Id, since, unavailable.Reason)
            : outcome;

    private static (OperationId Id, Position? Since) ReadRetry(CommandContext context)
    {
        var id = new OperationId(Guid.NewGuid());
        if (context.Get(Id) is { } text)
        {
            id = Guid.TryParse(text, out var parsed) && parsed != Guid.Empty
                ? new OperationId(parsed)
                : throw CommandFailedException.Usage($"'{text}' is not an operation id: it needs 32 hex digits.");
        }
        else if (context.Get(Since) is not null)
        {
            throw CommandFailedException.Usage("--since is only for retries: add --operation-id.");
        }

        return (id, context.Get(Since) is { } since ? ParseETag(since, "--since") : null);
    }

    private static Operation Fresh(Change change) => new(new OperationId(Guid.NewGuid()), change);

    private static RegisterKey ParseKey(string text)
    {
        try
        {
            return new RegisterKey(text);
        }
        catch (ArgumentException failure)
        {
            throw CommandFailedException.Usage(CommandRunner.Sentence(failure));
        }
    }

    private static ETag ParseETag(string text, string option) => ETag.TryParse(text, out var etag)
        ? etag
        : throw CommandFailedException.Usage(
            $"'{text}' is not an ETag for {option}. It must look like 3-0f8b6d2c…, as printed by put, or be 'absent'.");
}
