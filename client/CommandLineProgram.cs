using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;
using CasPaxos.Changes;

namespace CasPaxos.Client;

/// <summary>The command line: defines the commands, and reports mistakes.</summary>
internal static partial class CommandLineProgram
{
    /// <summary>All runs of a process share it, because its options are static and remember their commands.</summary>
    private static readonly Lazy<RootCommand> Root = new(CreateRoot);

    /// <summary>Runs the program.</summary>
    /// <returns>One of <see cref="ExitCodes"/>.</returns>
    public static async Task<int> RunAsync(Invocation invocation)
    {
        if (!RawArguments.AreText(invocation.Arguments))
        {
            return await ComplainAsync(
                invocation,
                "An argument is not UTF-8, so it would become a different key or value. Keys are text; the " +
                "bytes of a value can be read with --stdin or --file.");
        }

        try
        {
            return await ParseAndRunAsync(invocation);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // Only the help or the version was printed here. Commands report their own failures.
            await ComplainAsync(invocation, $"Standard output cannot be written: {failure.Message}");
            return ExitCodes.OutputLost;
        }
    }

    private static async Task<int> ParseAndRunAsync(Invocation invocation)
    {
        var parsed = Root.Value.Parse(invocation.Arguments, new ParserConfiguration
        {
            ResponseFileTokenReplacer = null, // A value may begin with @.
            EnablePosixBundling = false,
        });
        if (parsed.Action is not (HelpWithExamples or CommandAction) && parsed.Errors.Count == 0)
        {
            return await parsed.InvokeAsync(invocation); // --version
        }

        if (parsed.Action is not HelpWithExamples && FindMistake(parsed) is { } mistake)
        {
            var help = string.Join(' ', ["caspaxos", .. PathOf(parsed), "--help"]);
            return await ComplainAsync(invocation, $"{mistake}\nSee {help}.");
        }

        foreach (var doubt in Children(parsed.RootCommandResult).Select(TypedOptions.FindDoubt).OfType<string>())
        {
            await ComplainAsync(invocation, $"Warning: {doubt}");
        }

        return await parsed.InvokeAsync(invocation);
    }

    private static async Task<int> ComplainAsync(Invocation invocation, string mistake)
    {
        try
        {
            await invocation.Error.WriteLineAsync(Printer.MessageOf(mistake));
        }
        catch (IOException)
        {
            // The message is lost, but the exit code still reports the mistake.
        }

        return ExitCodes.Usage;
    }

    /// <summary>Returns the words that name the command, such as <c>cluster</c> and <c>show</c>.</summary>
    public static IEnumerable<string> PathOf(ParseResult parsed) =>
        Children(parsed.RootCommandResult).OfType<CommandResult>().Select(result => result.Command.Name);

    /// <summary>Sets the method that runs a command.</summary>
    public static void SetAction(Command command, Func<CommandContext, Task<int>> body) =>
        command.Action = new CommandAction(body);

    /// <summary>Makes a command with these arguments and options.</summary>
    public static Command Of(
        string name, string description, Func<CommandContext, Task<int>> body, params Symbol[] symbols)
    {
        var command = new Command(name, description);
        symbols.OfType<Argument>().ToList().ForEach(command.Add);
        symbols.OfType<Option>().ToList().ForEach(command.Add);
        SetAction(command, body);
        return command;
    }

