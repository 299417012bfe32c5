using Xunit.Runner.InProc.SystemConsole;

namespace CasPaxos.Testing.Suites.Programs;

/// <summary>
/// Starts a suite whose tests also run it as a program, such as a silo to kill. The property <c>SuiteProgram</c> of its
/// project names the class of that program.
/// </summary>
internal static class EntryPoint
{
    /// <summary>The options of xunit begin with one dash, and <c>@@</c> names a file with them.</summary>
    public static Task<int> Main(string[] arguments) => arguments is [] or ["@@" or ['-', not '-', ..], ..]
        ? ConsoleRunner.Run(arguments)
        : SuiteProgram.RunAsync(arguments);
}
