using System.Text;

namespace CasPaxos.Client.Tests;

/// <summary>
/// Runs <c>caspaxos</c> in this process. Signals, terminals, standard input, child processes, the logs of --verbose
/// and variables other than those of the connection, such as TZ, need a <see cref="CliProcess"/>.
/// </summary>
#pragma warning disable CA1001 // Its streams hold only memory.
internal sealed class Cli(string[] arguments, IReadOnlyDictionary<string, string>? variables) : Invocation(arguments)
#pragma warning restore CA1001
{
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false);

    private readonly MemoryStream _output = new();
    private readonly MemoryStream _errors = new();

    /// <summary>Runs a command until it ends. It has the variables that a <see cref="CliProcess"/> would.</summary>
    public static async Task<CliResult> RunAsync(
        IEnumerable<string> arguments, IReadOnlyDictionary<string, string>? variables = null)
    {
        if (!Console.IsOutputRedirected || !Console.IsErrorRedirected)
        {
            // The command would print for the terminal of this process.
            return await CliProcess.RunAsync(arguments, variables: variables);
        }

        var run = new Cli([.. arguments], variables);
        run.Output = new StreamWriter(run._output, Utf8) { AutoFlush = true };
        run.Error = TextWriter.Synchronized(new StreamWriter(run._errors, Utf8) { AutoFlush = true });
        var exitCode = await Task.Run(() => CommandLineProgram.RunAsync(run)).WaitAsync(CliProcess.Limit);
        return new CliResult(exitCode, run._output.ToArray(), Utf8.GetString(run._errors.ToArray()));
    }

    public override string? ReadVariable(string name) =>
        variables?.GetValueOrDefault(name) ?? CliProcess.Variables.GetValueOrDefault(name);

    public override Stream OpenOutput(bool isJson) => _output;

    public override Stream OpenError() => _errors;
}
