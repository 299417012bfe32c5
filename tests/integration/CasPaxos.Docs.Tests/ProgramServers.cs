using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Testing;
using CasPaxos.Postgres;
using CasPaxos.Registers.Backups;
using CasPaxos.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;

namespace CasPaxos.Docs.Tests;

/// <summary>Provides the servers that the text of a program names, and puts their addresses into it.</summary>
internal sealed class ProgramServers : IAsyncDisposable
{
    private const string Init = "args is [\"init\"]";

    private readonly TestScope _scope = new();
    private Uri? _ownNode;

    private ProgramServers(string text) => Text = text;

    public string Text { get; private set; }

    /// <summary>The configuration that the program reads.</summary>
    public Dictionary<string, string> Settings { get; private set; } = [];

    /// <summary>Returns the arguments of the first start, or of the second.</summary>
    public Func<bool, string[]> ArgumentsOf { get; private set; } = _ => [];

    public static async Task<ProgramServers> StartAsync(string text)
    {
        var servers = new ProgramServers(text);
        try
        {
            await (text switch
            {
                _ when text.Contains("MovePhase") => servers.AddOldStorageAsync(),
                _ when Regex.IsMatch(text, @"GetSection\(""Databases""\)|Silo start|var customer") =>
                    servers.AddMariaDbAsync(),
                _ when text.Contains("client.UseCasPaxosCluster(") && text.Contains("GetRegister<") =>
                    servers.AddClusterOfClientAsync(),
                _ when text.Contains("\"CasPaxos:Cluster\"") => servers.MakeItANodeAsync(),
                _ when text.Contains("Host=db0") || text.Contains("GetSection(\"CasPaxos\")") =>
                    servers.AddDatabasesAsync(),
                _ when text.Contains("client.UseLocalhostClustering()") => servers.AddLocalSiloAsync(),
                _ when text.Contains(":7070") || text.Contains(":8080") => servers.AddNodeAsync(),
                _ => Task.CompletedTask,
            });
            return servers;
        }
        catch
        {
            await servers.DisposeAsync();
            throw;
        }
    }

    /// <summary>Gives a program the providers of the guide to ADO.NET, in place of its node.</summary>
    public static string OnMariaDb(string text) => "using Microsoft.Extensions.Configuration;\n" + text
        .Replace(
            "builder.UseOrleans(",
            "var databases = builder.Configuration.GetSection(\"Databases\").Get<List<string>>();\nbuilder.UseOrleans(")
        .Replace(".UseCasPaxosLocalhostCluster(\"data\")", """
            .UseCasPaxosClustering(own => databases.ForEach(own.ConnectionStrings.Add))
            .AddCasPaxos(own => databases.ForEach(one => own.Slots.Add(new() { ConnectionString = one })))
            .AddCasPaxosGrainStorageAsDefault()
            .UseCasPaxosReminders()
            """);

    /// <summary>If the program is a node, it waits for this at its first start.</summary>
    public Task InitializeAsync() => _ownNode is null ? Task.CompletedTask : TestNodes.InitializeAsync([_ownNode]);

    public ValueTask DisposeAsync() => _scope.DisposeAsync();

    /// <summary>Creates an empty database on a shared server. Skips the test if PostgreSQL is missing.</summary>
    public static Task<string> NewDatabaseAsync(int server = 0)
    {
        Skip.For(PostgresBinaries.SkipReason);
        return SharedServers.NewPostgresDatabaseAsync(server);
    }

    private static async Task AddOrleansTablesAsync(string database)
    {
        await using var source = Npgsql.NpgsqlDataSource.Create(database);
        await using var script = source.CreateCommand(
            await File.ReadAllTextAsync(Checkout.PathOf("sql", "orleans-storage", "postgresql.sql")));
        await script.ExecuteNonQueryAsync();
    }

