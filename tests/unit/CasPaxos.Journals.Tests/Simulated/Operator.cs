using CasPaxos.Logs;
using CasPaxos.Logs.Formats;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Roots;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.Journals.Tests.Simulated;

/// <summary>Makes backups, and imports them with the shipped code while all else runs.</summary>
internal sealed class Operator(Process process, RegisterStore store, SimulationRandom random)
{
    private readonly List<KeyValuePair<RegisterKey, Snapshot>[]> _backups = [];

    public int Overwritten { get; private set; }

    /// <summary>Any backup may be next, so an undo is sometimes taken back by a later file.</summary>
    public async Task StepAsync()
    {
        if (_backups.Count == 0 || random.Chance(0.5))
        {
            _backups.Add([.. store.Registers]);
            return;
        }

        var file = _backups[random.Chance(0.7) ? ^1 : random.Next(_backups.Count)];
        var options = new ImportOptions("the simulation", LeftOut: []) { Overwrite = true };
        var (roots, registers) = (
            new RootImport(process, "an import"),
            new RegisterImport(process, options, isOwn: true, new LogSurvey(), random.NextGuid));
        await RetryAsync(() => roots.BeginAsync(isSalvage: false, default));
        await Task.WhenAll(file.Where(static row => PartKeys.Contains(row.Key.Text)).Select(row =>
            RetryAsync(() => roots.WriteAsync(new() { Key = row.Key.Text, Part = row.Value.Payload }, default))));
        foreach (var (key, root) in file.Where(static row => IsLog(row.Key)))
        {
            await RetryAsync(async () =>
            {
                var (result, _, _) = await registers.WriteAsync(new(key, root.Payload), default);
                Overwritten += result == ImportResult.Overwritten ? 1 : 0;
            });
        }

        await RetryAsync(() => roots.EndAsync(default));
    }

    private static bool IsLog(RegisterKey key) => key.Text.StartsWith(LogKeys.Prefix, StringComparison.Ordinal);

    private static async Task RetryAsync(Func<Task> step)
    {
        while (true)
        {
            try
            {
                await step();
                return;
            }
            catch (TimeoutException)
            {
                // The command line repeats the step too.
            }
        }
    }
}
