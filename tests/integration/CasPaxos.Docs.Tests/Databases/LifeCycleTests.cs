using System.Runtime.Versioning;
using System.Text;
using System.Text.RegularExpressions;
using CasPaxos.Increments;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Testing;
using static CasPaxos.Docs.Tests.Databases.DatabaseOperator;

namespace CasPaxos.Docs.Tests.Databases;

/// <summary>
/// A team moves in from Orleans' ADO.NET storage, loses servers under load, undoes a bad write, and restores the
/// cluster. Each command is taken from the manual.
/// </summary>
[Collection(CommandTests.OneAtATime)]
[Trait("Category", "Slow")]
[UnsupportedOSPlatform("windows")]
public abstract partial class LifeCycleTests(DatabaseProduct product, ITestOutputHelper output)
{
    private const string Order = "order/7d9f2c1e-5b0a-4c3d-8e6f-1a2b3c4d5e6f";
    private const string Ledger = "ledger/1";
    private const string BackupPage = "docs/continuous-backup.md";
    private const int Imported = 20;

    private TestScope _scope = null!;
    private DatabaseOperator _admin = null!;
    private BasketLoad _load = null!;

    private string Place => _scope.PathOf("backups");

    private string Secrets => _scope.PathOf("shop-admin");

    [Fact]
    public async Task No_acknowledged_write_is_lost_from_the_import_to_the_restore()
    {
        await using var shell = new PageShell();
        (_scope, _admin, _load) = (shell.Scope, new(shell, product), shell.Scope.AddClient(new BasketLoad()));
        await Task.WhenAll(_admin.StartAsync(servers: 4), Task.Run(() => ShopSilo.Compile(_scope)));
        await MoveInAsync();
        var silos = await DeployAsync();
        _load.Start(silos, first: Imported);
        Assert.Equal("imported", await silos[1].GetAsync(Order));

        await LoseServersAsync();
        await silos[0].PutAsync(Ledger, "right");
        await AwaitIncrementAsync();
        var before = DateTimeOffset.UtcNow;
        await silos[1].PutAsync(Ledger, "wrong");
        await AwaitIncrementAsync();
        await UndoAsync(before);
        Assert.Equal("right", await silos[2].GetAsync(Ledger));

        await AwaitIncrementAsync();
        await _load.StopAsync();
        foreach (var view in await Task.WhenAll(silos.Select(static silo => silo.ReadViewAsync())))
        {
            Assert.Equal("right", view[Ledger]);
            _load.AssertKept(view, DateTimeOffset.MaxValue);
        }

        await silos[0].PutAsync(Ledger, "later");
        await _admin.RunBlockAsync("docs/recovery.md", "check backup");
        await Task.WhenAll(silos.Select(static silo => silo.StopAsync()));
        await CheckRestorePointsAsync();
        await RestoreAsync(before);
    }

    private async Task MoveInAsync()
    {
        var (server, isPostgres) = (_admin.Servers[3], product == DatabaseProduct.Postgres);
        var script = Checkout.PathOf("sql", "orleans-storage", isPostgres ? "postgresql.sql" : "mariadb.sql");
        await server.QueryAsync("CREATE DATABASE old");
        await server.QueryAsync(await File.ReadAllTextAsync(script), "old");
        var source = server.ConnectionString("old");
        var old = await ShopSilo.StartAsync(
            _scope,
            ("Invariant", isPostgres ? "Npgsql" : MariaDbServer.Invariant),
            ("Old", isPostgres ? source : source.Split(';', 2)[1]));
        await old.PutAsync(Order, "imported");
        await Task.WhenAll(Enumerable.Range(0, Imported).Select(number => _load.WriteAsync(old, writer: 0, number)));

        Use("shop", [0, 1, 2]);
        _admin.Fillings["Host=old;…"] = source;
        var import = BlockOf("docs/moving.md", "import-adonet");
        await _admin.RunAsync($"source ~/shop-admin/operator.env; caspaxos init\n{import}");
        await Task.WhenAll(Enumerable.Range(0, 3).Select(one => _admin.GrantRolesAsync(one)));
        await old.StopAsync();
        await _admin.RunAsync(import.Replace(" --dry-run", "", StringComparison.Ordinal));
    }

    private async Task<ShopSilo[]> DeployAsync()
    {
        await _admin.RunBlockAsync(BackupPage, "openssl rand");
        await File.WriteAllTextAsync(
            _scope.PathOf("appsettings.json"), _admin.Fill(ExampleOf(BackupPage, "json", "ContinuousBackup")));
        await _admin.RunNamedAsync(BackupPage, "caspaxos cluster change-log on");
        var silos = await Task.WhenAll(Enumerable.Range(0, 3).Select(slot => StartSiloAsync(slot, "shop", [0, 1, 2])));
        await AwaitIncrementAsync();
        await _admin.RunBlockAsync(BackupPage, "caspaxos backups");
        return silos;
    }

    private async Task LoseServersAsync()
    {
        const string MayStop = "until caspaxos status --may-stop";
        await _admin.Servers[0].Server.RestartAsync();
        await _admin.RunBlockAsync("docs/recovery.md", MayStop);
        await AwaitIncrementAsync();

        await _admin.Servers[1].Server.KillAsync();
        await AwaitIncrementAsync();
        await _admin.GrantRolesAsync(3, isInitialized: false);
        _admin.Fillings["Host=db3;…"] = _admin.LoginOf("operator", 3);
        _admin.Fillings["--replica db1"] = $"--replica 127.0.0.1:{_admin.Servers[1].Port}";
        await _admin.RunBlockAsync("docs/runbooks/replace-replica.md", "Host=db3");
        Use("shop", [0, 3, 2]);
        await _admin.RunAsync("source ~/shop-admin/operator.env");
        await _admin.RunNamedAsync(AdminPage, "caspaxos verify --repair");
        await _admin.RunBlockAsync("docs/recovery.md", MayStop);
        Assert.Matches("(?m)^(Replica . at .*: on\n){3}", await _admin.RunAsync("caspaxos cluster change-log"));
    }

