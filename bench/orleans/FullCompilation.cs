using System.Diagnostics;

namespace CasPaxos.Bench;

/// <summary>On few cores, tiered compilation takes minutes to settle, and would be measured.</summary>
internal static class FullCompilation
{
    private const string Tiered = "DOTNET_TieredCompilation";

    /// <summary>True if the way of compiling has been chosen already.</summary>
    public static bool IsOn => Environment.GetEnvironmentVariable(Tiered) is not null;

    /// <summary>Runs this command again, in processes that optimise all code at once.</summary>
    public static async Task<int> RunAgainAsync()
    {
        var start = new ProcessStartInfo("dotnet", ["exec", .. Environment.GetCommandLineArgs()]);
        start.Environment[Tiered] = start.Environment["DOTNET_ReadyToRun"] = "0";
        using var process = Process.Start(start)!;
        await process.WaitForExitAsync();
        return process.ExitCode;
    }
}
