using System.Text.Json.Nodes;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using static System.FormattableString;

namespace CasPaxos.Backups.Tests;

/// <summary>Silo processes and the command line, as the manual uses them.</summary>
public sealed class RestoreTests : IDisposable
{
    private readonly TemporaryFolder _folder = new("caspaxos-restore-");
    private readonly HttpClient _http = new();
    private readonly Dictionary<string, string> _environment = new(ObjectServer.S3Credentials)
    {
        ["CASPAXOS_SECRET"] = TestNodes.ClusterSecret,
        ["CASPAXOS_TIMEOUT"] = "60",
        ["CASPAXOS_ALLOW_SHARED_SERVER"] = "true",
        ["TZ"] = "Etc/GMT-2",
    };

    private string Keys => _folder.PathOf("keys");

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_encrypted_backup_restores_a_chosen_moment_and_refuses_a_wrong_key_time_or_byte()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var place = _folder.PathOf("place");
        await using var cluster = await StartAsync(place);
        await using var target = await PostgresServer.StartAsync();
        await cluster.RunCommandAsync("put basket right");
        var at = await WaitForMomentAsync(cluster);
        await cluster.RunCommandAsync("put basket wrong");
        await WaitForMomentAsync(cluster);
        _environment["CASPAXOS_DIRECT"] = await target.CreateDatabaseAsync("staging");
        string[] restore = ["restore", "--init", "--backup-key-file", Keys, "--at"];

        Assert.Contains("It is encrypted", await RunAsync(1, "check", "backup", place));
        Assert.Contains("reaches from", await RunAsync(1, [.. restore, "2 days ago", place]));
        var damaged = await CopyWithDamagedBasesAsync(place);
        var refusal = await RunAsync(1, [.. restore, $"{at:O}", damaged]);
        Assert.Contains(
            Directory.GetFiles(damaged, "*-base.*", SearchOption.AllDirectories),
            file => refusal.Contains($"{Path.GetFileName(file)} cannot be used"));
        var misspelt = $"'{place}x' is neither a file nor a folder";
        Assert.Contains(misspelt, await RunAsync(1, [.. restore, $"{at:O}", place + "x"]));
        Assert.Contains(misspelt, await RunAsync(1, "check", "backup", place + "x"));
        var printed = await RunAsync(
            0, [.. restore, Invariant($"{at.ToOffset(TimeSpan.FromHours(2)):yyyy-MM-dd HH:mm:ss.fff}"), place]);

