using System.CommandLine;
using System.Data.Common;
using System.Text.RegularExpressions;
using CasPaxos.AdoNet;
using CasPaxos.Orleans;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Databases;
using Npgsql;

namespace CasPaxos.Client;

/// <summary>Runs a command, and converts every failure into one or two lines and an exit code.</summary>
internal static partial class CommandRunner
{
    public static async Task<int> RunAsync(
        ParseResult parsed, Invocation invocation, Func<CommandContext, Task<int>> command)
    {
        using var printer = new Printer(invocation, parsed.GetValue(GlobalOptions.Json));
        using var interruption = new Interruption();
        try
        {
            return await RunAsync(parsed, invocation, command, printer, interruption);
        }
        catch (OutputFailedException lost)
        {
            if (!lost.ReaderIsGone)
            {
                printer.Note(lost.Message);
            }

            return lost.ExitCode;
        }
    }

    private static async Task<int> RunAsync(
        ParseResult parsed,
        Invocation invocation,
        Func<CommandContext, Task<int>> command,
        Printer printer,
        Interruption interruption)
    {
        try
        {
            return await command(new CommandContext(parsed, invocation, printer, interruption));
        }
#pragma warning disable CA1031 // The last handler of the program: users need a sentence, not a stack trace.
        catch (Exception failure) when (failure is not OutputFailedException)
#pragma warning restore CA1031
        {
            var (exitCode, message) = Explain(failure, interruption.Happened);
            printer.Note(message); // First, because the failure may be that of standard output.
            if (printer.Json)
            {
                printer.Object(json =>
                {
                    json.WriteString("command", parsed.CommandResult.Command.Name);
                    json.WriteString("outcome", OutcomeName(exitCode));
                    json.WriteNumber("exitCode", exitCode);
                    json.WriteString("reason", Redaction.Apply(message));
                });
            }

            return exitCode;
        }
    }

    /// <summary>The name of an exit code in JSON.</summary>
    public static string OutcomeName(int exitCode) => exitCode switch
    {
        ExitCodes.Applied => "applied",
        ExitCodes.Usage => "invalid",
        ExitCodes.Refused => "refused",
        ExitCodes.Absent => "absent",
        ExitCodes.Unavailable => "unavailable",
        ExitCodes.Unknown => "unknown",
        ExitCodes.Forbidden => "forbidden",
        ExitCodes.Interrupted => "interrupted",
        _ => "failed",
    };

    /// <summary>
    /// Explains a failure. Operations on registers explain their own failures, so those do not arrive here.
    /// </summary>
    public static (int ExitCode, string Message) Explain(Exception failure, bool interrupted) => failure switch
    {
        CommandFailedException { ExitCode: ExitCodes.Interrupted } => (ExitCodes.Interrupted, failure.Message),
        CommandFailedException { ExitCode: ExitCodes.Unknown }
            or AdminException { Failure: AdminFailure.OutcomeUnknown } when interrupted =>
            (ExitCodes.Interrupted, $"Interrupted. {failure.Message}"),

        // Only the command itself can know that it has changed nothing.
        _ when interrupted => (ExitCodes.Interrupted, "Interrupted. Any changes that the command has made remain."),
        CommandFailedException known => (known.ExitCode, known.Message),
        AdminException known => (ExitCodes.Of(known.Failure), known.Message),
        OutputFailedException lost => (lost.ExitCode, lost.Message),
        RegisterGrainUnavailableException or RegisterUnavailableException or AcceptorUnavailableException
            or TimeoutException or OperationCanceledException =>
            (ExitCodes.Unavailable,
                $"Unavailable. Any changes that the command has made remain. Try again later. {Sentence(failure)}"),
        UnauthorizedAccessException => (ExitCodes.Forbidden, $"Forbidden: this did nothing. {Sentence(failure)}"),
        ArgumentException => (ExitCodes.Usage, Sentence(failure)),
        _ => (ExitCodes.Failed, $"Failed: {Sentence(failure)}"),
    };

    /// <summary>Says why a database of any product has failed, with the advice that fits its driver.</summary>
    public static string Causes(DbException failure) =>
        failure is NpgsqlException ? DatabaseFailures.Causes(failure) : AdoNetFailures.Causes(failure);

    /// <summary>An exception's message on one line, without the parameter name, which users do not know.</summary>
    public static string Sentence(Exception failure)
    {
        var message = OnOneLine(ParameterName().Replace(failure.Message, ""));
        return message.Length > 0 ? message : failure.GetType().Name;
    }

    public static string OnOneLine(string text) => LineBreaks().Replace(text, " ").Trim();

    // Both begin only where white space begins. Otherwise a long run of it would take quadratic time.
    [GeneratedRegex(@"(?<!\s)\s*\(Parameter '[^']*'\)")]
    private static partial Regex ParameterName();

    [GeneratedRegex(@"(?<!\s)\s*[\r\n]\s*")]
    private static partial Regex LineBreaks();
}
