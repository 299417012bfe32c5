using System.Globalization;
using System.Runtime.Versioning;
using System.Text;
using System.Text.RegularExpressions;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers.Backups;
using CasPaxos.Testing;
using Microsoft.Extensions.Configuration;

namespace CasPaxos.Docs.Tests;

/// <summary>
/// The three machines of docs/production.md, with the settings of that page and the files that its commands make. The
/// drill does what the pages leave to systemd, and causes the failure that a block of commands is for.
/// </summary>
[UnsupportedOSPlatform("windows")]
internal sealed class TlsDrill(PageShell shell) : IDrill
{
    public const string NewDatabases = "Host=db0;…|Host=db1;…|Host=db2;…";

    private const string Operator = "source ~/shop-admin/operator.env";
    private const string UntilInSync = "until caspaxos status --may-stop; do sleep 2; done";
    private const string Ledger = "grains/shop/ledger/1/book";
    private const string SecretFile = "CasPaxos:Cluster:ClusterSecretsFile";

    private readonly SiloProcess?[] _silos = new SiloProcess?[3];
    private readonly Dictionary<string, string>[] _ports =
        [.. Enumerable.Range(0, 3).Select(node => SiloProcessCluster.CommonSettings(node, shell.Scope))];

    private readonly string[] _directories = new string[3];
    private ServerFolder? _smallDisk;
    private string? _page;

    public IReadOnlyList<string> Nodes { get; } =
        [.. Enumerable.Range(0, 3).Select(_ => $"https://127.0.0.1:{shell.Scope.NextPort()}")];

    public string Gateway => $"127.0.0.1:{_ports[0]["Silo:GatewayPort"]}";

    /// <summary>The operator's folder.</summary>
    public string Admin => PathOf("shop-admin");

    /// <summary>A folder stands for the bucket, so that no command looks for credentials or servers of AWS.</summary>
    public string Bucket => PathOf("bucket");

    /// <summary>The data directory of the node whose disk fills up, and which alone survives.</summary>
    public string DataDirectory => _directories[2];

    /// <summary>A restore point from before the mistake.</summary>
    public string RestorePoint { get; private set; } = "";

    /// <summary>The connection strings of three empty databases, once a block needs them.</summary>
    public string Databases { get; private set; } = "";

    private string Etc => PathOf("etc");

