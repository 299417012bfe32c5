using CasPaxos.Logs.Formats;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Logs.Tests.Backups;

/// <summary>A backup of the logs with a prefix, which can be imported into their own cluster.</summary>
internal sealed class Undo(RegisterClient cluster, byte[] file)
{
    public static Task<Undo> PrepareAsync(RegisterClient cluster, string logs) =>
        OfKeysAsync(cluster, LogKeys.Prefix + logs);

    public static async Task<Undo> OfKeysAsync(RegisterClient cluster, string prefix)
    {
        using var tally = new ExportTally();
        var (file, pace) = (new MemoryStream(), new Pace(cluster.Time));
        var writer = new ExportWriter(file, tally);
        await writer.BeginAsync(await Exporter.DescribeAsync(cluster, ExportKind.Export, prefix, default), default);
        await writer.FinishAsync(Exporter.ReadAsync(cluster, prefix, after: null, pace), pace, default);
        return new Undo(cluster, file.ToArray());
    }

    /// <summary>Returns the counts of the import, such as "2 Overwritten".</summary>
    /// <param name="overwrite">True to replace registers.</param>
    /// <param name="pause">Gets each imported key. The import waits for it.</param>
    public async Task<string> ImportAsync(bool overwrite = true, Func<string, Task>? pause = null)
    {
        var (stream, options) = (new MemoryStream(file), new ImportOptions("a test", []) { Overwrite = overwrite });
        var survey = new ExportSurvey(stream, wants: null, new LogSurvey(), default);
        var importer = await Importer.CheckAsync(cluster, stream, survey, options, default);
        await foreach (var _ in importer.RunAsync(new Pace(cluster.Time, rate: pause is null ? null : 10), default))
        {
            await (pause?.Invoke(importer.Summary.After ?? "") ?? Task.CompletedTask);
        }

        return string.Join(
            ", ", importer.Summary.Counts.Where(one => one.Value > 0).Select(one => $"{one.Value} {one.Key}"));
    }
}