    /// <summary>A folder stands for a bucket, so that no program looks for the servers of a cloud.</summary>
    private Task MakeItANodeAsync()
    {
        _ownNode = new Uri($"http://127.0.0.1:{_scope.NextPort()}");
        Settings = TestNodes.SettingsOf([_ownNode], node: 0, _scope.PathOf("node"));
        AddAccessRule();
        Text = Regex.Replace(Text, "(?<=ContinuousBackup\"] = \")[^\"]*", _scope.PathOf("backups"));
        return Task.CompletedTask;
    }

    /// <summary>The client and the access rule get the settings that the guide to registers shows.</summary>
    private async Task AddClusterOfClientAsync()
    {
        var page = await File.ReadAllTextAsync(Checkout.PathOf("docs", "registers.md"));
        var examples = Regex.Matches(page, "```json\n(.*?)```", RegexOptions.Singleline);
        var (secret, token) = (_scope.PathOf("client-secret"), _scope.PathOf("shop-token"));
        await File.WriteAllTextAsync(secret, SiloProcessCluster.ClientSecret);
        await File.WriteAllTextAsync(token, Drill.Token);
        var rule = Flatten($$"""{ "CasPaxos": { "Access": [ {{examples[1].Groups[1]}} ] } }""");
        var node = _scope.AddSilo(
            await SiloProcessCluster.StartNodesAsync(new() { Silos = 1, Settings = rule }, slots: 1));
        Settings = Flatten(Regex.Replace(examples[0].Groups[1].Value, ", \"http://node[12]:7070\"", "")
            .Replace("node0:7070", node.Nodes[0].Authority)
            .Replace("\"shop\"", $"\"{SiloProcessCluster.ClusterId}\""));

        Dictionary<string, string> Flatten(string json) => new ConfigurationBuilder()
            .AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(
                json.Replace("client-secret", secret).Replace("shop-token", token))))
            .Build().AsEnumerable().Where(one => one.Value is not null)
            .ToDictionary(one => one.Key, one => one.Value!);
    }

    private async Task AddOldStorageAsync()
    {
        var old = await NewDatabaseAsync();
        await AddOrleansTablesAsync(old);
        ArgumentsOf = isFirst => [isFirst ? "Prepare" : "Move", old];
    }

    /// <summary>PostgreSQL stands for SQL Server too.</summary>
    private async Task AddDatabasesAsync()
    {
        var slots = await Task.WhenAll(Enumerable.Range(0, 3).Select(NewDatabaseAsync));
        if (Text.Contains("Server=db1"))
        {
            await AddOrleansTablesAsync(slots[1]);
        }

        if (Text.Contains(Init))
        {
            ArgumentsOf = isFirst => isFirst ? ["init"] : [];
        }
        else
        {
            await PostgresCluster.InitializeAsync(slots);
        }

        Settings = slots.Index().ToDictionary(one => $"CasPaxos:Slots:{one.Index}:ConnectionString", one => one.Item);
        Text = Regex.Replace(Text, "(Host|Server)=db([0-2])[^\"]*", found => slots[found.Groups[2].Value[0] - '0'])
            .Replace("Microsoft.Data.SqlClient", "Npgsql");
    }

    /// <summary>Provides three initialised MariaDB databases, and a silo on them if the program is a client.</summary>
    private async Task AddMariaDbAsync()
    {
        Skip.For(MariaDbServer.SkipReason);
        List<string> replicas = [];
        while (replicas.Count < 3)
        {
            var server = await SharedServers.MariaDbAsync(replicas.Count);
            replicas.Add(await server.CreateReplicaAsync(SharedServers.NewName()));
        }

        var list = Text.Contains("CasPaxos:Cluster") ? "CasPaxos:Cluster:Databases" : "Databases";
        Settings = replicas.Index().ToDictionary(one => $"{list}:{one.Index}", one => one.Item);
        var (builder, isClient) = (Host.CreateEmptyApplicationBuilder(null), Text.Contains("UseOrleansClient"));
        builder.UseOrleans(silo => silo
            .ConfigureEndpoints(IPAddress.Loopback, _scope.NextPort(), _scope.NextPort())
            .UseCasPaxosClustering(options => replicas.ForEach(options.ConnectionStrings.Add))
            .AddCasPaxos(options => replicas.ForEach(one => options.Slots.Add(new() { ConnectionString = one }))));
        var host = _scope.AddSilo(builder.Build(), stop: built => isClient ? built.StopAsync() : Task.CompletedTask);
        await host.Services.InitializeCasPaxosAsync();
        await (isClient ? host.StartAsync() : Task.CompletedTask);
    }

    private async Task AddLocalSiloAsync()
    {
        var (builder, gateway) = (Host.CreateEmptyApplicationBuilder(null), _scope.NextPort());
        builder.UseOrleans(silo => silo.UseCasPaxosLocalhostCluster(_scope.PathOf("data"), _scope.NextPort(), gateway));
        await _scope.AddSilo(builder.Build(), static silo => silo.StopAsync()).StartAsync();
        Text = Text.Replace("client.UseLocalhostClustering()", $"client.UseLocalhostClustering({gateway})");
    }

    /// <summary>One node stands for all. Its backup is from before the last change of the grain ledger/ada.</summary>
    private async Task AddNodeAsync()
    {
        var (backups, secret) = (_scope.PathOf("backups"), _scope.PathOf("secret"));
        await File.WriteAllTextAsync(secret, TestNodes.ClusterSecret);
        AddAccessRule();
        Settings["CasPaxos:ContinuousBackup"] = backups;
        Settings["CasPaxos:ContinuousBackupInterval"] = "00:00:01";
        var node = _scope.AddSilo(
            await SiloProcessCluster.StartNodesAsync(new() { Silos = 1, Settings = Settings }, slots: 1));
        (Settings, ArgumentsOf) = ([], _ => [Drill.Token]);
        if (Text.Contains("/backups/shop"))
        {
            using var store = new ChainStore(new FolderStorage(backups));
            await PutLedgerAsync(node, """{"Sum":1}"""u8.ToArray());
            var written = DateTimeOffset.UtcNow;
            var files = await Eventually.ReachedAsync(
                () => store.ListAsync("", default), found => found.Exists(file => file.Moment > written));
            await PutLedgerAsync(node, """{"Sum":2}"""u8.ToArray());
            var moment = files.Max(file => file.Moment);
            Text = Text.Replace("DateTimeOffset.UtcNow.AddMinutes(-20)", $"DateTimeOffset.Parse(\"{moment:O}\")");
        }

        Text = Regex.Replace(Text, """, new\("http://node[12]:7070"\)""", "")
            .Replace("node0:7070", node.Nodes[0].Authority).Replace("db0:7070", node.Nodes[0].Authority)
            .Replace("127.0.0.1:8080", node.HttpUrls[0].Authority).Replace("/etc/app/cluster-secret", secret)
            .Replace("/backups/shop", backups).Replace("/var/tmp", _scope.PathOf())
            .Replace("serviceId: \"shop\"", $"serviceId: \"{SiloProcessCluster.ClusterId}\"");
    }

    /// <summary>The node has no grains, so a record in the format of a state stands for one.</summary>
    private async Task PutLedgerAsync(SiloProcessCluster node, byte[] json)
    {
        var file = _scope.PathOf("state");
        await File.WriteAllBytesAsync(file, [1, 0, .. json]);
        await node.RunCommandAsync($"put grains/{SiloProcessCluster.ClusterId}/ledger/ada/book --file {file}");
    }

    private void AddAccessRule()
    {
        Settings["CasPaxos:Access:0:Name"] = "reader";
        Settings["CasPaxos:Access:0:Token"] = Drill.Token;
        Settings["CasPaxos:Access:0:Rights"] = "Write, Admin";
    }
}