    public async Task PrepareAsync(CommandBlock block)
    {
        (string Part, Func<Task> Cause)[] causes =
        [
            ("cat >operator.env", () => File.WriteAllTextAsync($"{Admin}/replicas", string.Join('|', Nodes))),
            ("caspaxos init", InstallAsync),
            ("check production", AwaitVerifiedBackupAsync),
            ("--at '20m ago'", MakeMistakeAsync),
            ("mv ~/shop-admin/cluster-new", AddSecretAsync),
            ("--at 'yesterday 23:00' --init", DropSecretAndLoseAllAsync),
            (NewDatabases, StartDatabasesAsync),
            ("operator.env\ncaspaxos status", FillDiskAsync),
            ("caspaxos salvage", LoseMajorityAsync),
            ("restore /backups/salvaged", () => StartEmptyAsync("salvaged")),
        ];
        if (causes.FirstOrDefault(one => block.Text.Contains(one.Part, StringComparison.Ordinal)).Cause is { } cause)
        {
            await cause();
        }
        else if (block is { Page: "docs/runbooks/disk-full.md", Text: UntilInSync })
        {
            _smallDisk?.Free();
        }

        // Each page is read in a new terminal, so it must set all that its commands need.
        if (block.Page != _page)
        {
            _page = block.Page;
            await shell.RunAsync(
                "unset CASPAXOS_{DIRECT,SECRET_FILE,TOKEN_FILE,BACKUP_KEY_FILE,CLUSTER_ID,SERVICE_ID} " +
                "CASPAXOS_TLS_{CA,CERTIFICATE,HOST}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync(0, 1, 2);
        _smallDisk?.Remove();
    }

    private async Task InstallAsync()
    {
        var files = Regex.Match(Manual.Today.Texts["docs/production.md"], "-t /etc/caspaxos appsettings.json (.*)");
        await RunAsync($"mkdir '{Etc}' && cd ~/shop-admin && cp {files.Groups[1]} '{Etc}'");
        await StartEmptyAsync("first");
    }

    private Task AwaitVerifiedBackupAsync() => RunAsync(
        "unset CASPAXOS_DIRECT; " +
        $"until caspaxos check production --skip spare,settings --nodes {Nodes[0]} " +
        "--secret-file ~/shop-admin/client | grep '^backup  *pass'; do sleep 2; done");

    /// <summary>The silos have no grains with a state, so a record in its format stands for one.</summary>
    private async Task MakeMistakeAsync()
    {
        await RunAsync($"caspaxos put {Ledger} $'\\1\\1'");
        var point = (await AwaitRestorePointAsync()).UtcDateTime.AddMilliseconds(1);
        RestorePoint = point.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
        await RunAsync($"caspaxos put {Ledger} $'\\1\\1 a mistake'");
        await RunAsync("""printf '\1\0{"Total":0}' | caspaxos put grains/shop/order/7/order --stdin""");
        await AwaitRestorePointAsync();
    }

    private async Task<DateTimeOffset> AwaitRestorePointAsync()
    {
        var now = DateTimeOffset.UtcNow;
        using var store = new ChainStore(new FolderStorage(Bucket));
        var files = await Eventually.ReachedAsync(
            () => store.ListAsync("", default), found => found.Exists(one => one.Moment > now));
        return files.Max(one => one.Moment);
    }

    private Task AddSecretAsync()
    {
        File.Copy(Path.Combine(Admin, "cluster-new"), Path.Combine(Etc, "cluster-new"));
        return RollAsync(RotationStep(0));
    }

    private async Task DropSecretAndLoseAllAsync()
    {
        File.Copy(Path.Combine(Etc, "cluster"), Path.Combine(Admin, "cluster-old"));
        File.Copy(Path.Combine(Etc, "cluster-new"), Path.Combine(Etc, "cluster"), overwrite: true);
        await RollAsync(RotationStep(1));
        await RunAsync("if caspaxos status --secret-file ~/shop-admin/cluster-old; then exit 1; fi");
        try
        {
            _smallDisk = await ServerFolder.CreateAsync(sizeLimit: 300 << 20, inMemory: false);
        }
        catch (NotSupportedException)
        {
            // This machine allows no mounts. The commands for a full disk then run on a disk with room.
        }

        await StartEmptyAsync("restored", _smallDisk?.Data);
    }

    private async Task StartDatabasesAsync()
    {
        Databases = string.Join(
            '|', await Task.WhenAll(Enumerable.Range(0, 3).Select(SharedServers.NewPostgresDatabaseAsync)));
    }

    private async Task FillDiskAsync()
    {
        if (_smallDisk is not null)
        {
            await _smallDisk.FillAsync();
            await RunAsync("until [[ $(caspaxos status) == *'2 of 3'* ]]; do sleep 2; done; caspaxos put late write");
        }
    }

    /// <summary>Only the survivor has the last change.</summary>
    private async Task LoseMajorityAsync()
    {
        await KillAsync(0);
        await RunAsync("caspaxos put basket/ada pears");
        await KillAsync(1, 2);
    }

    private async Task StartEmptyAsync(string cluster, string? lastDirectory = null)
    {
        await KillAsync(0, 1, 2);
        for (var node = 0; node < _silos.Length; node++)
        {
            _directories[node] = (node == 2 ? lastDirectory : null) ?? PathOf($"{cluster}-{node}");
            Start(node, SettingsOfPage());
        }
    }

    private async Task RollAsync(Dictionary<string, string> settings)
    {
        for (var node = 0; node < _silos.Length; node++)
        {
            await _silos[node]!.StopAsync();
            await KillAsync(node);
            Start(node, settings);
            await _silos[node]!.WaitUntilReadyAsync();
            await RunAsync(UntilInSync);
        }
    }

    /// <summary>Changes only what cannot be the same on one machine, and the interval of the backup.</summary>
    private void Start(int node, Dictionary<string, string> ofPage)
    {
        var settings = ofPage.ToDictionary(one => one.Key, one => one.Value.Replace("/etc/caspaxos", Etc));
        Dictionary<string, string> here = new(_ports[node])
        {
            ["Silo:ClusterId"] = ofPage["Orleans:ClusterId"],
            ["Silo:ServiceId"] = ofPage["Orleans:ServiceId"],
            ["CasPaxos:Cluster:Nodes:0"] = Nodes[0],
            ["CasPaxos:Cluster:Nodes:1"] = Nodes[1],
            ["CasPaxos:Cluster:Nodes:2"] = Nodes[2],
            ["CasPaxos:Cluster:Node"] = Nodes[node],
            ["CasPaxos:Cluster:Zone"] = $"zone-{node}",
            ["CasPaxos:Cluster:DataDirectory"] = _directories[node],
            ["CasPaxos:Cluster:AllowSharedServer"] = "true",
            ["CasPaxos:Cluster:AllowAnyFileSystem"] = "true",
            ["CasPaxos:ContinuousBackup"] = Bucket,
            ["CasPaxos:ContinuousBackupInterval"] = "5s",
        };
        _silos[node] = SiloProcess.Start(
            here.UnionBy(settings, one => one.Key).ToDictionary(), PathOf($"silo-{node}-{Guid.NewGuid():n}.log"));
    }

    private async Task KillAsync(params int[] nodes)
    {
        foreach (var node in nodes)
        {
            await (_silos[node]?.DisposeAsync() ?? ValueTask.CompletedTask);
            _silos[node] = null;
        }
    }

    /// <summary>Runs commands with the operator's settings, and leaves the reader's variables as they are.</summary>
    private async Task RunAsync(string commands)
    {
        var (exitCode, printed) = await shell.RunAsync($"({Operator}; {commands})".Replace("~/shop-admin", Admin));
        Assert.True(exitCode == 0, $"{commands}\n{printed}");
    }

    private string PathOf(string name) => Path.Combine(shell.Folder.FullName, name);

    private static Dictionary<string, string> SettingsOfPage() =>
        JsonBlocks("docs/production.md").Concat(JsonBlocks("docs/deployment.md")).SelectMany(Read).ToDictionary();

    /// <summary>The settings of the machines, with the secret's files as a step of the rotation names them.</summary>
    private static Dictionary<string, string> RotationStep(int step)
    {
        var files = JsonBlocks("docs/security.md").Where(block => block.Contains("ClusterSecretsFile")).ElementAt(step);
        return SettingsOfPage().Where(one => one.Key != SecretFile)
            .Concat(Read($$"""{ "CasPaxos:Cluster": { {{files}} } }""")).ToDictionary();
    }

    private static IEnumerable<string> JsonBlocks(string page) =>
        Regex.Matches(Manual.Today.Texts[page], "(?s)```json\n(.*?)```").Select(block => block.Groups[1].Value);

    private static IEnumerable<KeyValuePair<string, string>> Read(string json) =>
        from setting in new ConfigurationBuilder()
            .AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(json))).Build().AsEnumerable()
        where setting.Value is not null
        select KeyValuePair.Create(setting.Key, setting.Value!);
}
