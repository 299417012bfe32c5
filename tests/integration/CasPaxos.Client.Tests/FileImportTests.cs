using CasPaxos.Logs;
using CasPaxos.Logs.Formats;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client.Tests;

/// <summary>An import of a file does not succeed without having done what was asked.</summary>
public sealed class FileImportTests
{
    private readonly RegisterClient _registers = KeyKindTests.NewCluster();

    [Fact]
    public async Task A_prefix_that_names_nothing_in_the_file_is_refused()
    {
        await _registers.PutAsync(new("named/a"), "a"u8.ToArray());
        using var file = await ExportAsync();
        var options = FileImport.NewOptions() with { Prefix = "named/" };

        var refusal = await Assert.ThrowsAsync<AdminException>(
            () => ImportAsync(file, options with { Prefix = "basket/" }));

        Assert.Contains("nothing to import under 'basket/'", refusal.Message);
        Assert.Equal(1, (await ImportAsync(file, options)).Counts[ImportResult.Unchanged]);
        Assert.Equal(0, (await ImportAsync(file, options with { After = new("named/a") })).Problems);
    }

    [Theory]
    [InlineData(true, GrainKeys.JobShards, false, 1)]
    [InlineData(true, GrainKeys.JobShards, true, 0)]
    [InlineData(false, GrainKeys.JobShards, false, 0)]
    [InlineData(true, "shelf/", false, 0)]
    public async Task Jobs_that_a_silo_has_loaded_are_a_conflict(bool isOwned, string kind, bool accepts, int conflicts)
    {
        await using var logs = new LogClient(_registers);
        var log = logs.GetLog($"{GrainLogNames.JournalsPrefixOf("shop", "Default")}{kind}1");
        await log.AppendAsync(new LogBatch("scheduled"u8.ToArray()));
        using var file = await ExportAsync();
        await log.AppendAsync(new LogBatch("cancelled"u8.ToArray()));
        await log.SetMetadataAsync(
            new Dictionary<string, string> { [isOwned ? OrleansInternals.Jobs.OwnerProperty : "other"] = "silo-1" });
        var options = FileImport.NewOptions() with { Overwrite = true, AcceptLoss = accepts };

        var preview = await ImportAsync(file, options with { DryRun = true });
        var summary = await ImportAsync(file, options);

        Assert.Equal((conflicts, conflicts), (preview.Problems, summary.Problems));
        Assert.Equal(conflicts > 0, $"{summary.Warning}".Contains("silo-1", StringComparison.Ordinal));
        Assert.Equal(1 + conflicts, (await log.GetStateAsync())!.Next);
    }

    private async Task<MemoryStream> ExportAsync()
    {
        using var tally = new ExportTally();
        var file = new MemoryStream();
        var pace = new Pace(_registers.Time);
        var writer = new ExportWriter(file, tally);
        await writer.BeginAsync(await Exporter.DescribeAsync(_registers, ExportKind.Export, "", default), default);
        await writer.FinishAsync(Exporter.ReadAsync(_registers, "", after: null, pace), pace, default);
        return file;
    }

    private async Task<ImportSummary> ImportAsync(Stream file, ImportOptions options)
    {
        var survey = new ExportSurvey(file, options.Wants, new LogSurvey(), default);
        var importer = await FileImport.CheckAsync(_registers, file, survey, options, default);
        await importer.RunAsync(new Pace(_registers.Time), default).ToListAsync();
        return importer.Summary;
    }
}
