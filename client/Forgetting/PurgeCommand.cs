using System.CommandLine;
using CasPaxos.Changes;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>Makes the nodes overwrite what was deleted.</summary>
internal static class PurgeCommand
{
    public static Command Create() => CommandLineProgram.Of(
        "purge",
        "Makes every node overwrite what its files keep of deleted and replaced values, while the cluster is in use. " +
        "Waits for nodes that are down. Exit code 9 if a store may still have such bytes. Needs --direct.",
        RunAsync,
        Job.Rate);

    /// <returns>The places that may still have deleted bytes.</returns>
    public static async Task<List<string>> RunAsync(CommandContext context, RegisterClient registers)
    {
        var (pace, shown) = (Job.ReadPace(context, "compared"), new HashSet<string>());
        try
        {
            return await new ClusterPurge(registers, pace, Show).RunAsync(context.Token);
        }
        catch (Exception failure) when (failure is not OutputFailedException)
        {
            throw Job.Stopped(context, failure, option: null);
        }

        // Each slot repeats its state several times a second.
        void Show(string text)
        {
            lock (shown)
            {
                if (shown.Add(text))
                {
                    context.Printer.Progress(text, share: null);
                }
            }
        }
    }

    /// <param name="remains">The result of a purge; null if there was none.</param>
    public static string Conclude(List<string>? remains) => remains switch
    {
        null => "The files of the stores keep the deleted bytes until 'caspaxos purge'.",
        [] => "Every node has overwritten the deleted bytes. Backups still have them.",
        _ => "THE PURGE IS NOT COMPLETE.",
    };

    private static async Task<int> RunAsync(CommandContext context)
    {
        await using var service = await context.ConnectDirectAsync(new ChangeCatalog(RestoreCommand.ValueBytesMost));
        var remains = await RunAsync(context, service.Client);
        return context.Finish(
            remains.Count > 0 ? ExitCodes.Problems : ExitCodes.Applied,
            new { purged = remains.Count == 0, remains },
            [.. remains.Select(static text => $"REMAINS: {ShellText.Escape(text)}"), Conclude(remains)]);
    }
}
