using System.Text;
using CasPaxos.Changes;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Registers.Tests;

/// <summary>Clusters in memory, and the files that travel between them.</summary>
internal static class Imports
{
    public static RegisterClient NewCluster(ChangeCatalog? catalog = null, Guid? id = null)
    {
        var configuration =
            Configuration.Majority(id ?? Guid.NewGuid(), 1, [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()]);
        return new RegisterClient(
            configuration,
            [.. configuration.Incarnations.Select(one => new MemoryAcceptor(one, configuration))],
            catalog);
    }

    public static async Task PutAsync(RegisterClient cluster, params string[] registers)
    {
        foreach (var parts in registers.Select(register => register.Split('=')))
        {
            var value = Encoding.UTF8.GetBytes(parts[1]);
            Assert.IsType<Outcome.Applied>(await cluster.PutAsync(new RegisterKey(parts[0]), value));
        }
    }

    public static async Task<string> ListAsync(RegisterClient cluster) => string.Join(
        ' ',
        (await cluster.ListAsync(new ListQuery("") { WithValues = true })).Registers
            .Select(one => $"{one.Key}={Encoding.UTF8.GetString(one.Value.Span)}"));

    public static async Task<byte[]> ExportAsync(
        RegisterClient cluster, string prefix = "", Func<ExportHeader, ExportHeader>? edit = null)
    {
        using var tally = new ExportTally();
        var (file, pace) = (new MemoryStream(), new Pace(cluster.Time));
        var writer = new ExportWriter(file, tally);
        var header = await Exporter.DescribeAsync(cluster, ExportKind.Export, prefix, default);
        await writer.BeginAsync(edit?.Invoke(header) ?? header, default);
        await writer.FinishAsync(Exporter.ReadAsync(cluster, prefix, after: null, pace), pace, default);
        return file.ToArray();
    }

    public static async Task<Importer> CheckAsync(RegisterClient cluster, byte[] file, ImportOptions options)
    {
        var stream = new MemoryStream(file);
        return await Importer.CheckAsync(cluster, stream, new(stream, options.Wants, null, default), options, default);
    }

    public static async Task<string> ImportAsync(RegisterClient cluster, byte[] file, ImportOptions options)
    {
        var importer = await CheckAsync(cluster, file, options);
        await importer.RunAsync(new Pace(cluster.Time), default).CountAsync();
        return string.Join(
            ", ", importer.Summary.Counts.Where(one => one.Value > 0).Select(one => $"{one.Value} {one.Key}"));
    }

    public static async Task<string> RefusalAsync(RegisterClient cluster, byte[] file, ImportOptions options) =>
        (await Assert.ThrowsAsync<InvalidOperationException>(() => ImportAsync(cluster, file, options))).Message;
}
