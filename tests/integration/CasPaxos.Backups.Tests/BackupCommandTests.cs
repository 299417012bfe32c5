using System.Net;
using CasPaxos.Orleans.Testing;
using CasPaxos.Postgres;
using CasPaxos.Testing;

namespace CasPaxos.Backups.Tests;

/// <summary>The single files of the command line and of a silo process, on a database.</summary>
public sealed class BackupCommandTests : IDisposable
{
    private readonly TestScope _scope = new();
    private readonly Dictionary<string, string> _environment = new() { ["CASPAXOS_TIMEOUT"] = "60" };

    public void Dispose() => _scope.Dispose();

    [Fact]
    public async Task A_backup_that_is_no_snapshot_is_kept_but_ends_with_9_unless_it_has_promised_none()
    {
        var server = await StartAsync();
        _environment["CASPAXOS_DIRECT"] = await server.CreateLoginAsync("nightly", "shop", "IN ROLE caspaxos_acceptor");
        var torn = _scope.PathOf("torn");

        Assert.Contains("NOT A SNAPSHOT", await RunAsync(9, "backup", torn));
        await RunAsync(9, "check", "backup", torn);
        await RunAsync(0, "backup", _scope.PathOf("listing"), "--listing");
        await RunAsync(0, "check", "backup", _scope.PathOf("listing"));
        Assert.Contains("4242", await RunAsync(9, "sql", "select 42 * 101"));
        await RunAsync(9, "sql", "select 1", "--from", torn);
        await RunAsync(0, "sql", "select 1", "--from", _scope.PathOf("listing"));
        _environment["CASPAXOS_DIRECT"] = await server.CreateDatabaseAsync("next");
        Assert.Contains("--accept-loss", await RunAsync(2, "restore", torn, "--init"));
        await RunAsync(0, "restore", torn, "--init", "--accept-loss");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_download_that_is_no_snapshot_is_whole_but_fails_unless_it_has_promised_none()
    {
        var server = await StartAsync();
        _environment["CASPAXOS_DIRECT"] = await server.CreateLoginAsync("silo", "shop", "IN ROLE caspaxos_acceptor");
        var settings = NewSettings();
        await using var silo = SiloProcess.Start(settings, _scope.PathOf("silo.log"));
        await silo.WaitUntilReadyAsync();
        var curl = $"curl --fail --noproxy '*' -H 'Authorization: Bearer {settings["CasPaxos:Access:0:Token"]}' " +
            $"-o '{_scope.PathOf("file")}' {silo.HttpUrl}cluster/backup";

        foreach (var protocol in new[] { "--http1.1", "--http1.0" })
        {
            await RunShellAsync(18, $"{curl} {protocol}");
            Assert.Contains("Its checksum is right", await RunAsync(9, "check", "backup", _scope.PathOf("file")));
            await RunShellAsync(0, $"{curl}'?listing=true' {protocol}");
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task With_a_key_every_file_is_encrypted_and_only_an_export_to_a_program_is_not()
    {
        await StartAsync();
        var folder = _scope.NewFolder();
        var settings = NewSettings();
        settings["CasPaxos:BackupDirectory"] = folder;
        settings["CasPaxos:ContinuousBackupKeyFile"] = _environment["CASPAXOS_BACKUP_KEY_FILE"] = _scope.PathOf("key");
        await File.WriteAllTextAsync(_scope.PathOf("key"), $"{Guid.NewGuid():N}");
        await using var silo = SiloProcess.Start(settings, _scope.PathOf("silo.log"));
        await silo.WaitUntilReadyAsync();
        using var http = new HttpClient { BaseAddress = silo.HttpUrl };
        http.DefaultRequestHeaders.Authorization = new("Bearer", settings["CasPaxos:Access:0:Token"]);

        await RunAsync(0, "backup", Path.Combine(folder, "single.jsonl.gz"));
        await RunAsync(0, "export", Path.Combine(folder, "export.jsonl"));
        await RunShellAsync(0, $"\"$@\" >'{folder}/piped'", "backup", "-");
        await File.WriteAllBytesAsync(Path.Combine(folder, "http"), await http.GetByteArrayAsync("cluster/backup"));
        await Eventually.HoldsAsync(() => Task.FromResult(Directory.GetFiles(folder, "caspaxos-*.gz").Length == 1));

        Assert.Equal(5, Directory.GetFiles(folder).Length);
        foreach (var file in Directory.GetFiles(folder))
        {
            Assert.StartsWith("CPcrypt", await File.ReadAllTextAsync(file), StringComparison.Ordinal);
            using var body = new ByteArrayContent(await File.ReadAllBytesAsync(file));
            using var answer = await http.PostAsync("cluster/import?dryRun=true", body);
            Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
        }

        Assert.Contains("\"kind\":\"export\"", await RunAsync(0, "export", "-"));
        Assert.Contains("is empty", await RunAsync(1, "backup", _scope.PathOf("plain"), "--backup-key-file", ""));
    }

    private Dictionary<string, string> NewSettings()
    {
        var settings = SiloProcessCluster.CommonSettings(0, _scope);
        settings["Silo:Clustering"] = "CasPaxos";
        settings["CasPaxos:Slots:0:ConnectionString"] = _environment["CASPAXOS_DIRECT"];
        settings["CasPaxos:Access:0:Name"] = "ops";
        settings["CasPaxos:Access:0:Token"] = $"{Guid.NewGuid():N}";
        settings["CasPaxos:Access:0:Rights"] = "Read, Write, Admin";
        return settings;
    }

    private async Task<PostgresServer> StartAsync()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var server = _scope.AddServer(await PostgresServer.StartAsync());
        _environment["CASPAXOS_DIRECT"] = await server.CreateDatabaseAsync("shop");
        await PostgresCluster.InitializeAsync([_environment["CASPAXOS_DIRECT"]]);
        return server;
    }

    private Task<string> RunAsync(int exitCode, params string[] arguments) =>
        RunShellAsync(exitCode, "exec \"$@\"", arguments);

    private async Task<string> RunShellAsync(int exitCode, string script, params string[] arguments)
    {
        var program = Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll");
        await using var command = new LoggedProcess(
            _scope.PathOf($"{Guid.NewGuid()}.log"),
            ["sh", "-c", script, "sh", "dotnet", "exec", program, .. arguments],
            _environment);
        command.Start();
        Assert.True(await command.WaitForExitAsync() == exitCode, command.ReadLog());
        return command.ReadLog();
    }
}
