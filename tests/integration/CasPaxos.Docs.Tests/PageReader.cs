using System.Globalization;
using System.Runtime.Versioning;
using System.Text.Json;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using static CasPaxos.Orleans.Testing.SiloProcessCluster;

namespace CasPaxos.Docs.Tests;

/// <summary>
/// Simulates a reader who follows a page. Provides what the page expects: databases, and values for its examples.
/// </summary>
[UnsupportedOSPlatform("windows")]
internal sealed class PageReader : IAsyncDisposable
{
    private readonly List<Filling> _fillings;
    private readonly IAsyncDisposable? _servers;

    private PageReader(PageShell shell, List<Filling> fillings, IAsyncDisposable? servers = null) =>
        (Shell, _fillings, _servers) = (shell, fillings, servers is null ? null : shell.Scope.AddSilo(servers));

    /// <summary>A text of a page, and the value that replaces it on this machine.</summary>
    private sealed record Filling(string Written, Func<string> Here);

    public PageShell Shell { get; }

    /// <summary>The texts that it replaces, in today's page or in that of a release.</summary>
    public IEnumerable<string> Placeholders => _fillings.Select(filling => filling.Written);

    /// <summary>True for a page whose commands need PostgreSQL.</summary>
    public static bool NeedsPostgres(string page) =>
        page is "docs/databases.md" or "docs/moving.md" or "docs/commands.md" or "samples/README.md"
            or "docs/production.md" or PromotionDrill.Page;

    /// <summary>Makes the reader for a page.</summary>
    public static Task<PageReader> OfAsync(string page) => page switch
    {
        "README.md" or "docs/http.md" => Task.FromResult(OfLocalCluster()),
        "docs/databases.md" => Task.FromResult(OfDatabases()),
        "docs/moving.md" => OfGrainStorageAsync(),
        "docs/commands.md" => OfOperationsAsync(),
        "docs/production.md" => Task.FromResult(OfTlsDrill()),
        "docs/reference/recovery.md" => OfRecoveryAsync(),
        "docs/expiry.md" => OfExpiryAsync(),
        "docs/state-changes.md" => OfOneOrderAsync(writesFiles: false),
        "docs/queries.md" => OfOneOrderAsync(writesFiles: true),
        "docs/forgetting.md" => OfForgettingAsync(),
        "docs/streams.md" => OfStreamsAsync(),
        "docs/growing.md" => OfNodesAsync(members: 3, spares: 3),
        "docs/weights.md" => OfNodesAsync(members: 4, spares: 0),
        PromotionDrill.Page => OfPromotionsAsync(),
        "samples/README.md" => OfSamplesAsync(),
        _ => Task.FromResult(new PageReader(new PageShell(), [])),
    };

    /// <summary>Causes the failure that a block is for, if there is one.</summary>
    public Task PrepareAsync(CommandBlock block) => (_servers as IDrill)?.PrepareAsync(block) ?? Task.CompletedTask;

    /// <summary>Returns the commands of a block, with the values of this machine.</summary>
    public string Fill(CommandBlock block)
    {
        var text = block.Text;
        foreach (var filling in _fillings.Where(filling => text.Contains(filling.Written, StringComparison.Ordinal)))
        {
            text = text.Replace(filling.Written, filling.Here(), StringComparison.Ordinal);
        }

        Assert.DoesNotContain("…", text); // A placeholder without a replacement.
        Assert.DoesNotMatch(@"s3://|\b(db|new|node|silo)\d:\d", text); // No command may leave this machine.
        return text;
    }

    public ValueTask DisposeAsync() => Shell.DisposeAsync();

    /// <summary>
    /// Replaces the HTTP address by the one that <c>local</c> printed, because the usual port may be in use.
    /// </summary>
    private static PageReader OfLocalCluster()
    {
        var shell = new PageShell();
        return new PageReader(shell, [new Filling("http://127.0.0.1:8080/", () =>
        {
            using var context = JsonDocument.Parse(File.ReadAllText(shell.Context));
            return context.RootElement.GetProperty("httpUrls")[0].GetString()!;
        })]);
    }

