using System.CommandLine;
using CasPaxos.Local;

namespace CasPaxos.Client;

/// <summary>One run of the program: its arguments, its environment and its output. Tests replace them.</summary>
internal class Invocation : InvocationConfiguration
{
    public Invocation(IReadOnlyList<string> arguments)
    {
        Arguments = arguments;
        ProcessTerminationTimeout = null;
        EnableDefaultExceptionHandler = false;
    }

    public IReadOnlyList<string> Arguments { get; }

    public virtual string? ReadVariable(string name) => Environment.GetEnvironmentVariable(name);

    /// <summary>Opens standard output for bytes.</summary>
    /// <param name="isJson">True if all output will be JSON.</param>
    public virtual Stream OpenOutput(bool isJson) =>
        new StandardOutput { EscapesJson = isJson && WindowsConsole.MayMisreadOutput };

    /// <summary>Opens standard error for bytes.</summary>
    public virtual Stream OpenError() => WindowsConsole.OpenError();
}
