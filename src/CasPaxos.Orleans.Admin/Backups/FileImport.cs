using CasPaxos.Registers;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>What an import, a restore and an undo must know about the registers of Orleans.</summary>
internal static class FileImport
{
    public static ImportOptions NewOptions() => new(AdminCluster.Operator, ReservedKeys.OfProcesses)
    {
        Keep = new RestoredMembership().Keep,
        Silos = new SiloWrites(),
    };

    /// <summary>Checks that the cluster may get the file, and writes nothing.</summary>
    /// <exception cref="AdminException">It may not.</exception>
    public static async Task<Importer> CheckAsync(
        RegisterClient registers, Stream file, ExportSurvey survey, ImportOptions options, CancellationToken stop)
    {
        var (guarded, warning) = await PrepareAsync(registers, file, options, stop);
        var importer = await CheckSettledAsync(registers, file, survey, guarded, stop);
        importer.Summary.Warning = warning;
        return importer;
    }

    /// <summary>Returns options that protect erasures and transactions, and a warning or null.</summary>
    /// <exception cref="AdminException">They cannot be protected.</exception>
    public static async Task<(ImportOptions Options, string? Warning)> PrepareAsync(
        RegisterClient registers, Stream file, ImportOptions options, CancellationToken stop)
    {
        var (reduced, erased) = await ErasedGrains.PrepareAsync(registers, file, options, stop);
        reduced = RestoredGrains.Prepare(registers, file, reduced);
        var (guarded, unfinished) = await ImportTransactions.PrepareAsync(registers, file, reduced, stop);
        return (guarded, $"{erased} {unfinished}".Trim() is [_, ..] warning ? warning : null);
    }

    /// <summary>Checks the cluster for a caller that has looked after the transactions itself.</summary>
    public static async Task<Importer> CheckSettledAsync(
        RegisterClient registers, Stream file, ExportSurvey survey, ImportOptions options, CancellationToken stop)
    {
        try
        {
            return await Importer.CheckAsync(registers, file, survey, options, stop);
        }
        catch (InvalidOperationException wrong)
        {
            throw AdminException.Refuse(wrong.Message);
        }
    }

    /// <summary>Runs an importer, and returns each register that has not got the value of the file.</summary>
    public static async IAsyncEnumerable<ImportProblem> RunAsync(
        RegisterClient registers,
        Importer importer,
        ImportOptions options,
        Pace pace,
        [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken stop)
    {
        if (options is { IsRestore: true, DryRun: false })
        {
            await HealingRecord.StartAsync(registers, stop); // Its silos will not find it empty.
        }

        await foreach (var problem in importer.RunAsync(pace, stop).SelectMany(static page => page))
        {
            yield return problem;
        }
    }

    /// <summary>Returns what an operator must know about an import that has ended.</summary>
    public static IEnumerable<string> ListWarnings(ImportSummary summary)
    {
        if (summary.Warning is { } warning)
        {
            yield return warning;
        }

        if (summary.Silos is { } silos && !silos.IsComplete())
        {
            yield return $"Warning: {silos.NameSilent()} confirmed the restore. Restart the silos that still run, " +
                "because their grains may have missed their states. With --init, silos wait for the restore.";
        }
    }
}