    private static async Task<PageReader> OfOperationsAsync()
    {
        var (shell, drill) = (new PageShell(), await Drill.StartAsync(withDatabases: true));
        const string OnAnyMachine = "--seconds 0.2 --sync-ms 60000 --round-trip-ms 60000 --allow-any-file-system";
        return new PageReader(
            shell,
            [
                .. OfDrill(drill),
                new Filling("db1:7070", () => drill.Silos.Nodes[1].Authority),
                new Filling("db2:7070", () => drill.Silos.Nodes[2].Authority),
                new Filling("db5:7070", () => $"localhost:{drill.Silos.Nodes[2].Port}"),
                new Filling("silo0:30000", () =>
                    $"{drill.Silos.Gateways[0]} --cluster-id {ClusterId} --service-id {ClusterId}"),
                new Filling("node0:30000", () =>
                    $"{drill.Silos.Gateways[0]} --cluster-id {ClusterId} --service-id {ClusterId}"),
                new Filling("--replica db1 ", () => $"--replica \"{drill.Database("lost")}\" "),
                new Filling("Host=db3;…", () => drill.Database("db3")),
                new Filling("Host=db4;…", () => drill.Database("db4")),
                new Filling("/var/lib/caspaxos", () => $"{shell.Folder} {OnAnyMachine}"),
            ],
            drill);
    }

    private static PageReader OfTlsDrill()
    {
        var shell = new PageShell();
        var drill = new TlsDrill(shell);
        string[] times = ["'20m ago'", "2026-12-21T14:05:00.120Z", "'yesterday 14:05'", "'yesterday 23:00'"];
        return new PageReader(
            shell,
            [
                .. drill.Nodes.Select((address, node) => new Filling($"https://node{node}:7070", () => address)),
                .. times.Select(time => new Filling(time, () => drill.RestorePoint)),
                new Filling("export CASPAXOS_DIRECT=", () =>
                    "export CASPAXOS_ALLOW_SHARED_SERVER=true CASPAXOS_DIRECT="),
                new Filling("silo0:30000", () => drill.Gateway),
                new Filling("--skip spare", () => "--skip spare,settings"), // The nodes share this machine.
                new Filling("/backups/", () => $"{shell.Folder}/"),
                new Filling("~/shop-admin", () => drill.Admin),
                new Filling(TlsDrill.NewDatabases, () => drill.Databases),
                new Filling("s3://my-backups/shop", () => drill.Bucket),
                new Filling("/var/lib/caspaxos", () => drill.DataDirectory),
            ],
            drill);
    }

    private static async Task<PageReader> OfRecoveryAsync()
    {
        var (shell, drill) = (new PageShell(), await Drill.StartAsync(withDatabases: false));
        return new PageReader(
            shell,
            [
                .. OfDrill(drill),
                new Filling("|http://new1:7070|http://new2:7070", () => ""),
                new Filling("new0:7070", () => drill.NewNode.Authority),
                new Filling("/backups", () => shell.Folder.FullName),
            ],
            drill);
    }

    private static async Task<PageReader> OfExpiryAsync()
    {
        // The silos have no grains with a state, so a record in its format stands for one.
        var drill = await Drill.StartAsync(withDatabases: false);
        await drill.Silos.RunCommandAsync("put grains/default/basket/1/cart \u0001\u0001");
        return new PageReader(new PageShell(), [.. OfDrill(drill)], drill);
    }

    private static async Task<PageReader> OfOneOrderAsync(bool writesFiles)
    {
        // The record of a state has a zero byte, which no argument can contain.
        var drill = await Drill.StartAsync(withDatabases: false);
        using var folder = new TemporaryFolder("caspaxos-state-");
        await File.WriteAllBytesAsync(folder.PathOf("state"), [1, 0, .. "{}"u8]);
        await drill.Silos.RunCommandAsync($"put grains/{ClusterId}/order/1/order --file {folder.PathOf("state")}");
        var shell = new PageShell();
        Filling[] files = writesFiles ? [new("/backups", () => shell.Folder.FullName)] : [];
        return new PageReader(shell, [.. OfDrill(drill), .. files], drill);
    }

    private static async Task<PageReader> OfForgettingAsync()
    {
        var drill = await Drill.StartAsync(withDatabases: false);
        await drill.Silos.RunCommandAsync($"put grains/{ClusterId}/customer/ada/address \u0001\u0001");
        return new PageReader(new PageShell(), [.. OfDrill(drill)], drill);
    }