        Assert.Contains(
            Invariant($"{at:yyyy-MM-dd HH:mm:ss.fff} UTC, which is {at.AddHours(2):yyyy-MM-dd HH:mm:ss.fff} +02:00"),
            printed);
        Assert.Equal("right", (await RunAsync(0, "get", "basket")).Trim());
        Assert.Contains(
            "Silos that have deactivated the grains: 3",
            await UndoGrainAsync(cluster, place, at));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_restored_cluster_succeeds_the_lost_one_but_one_that_was_initialised_by_mistake_does_not()
    {
        Skip.For(PostgresBinaries.SkipReason);
        var place = _folder.PathOf("place");
        await using var target = await PostgresServer.StartAsync();
        await BackUpAsync("lost", ["init"], ["put", "basket", "apples"]);
        var lost = Path.GetFileName(Directory.GetDirectories(place).Single());
        await BackUpAsync("restored", ["restore", place, "--init"], ["put", "basket", "pears"]);
        Assert.Contains("pears", await RunAsync(0, "undo", place, "--at", "latest", "--key", "basket", "--show"));

        await BackUpAsync("mistaken", ["init"]);
        _environment["CASPAXOS_DIRECT"] = await target.CreateDatabaseAsync("last");

        Assert.Contains($"restored from {lost}", await RunAsync(1, "restore", place, "--init"));
        await RunAsync(0, "restore", Path.Combine(place, lost), "--init");
        Assert.Equal("apples", (await RunAsync(0, "get", "basket")).Trim());

        async Task BackUpAsync(string name, params string[][] commands)
        {
            var settings = SiloProcessCluster.CommonSettings(0);
            settings["Silo:Clustering"] = "CasPaxos";
            settings["CasPaxos:ContinuousBackup"] = place;
            settings["CasPaxos:ContinuousBackupInterval"] = "00:00:01";
            settings["CasPaxos:Slots:0:ConnectionString"] =
                _environment["CASPAXOS_DIRECT"] = await target.CreateDatabaseAsync(name);
            foreach (var command in commands)
            {
                await RunAsync(0, command);
            }

            await using var silo = SiloProcess.Start(settings, _folder.PathOf($"{name}.log"));
            await silo.WaitUntilReadyAsync();
            await Eventually.HoldsAsync(() => Task.FromResult(silo.ReadLog().Contains("has a new base")));
        }
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Health_warns_while_the_storage_is_away_and_the_chain_outlasts_that_and_its_writer(bool isS3)
    {
        var reason = isS3 ? ObjectServer.S3SkipReason : ObjectServer.AzureSkipReason;
        Skip.For(reason);
        await using var server = await (isS3 ? ObjectServer.StartS3Async() : ObjectServer.StartAzureAsync());
        await using var proxy = new TcpProxy(server.Port);
        var connection = _environment["AZURE_STORAGE_CONNECTION_STRING"] = ObjectServer.AzureConnectionOf(proxy.Port);
        await (isS3 ? Task.CompletedTask : new global::Azure.Storage.Blobs.BlobContainerClient(
            connection, "backups", new(global::Azure.Storage.Blobs.BlobClientOptions.ServiceVersion.V2024_11_04))
                .CreateAsync());
        var place = isS3 ? ObjectServer.S3PlaceOf(proxy.Port) : "azure://backups/shop";
        await using var cluster = await StartAsync(place);
        await WaitForMomentAsync(cluster);

        proxy.Mode = ProxyMode.Refuse;
        proxy.CutAll();
        await cluster.RunCommandAsync("put basket during");
        await Eventually.HoldsAsync(async () => await ReadHealthAsync(cluster.Silos[0]) is var health
            && (string?)health["status"] == "Degraded" && (bool)health["continuousBackup"]!["lastAttemptFailed"]!);
        proxy.Mode = ProxyMode.Pass;
        await WaitForMomentAsync(cluster);
        foreach (var silo in cluster.Silos.Take(3))
        {
            await silo.KillAsync();
            await silo.RestartAsync();
        }

        var at = await WaitForMomentAsync(cluster);
        Assert.Contains("during", await RunAsync(
            0, "undo", place, "--at", $"{at:O}", "--key", "basket", "--show", "--backup-key-file", Keys));
        Assert.Contains(
            "Its checksum is right", await RunAsync(0, "check", "backup", place, "--backup-key-file", Keys));
        await Eventually.HoldsAsync(
            async () => (string?)(await ReadHealthAsync(cluster.Silos[0]))["status"] == "Healthy");
    }

    public void Dispose()
    {
        _http.Dispose();
        _folder.Dispose();
    }

    /// <summary>
    /// In the original, the silos would find the damage and react. There can be several bases, because a silo writes
    /// another one if the first has missed a slow node.
    /// </summary>
    private async Task<string> CopyWithDamagedBasesAsync(string place)
    {
        var copy = _folder.PathOf("damaged");
        var files = Directory.GetFiles(place, "*", SearchOption.AllDirectories);
        foreach (var file in files.Where(static one => Path.GetExtension(one) != ".partial"))
        {
            var bytes = await File.ReadAllBytesAsync(file);
            var path = Path.Combine(copy, Path.GetRelativePath(place, file));
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            await File.WriteAllBytesAsync(path, file.Contains("-base.") ? [.. bytes[..^1], (byte)~bytes[^1]] : bytes);
        }

        return copy;
    }

    /// <summary>The silos have no grains with state, so the marker of a cleared state stands for one.</summary>
    private async Task<string> UndoGrainAsync(SiloProcessCluster cluster, string place, DateTimeOffset at)
    {
        _environment["CASPAXOS_DIRECT"] = string.Join('|', cluster.Nodes);
        await RunAsync(0, "put", $"grains/{SiloProcessCluster.ClusterId}/basket/ada/state", "\u0001\u0001");
        return await RunAsync(
            0, "undo", place, "--at", $"{at:O}", "--grain", "basket/ada", "--apply", "--backup-key-file", Keys);
    }

    private async Task<SiloProcessCluster> StartAsync(string place)
    {
        await File.WriteAllTextAsync(Keys, $"{Guid.NewGuid():N}\n");
        return await SiloProcessCluster.StartNodesAsync(new()
        {
            Settings = new Dictionary<string, string>(_environment.Where(one => one.Key[0] == 'A'))
            {
                ["CasPaxos:ContinuousBackup"] = place,
                ["CasPaxos:ContinuousBackupInterval"] = "00:00:01",
                ["CasPaxos:ContinuousBackupKeyFile"] = Keys,
            },
        });
    }

    private async Task<JsonNode> ReadHealthAsync(SiloProcess silo)
    {
        using var answer = await _http.GetAsync(new Uri(silo.HttpUrl!, "health/ready"));
        return (await answer.Content.ReadFromJsonAsync<JsonNode>())!;
    }

    /// <summary>Waits until health shows a restorable moment after the present.</summary>
    private async Task<DateTimeOffset> WaitForMomentAsync(SiloProcessCluster cluster)
    {
        var now = DateTimeOffset.UtcNow;
        return (await Eventually.ReachedAsync(
            async () => (DateTimeOffset?)(await ReadHealthAsync(cluster.Silos[0]))["continuousBackup"]?["lastGood"],
            moment => moment > now))!.Value;
    }

    private async Task<string> RunAsync(int exitCode, params string[] arguments)
    {
        await using var command = new LoggedProcess(
            _folder.PathOf($"{Guid.NewGuid()}.log"),
            ["dotnet", "exec", Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll"), .. arguments],
            _environment);
        command.Start();
        Assert.True(await command.WaitForExitAsync() == exitCode, command.ReadLog());
        return command.ReadLog();
    }
}