    internal static RootCommand CreateRoot()
    {
        var root = new RootCommand(
            "Reads and changes the registers of a CASPaxos service: linearizable values under keys. They survive the " +
            "loss of any minority of their databases.")
        {
            OperationCommand.Get(),
            OperationCommand.OfValue(
                "put",
                "Writes a value, whatever the register contains. Prints the new ETag.",
                value => new Change.Put(value)),
            OperationCommand.OfValue(
                "create",
                "Writes the first value; refused if the register exists. Prints the new ETag.",
                value => new Change.Create(value)),
            OperationCommand.CompareAndSwap(),
            OperationCommand.Delete(),
            OperationCommand.Increment(),
            OperationCommand.OfValue(
                "append",
                "Adds bytes at the end of a value; an absent register counts as empty. Prints the new ETag.",
                value => new Change.Append(value)),
            ListCommand.Create(),
            SqlCommand.Create(),
            MirrorCommand.Create(),
            WatchCommand.Create(),
            LogCommand.Create(),
            LockCommand.Lock(),
            LockCommand.Unlock(),
            LockCommand.Elect(),
            LockCommand.Session(),
            OperationCommand.Fence(),
            UnfenceCommand.Create(),
            StreamsCommand.Create(),
            DurableJobsCommand.Create(),
            StatusCommand.Create(),
            TopCommand.Create(),
            InitCommand.Create(),
            ClusterCommand.Create(),
            SiloCommand.Create(),
            InspectCommand.Create(),
            VerifyCommand.Create(),
            PartsCommand.Create(),
            ExpiryCommand.Create(),
            StateVersionsCommand.Create(),
            ExportCommand.Export(),
            RestoreCommand.Import(),
            ExportCommand.Backup(),
            BackupsCommand.Create(),
            RestoreCommand.Restore(),
            UndoCommand.Create(),
            ForgetCommand.Create(),
            PurgeCommand.Create(),
            ExportCommand.Salvage(),
            MigrateCommand.Create(),
            CheckCommand.Create(),
            ContextCommand.Create(),
            BenchCommand.Create(),
            ImportCommand.Create(),
            MoveInCommand.Create(),
        };
        foreach (var option in GlobalOptions.All)
        {
            root.Add(option);
        }

        TypedOptions.AddReaders(root);
        root.Directives.Clear(); // A key may begin with a bracket.
        var help = root.Options.OfType<HelpOption>().Single();
        help.Action = new HelpWithExamples((HelpAction)help.Action!);
        return root;
    }

    /// <summary>Finds the mistake in a command line; null if there is none. The message quotes no secret.</summary>
    private static string? FindMistake(ParseResult parsed)
    {
        // A mistyped option must not become a key or a value.
        var unknown = parsed.Tokens.TakeWhile(token => token.Type != TokenType.DoubleDash).FirstOrDefault(
            token => token.Type == TokenType.Argument && IsOption(token.Value) && !IsOptionValue(parsed, token));
        if (unknown is not null)
        {
            var name = unknown.Value.Split('=', ':')[0];
            return $"There is no option {name} here. Write -- before a key or a value that begins with a dash.";
        }

        // Only a plain word is quoted. Anything else may be a misplaced connection string.
        if (parsed.CommandResult.Command.Subcommands.Count > 0
            && parsed.UnmatchedTokens is [var word, ..]
            && word.All(static letter => char.IsAsciiLetter(letter) || letter == '-'))
        {
            return $"There is no command {string.Join(' ', [.. PathOf(parsed), word])}.";
        }

        return parsed.Errors.Count == 0 ? null : Readable(parsed.Errors[0].Message);
    }

    /// <summary>Puts a message of the parser on one line, and replaces the names of .NET types.</summary>
    private static string Readable(string message) =>
        CommandRunner.OnOneLine(Types().Replace(message, type => type.Value.Contains("Double", StringComparison.Ordinal)
            ? "as a number"
            : "as a whole number"));

    [GeneratedRegex(@"as expected type '[^']*'")]
    private static partial Regex Types();

    private static bool IsOption(string word) =>
        word.Length > 1 && word[0] == '-' && (word[1] == '-' || char.IsAsciiLetter(word[1]));

    private static bool IsOptionValue(ParseResult parsed, Token token) =>
        Children(parsed.RootCommandResult).OfType<OptionResult>().Any(option => option.Tokens.Contains(token));

    private static IEnumerable<SymbolResult> Children(CommandResult command) =>
        command.Children.Concat(command.Children.OfType<CommandResult>().SelectMany(Children));

    /// <summary>Runs a command in the way that all commands share.</summary>
    private sealed class CommandAction(Func<CommandContext, Task<int>> body)
        : System.CommandLine.Invocation.AsynchronousCommandLineAction
    {
        public override Task<int> InvokeAsync(ParseResult parseResult, CancellationToken cancellationToken = default) =>
            CommandRunner.RunAsync(parseResult, (Invocation)parseResult.InvocationConfiguration, body);
    }
}