    private async Task UndoAsync(DateTimeOffset time)
    {
        const string Page = "docs/undo.md";
        _admin.Fillings["'20m ago'"] = _admin.Fillings["'yesterday 23:00'"] = BackupCatalog.Format(time);
        var preview = await _admin.RunBlockAsync(Page, "20m ago");
        _admin.Fillings["2026-12-21T14:05:00.120Z"] = PrintedTime().Match(preview).Groups[1].Value;
        output.WriteLine(preview + await _admin.RunBlockAsync(Page, "--apply --save"));
    }

    private async Task CheckRestorePointsAsync()
    {
        using var store = new ChainStore(new FolderStorage(Place)) { Keys = BackupKeys.Read($"{Secrets}/backup-key") };
        var folder = new ChainFolder(await store.ListAsync("", default));
        foreach (var point in folder.Restorable)
        {
            using var reader =
                await ChainReader.OpenAsync(store, folder.ChainOf(point.Id), new Pace(TimeProvider.System), default);
            var texts = reader.Lines.Where(static line => line.Key?.StartsWith("grains/shop/basket/") == true)
                .ToDictionary(
                    static line => string.Join('/', line.Key!.Split('/')[2..4]),
                    static line => StoredText().Match(Encoding.UTF8.GetString(line.Value!.Value.Span)).Groups[1].Value);
            _load.AssertKept(texts, point.Moment);
        }

        output.WriteLine(
            $"{_load.Count} writes, {folder.Restorable.Count} restore points, " +
            $"{folder.Restorable.Count(static file => file.Parent is null)} bases.");
    }

    private async Task RestoreAsync(DateTimeOffset time)
    {
        int[] servers = [0, 3, 2];
        var moment = (await ListRestorePointsAsync()).Last(file => file.Moment <= time).Moment;
        await Task.WhenAll(servers.Select(one => _admin.CreateDatabaseAsync(_admin.Servers[one], "restored")));
        Use("restored", servers);

        await _admin.RunBlockAsync("docs/recovery.md", "--init");
        await _admin.RunNamedAsync("docs/recovery.md", "caspaxos cluster change-log on");
        var silo = await StartSiloAsync(0, "restored", servers);

        Assert.Contains($"grains/shop/{Ledger}/book", await _admin.RunBlockAsync("docs/recovery.md", "caspaxos list"));
        Assert.Equal(("right", "imported"), (await silo.GetAsync(Ledger), await silo.GetAsync(Order)));
        _load.AssertKept(await silo.ReadViewAsync(), moment);
        await AwaitIncrementAsync();
    }

    /// <summary>Gives the operator these databases.</summary>
    private void Use(string database, int[] servers)
    {
        var direct = string.Join('|', servers.Select(one => _admin.LoginOf("operator", one, database)));
        _admin.Fillings["Host=db0;…|Host=db1;…|Host=db2;…"] = direct;
        _admin.Fillings["~/shop-admin"] = _admin.Fillings["/etc/caspaxos"] = Secrets;
        _admin.Fillings["s3://my-backups/shop"] = Directory.CreateDirectory(Place).FullName;
        File.WriteAllText(
            Path.Combine(Directory.CreateDirectory(Secrets).FullName, "operator.env"),
            $"export CASPAXOS_DIRECT='{direct}' CASPAXOS_BACKUP_KEY_FILE={Secrets}/backup-key\n");
    }

    private Task<ShopSilo> StartSiloAsync(int slot, string database, int[] servers) => ShopSilo.StartAsync(
        _scope,
        [
            ("CasPaxos:Slot", $"{slot}"), ("CasPaxos:ContinuousBackupInterval", "00:00:01"),
            .. servers.Select(
                (one, index) => ($"CasPaxos:Cluster:Databases:{index}", _admin.LoginOf("silo", one, database))),
        ]);

    /// <summary>Those of all clusters that have written into the place.</summary>
    private async Task<List<ChainFile>> ListRestorePointsAsync()
    {
        using var store = new ChainStore(new FolderStorage(Place));
        return [.. (await store.ListAsync("", default)).OrderBy(static file => file.Moment)];
    }

    private Task<List<ChainFile>> AwaitIncrementAsync()
    {
        var now = DateTimeOffset.UtcNow;
        return Eventually.ReachedAsync(
            ListRestorePointsAsync, files => files.Exists(file => file.Parent is not null && file.Moment > now));
    }

    [GeneratedRegex(@"(\d{4}-\d\d-\d\dT[\d:.]+Z)")]
    private static partial Regex PrintedTime();

    [GeneratedRegex("\"Text\":\"(\\d+)\"")]
    private static partial Regex StoredText();
}

[UnsupportedOSPlatform("windows")]
public sealed class LifeCycleOnMariaDb(ITestOutputHelper output) : LifeCycleTests(DatabaseProduct.MariaDb, output);

[UnsupportedOSPlatform("windows")]
public sealed class LifeCycleOnPostgres(ITestOutputHelper output) : LifeCycleTests(DatabaseProduct.Postgres, output);
