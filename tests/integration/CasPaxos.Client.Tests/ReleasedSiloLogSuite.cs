using CasPaxos.Increments;
using CasPaxos.Orleans.Chaos;
using CasPaxos.Registers.Backups;
using CasPaxos.Testing;

namespace CasPaxos.Client.Tests;

/// <summary>A silo of release 0.7 on databases with a change log: beside today's, and after a rollback.</summary>
[Trait("Category", "Slow")]
#pragma warning disable CA1001 // xUnit calls DisposeAsync.
public abstract class ReleasedSiloLogSuite(DatabaseProduct product) : IAsyncLifetime
#pragma warning restore CA1001
{
    private readonly TestScope _scope = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private ReplicaServers _cluster = null!;

    private string Place => Directory.CreateDirectory(_scope.PathOf("place")).FullName;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync()
    {
        _http.Dispose();
        return _scope.DisposeAsync().AsTask();
    }

    [SkippableFact]
    public async Task Its_writes_reach_increments_and_a_rollback_to_it_loses_none()
    {
        _cluster = _scope.AddServer(await ReplicaServers.StartAsync(product, count: 3));
        var release = await Baseline.BuildCommandsAsync(ChangeLogCommandSuite.Release07);
        await _cluster.SucceedAsync("cluster", "change-log", "on");

        // The first silo makes the backups.
        var today = await StartSiloAsync(Checkout.PathOf("silo"), slot: 0);
        await AwaitFileAsync(isIncrement: true);
        var old = await StartSiloAsync(Path.Combine(release, "silo"), slot: 1);
        await PutAsync(old, "beside");
        await PutAsync(old, "deleted");
        Assert.Equal(["beside", "deleted"], await RestoreAsync(await AwaitFileAsync(isIncrement: true)));

        Assert.Equal(0, await today.Process.StopAsync());
        await PutAsync(old, "rolled-back");
        using var deleted = await _http.DeleteAsync(new Uri(old.Url, "registers/k-deleted"));
        Assert.Equal(["beside", "rolled-back"], await RestoreAsync(await AwaitFileAsync(isIncrement: false)));
        await PutAsync(old, "unseen");
        Assert.Equal(0, await old.Process.StopAsync());

        var table = product == DatabaseProduct.Postgres
            ? "caspaxos_log.change WHERE key"
            : "caspaxos_change WHERE register_key";
        var logged = await Task.WhenAll(
            _cluster.Direct.Select(one => _cluster[one].CountAsync($"{table} = 'k-unseen'", ReplicaServers.Database)));
        Assert.InRange(logged.Count(static entries => entries > 0), 2, 3);
        await PutAsync(await StartSiloAsync(Checkout.PathOf("silo"), slot: 0), "upgraded");
        Assert.Equal(
            ["beside", "rolled-back", "unseen", "upgraded"],
            await RestoreAsync(await AwaitFileAsync(isIncrement: true)));
    }

    private async Task<Silo> StartSiloAsync(string project, int slot)
    {
        var url = new Uri($"http://127.0.0.1:{_scope.NextPort()}");
        string[] line =
        [
            "dotnet", "exec", Path.Combine(ReleaseBuild.OutputOf(project), "caspaxos-silo.dll"), "run",
            $"--Silo:SiloPort={_scope.NextPort()}", $"--Silo:GatewayPort={_scope.NextPort()}",
            $"--Silo:HttpUrl={url.OriginalString}", "--Silo:Clustering=CasPaxos", "--Silo:DrainTime=00:00:00",
            $"--CasPaxos:Slot={slot}", $"--CasPaxos:ContinuousBackup={Place}",
            "--CasPaxos:ContinuousBackupInterval=00:00:01", "--CasPaxos:BackupInterval=00:00:02",
            .. _cluster.Direct.Select(one => $"--CasPaxos:Slots:{one}:ConnectionString={_cluster.LoginOf(one)}"),
        ];
        var process = _scope.AddSilo(new LoggedProcess(_scope.PathOf($"silo-{url.Port}.log"), line));
        process.Start();
        await Eventually.HoldsAsync(async () =>
        {
            Assert.True(process.Id is not null, process.ReadLog());
            return await Record.ExceptionAsync(() => _http.GetStringAsync(new Uri(url, "health/ready"))) is null;
        });
        return new(process, url);
    }

    private async Task PutAsync(Silo silo, string name)
    {
        using var value = new StringContent("v");
        using var answer = await _http.PutAsync(new Uri(silo.Url, $"registers/k-{name}"), value);
        Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync());
    }

    /// <summary>Waits for a restore point after the call.</summary>
    private async Task<ChainFile> AwaitFileAsync(bool isIncrement)
    {
        using var store = new ChainStore(new FolderStorage(Place));
        var now = DateTimeOffset.UtcNow;
        return (await Eventually.ReachedAsync(
            async () => new ChainFolder(await store.ListAsync("", default)).Restorable
                .FirstOrDefault(file => file.Parent is not null == isIncrement && file.Moment > now),
            static file => file is not null))!;
    }

    private async Task<string[]> RestoreAsync(ChainFile point)
    {
        var result = await CliProcess.RunAsync([
            "sql", "select substr(key, 3) from registers where key like 'k-%' order by 1", "--plain",
            "--from", Place, "--at", BackupCatalog.Format(point.Moment),
        ]);
        Assert.True(result.ExitCode == 0, result.ToString());
        return result.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    private sealed record Silo(LoggedProcess Process, Uri Url);
}

public sealed class ReleasedSiloLogOnPostgres() : ReleasedSiloLogSuite(DatabaseProduct.Postgres);

public sealed class ReleasedSiloLogOnMariaDb() : ReleasedSiloLogSuite(DatabaseProduct.MariaDb);