    private static async Task<PageReader> OfStreamsAsync()
    {
        // The silos have no streams, so a log with its name stands for the list of subscribers.
        var drill = await Drill.StartAsync(withDatabases: false);
        await drill.Silos.RunCommandAsync("log append orleans/streams/turns/shop/events/subscribers entry");
        return new PageReader(new PageShell(), [.. OfDrill(drill)], drill);
    }

    private static async Task<PageReader> OfNodesAsync(int members, int spares)
    {
        var nodes = new GrowingNodes(members + spares);
        await nodes.CreateAsync(members);
        await nodes.StartAsync(members + spares);
        return new PageReader(
            new PageShell(),
            [
                new Filling("http://db0:7070", () => nodes.Addresses[0]),
                new Filling("SECRET=…", () => $"SECRET='{ClusterSecret}' CASPAXOS_ALLOW_SHARED_SERVER=true"),
            ],
            nodes);
    }

    private static async Task<PageReader> OfPromotionsAsync()
    {
        var databases = await PostgresTestCluster.StartAsync(server: new PostgresServerOptions { InMemory = true });
        var shell = new PageShell();
        shell.Variables["CASPAXOS_DIRECT"] = string.Join('|', databases.ConnectionStrings);
        return new PageReader(
            shell,
            [
                new Filling("Host=db2;…", () => databases.ConnectionStrings[2]),
                .. databases.Servers.Select((server, number) =>
                    new Filling($"--replica db{number}", () => $"--replica 127.0.0.1:{server.Port}")),
            ],
            new PromotionDrill(databases));
    }

    /// <summary>All slots of a drill are on this machine, which the commands must allow.</summary>
    private static Filling[] OfDrill(Drill drill) =>
    [
        new("db0:7070", () => drill.Silos.Nodes[0].Authority),
        new("SECRET=…", () =>
            $"SECRET='{ClusterSecret}' CASPAXOS_TOKEN={Drill.Token} CASPAXOS_ALLOW_SHARED_SERVER=true"),
    ];

    /// <summary>Replaces folders and ports, because those of the page may be in use on this machine.</summary>
    private static PageReader OfDatabases()
    {
        Skip.For(MariaDbServer.SkipReason);
        var shell = new PageShell();
        return new PageReader(
            shell, [.. Of("shop", "560", "--port=", "Port="), .. Of("try", "550", "-p ", "Port=", "127.0.0.1:")]);

        Filling[] Of(string folder, string written, params string[] options)
        {
            var ports = shell.Scope.NextPorts(10) / 10;
            return
            [
                new($"/tmp/{folder}", () => Path.Combine(shell.Folder.FullName, folder)),
                .. options.Select(option => new Filling($"{option}{written}", () => $"{option}{ports}")),
            ];
        }
    }

    /// <summary>Provides the old storage with its table, and initialised databases for the slots.</summary>
    private static async Task<PageReader> OfGrainStorageAsync()
    {
        var databases = await PostgresTestCluster.ShareAsync();
        var server = await SharedServers.PostgresAsync();
        var name = SharedServers.NewName();
        var old = await server.CreateDatabaseAsync(name);
        await server.ExecuteAsync(
            await File.ReadAllTextAsync(Checkout.PathOf("sql", "orleans-storage", "postgresql.sql")), name);
        return new PageReader(
            new PageShell(),
            [
                new Filling("Host=old;…", () => old),
                new Filling("Host=db0;…", () => databases.ConnectionStrings[0]),
                new Filling("Host=db1;…", () => databases.ConnectionStrings[1]),
                new Filling("Host=db2;…", () => databases.ConnectionStrings[2]),
            ],
            databases);
    }

    /// <summary>
    /// Provides initialised databases, and free ports, because those of the bank may be in use on this machine.
    /// </summary>
    private static async Task<PageReader> OfSamplesAsync()
    {
        var databases = await PostgresTestCluster.ShareAsync();
        var shell = new PageShell();
        shell.Variables["SiloPort"] = shell.Scope.NextPort().ToString(CultureInfo.InvariantCulture);
        shell.Variables["GatewayPort"] = shell.Scope.NextPort().ToString(CultureInfo.InvariantCulture);
        shell.Variables["ASPNETCORE_URLS"] = $"http://127.0.0.1:{shell.Scope.NextPort()}";
        return new PageReader(
            shell,
            [.. databases.ConnectionStrings.Select((database, slot) =>
                new Filling($"--Databases:{slot} \"Host=…\"", () => $"--Databases:{slot} \"{database}\""))],
            databases);
    }
}
