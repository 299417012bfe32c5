using System.Security.Cryptography;
using System.Text.Json;
using CasPaxos.Testing;

namespace CasPaxos.Deployments;

/// <summary>Three processes of the application, each a silo and a node, in its own culture and time zone.</summary>
/// <param name="database">The connection string for the grains that Orleans' ADO.NET provider stores.</param>
internal sealed class Cluster(string database) : IAsyncDisposable
{
    public const int Size = 3;

    /// <summary>They differ in the decimal sign, the capital of i, the calendar, and by parts of hours.</summary>
    private static readonly (string Culture, string Zone)[] Places =
        [("fr-FR", "Europe/Paris"), ("tr-TR", "America/St_Johns"), ("ar-SA", "Asia/Kathmandu")];

    private readonly TemporaryFolder _folder = new("caspaxos-deployments-");
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly string _secret = RandomNumberGenerator.GetHexString(64);
    private readonly string _clientSecret = RandomNumberGenerator.GetHexString(64);
    private readonly string _token = RandomNumberGenerator.GetHexString(64);
    private readonly int[] _gateways = [.. Places.Select(static _ => FreePorts.Next())];
    private readonly LoggedProcess?[] _silos = new LoggedProcess?[Size];

    private readonly (int Node, int Silo, int Http)[] _ports =
        [.. Enumerable.Range(0, Size).Select(static _ => (FreePorts.Next(), FreePorts.Next(), FreePorts.Next()))];

    /// <summary>The silo that gets the requests. It is never the one that is being replaced.</summary>
    private volatile int _entrance;

    public string Backup => _folder.PathOf("backup");

    public string Folder => _folder.PathOf();

    public string KeyFileOf(int place) => _folder.PathOf($"backup-{place}.key");

    public async Task StartAsync(string program)
    {
        var key = RandomNumberGenerator.GetHexString(64);
        await Task.WhenAll(Enumerable.Range(0, Size).Select(place => File.WriteAllTextAsync(KeyFileOf(place), key)));
        await File.WriteAllTextAsync(_folder.PathOf("client"), _clientSecret);
        for (var place = 1; place < Size; place++)
        {
            _silos[place] = Start(program, place);
        }

        // The init creates the file of its own node.
        await RunAsync(program, "init");
        _silos[0] = Start(program, 0);
        await Task.WhenAll(Enumerable.Range(0, Size).Select(WaitAsync));
    }

    public async Task ReplaceAsync(int place, string program)
    {
        _entrance = (place + 1) % Size;
        await _silos[place]!.StopAsync();
        await _silos[place]!.DisposeAsync();
        _silos[place] = Start(program, place);
        await WaitAsync(place);
    }

    public async Task<Finding[]> RehearseAsync(string program, params string[] arguments)
    {
        var file = _folder.PathOf("findings.json");
        await RunAsync(program, ["rehearse", file, .. arguments]);
        return JsonSerializer.Deserialize<Finding[]>(await File.ReadAllTextAsync(file))!;
    }

    public async Task VisitAsync()
    {
        using var answer = await _http.PostAsync(new Uri($"{UrlOf(_entrance)}/visit"), content: null);
        answer.EnsureSuccessStatusCode();
    }

    /// <summary>Runs a command through the gateways, and returns its output.</summary>
    public Task<string> CommandAsync(params string[] arguments) => RunCommandAsync(
        [.. arguments, "--nodes", NodeOf(0), "--secret-file", _folder.PathOf("client"), "--cluster-id", "default"],
        new() { ["CASPAXOS_TOKEN"] = _token });

    /// <summary>Runs a command on the nodes, and returns its output.</summary>
    public Task<string> DirectCommandAsync(params string[] arguments) => RunCommandAsync(
        [.. arguments, "--direct", NodeOf(0)],
        new() { ["CASPAXOS_SECRET"] = _secret, ["CASPAXOS_ALLOW_SHARED_SERVER"] = "true" });

    /// <summary>Asks a trial's grain for one more write, and gives the trial the answer.</summary>
    public async Task StepAsync(Trial trial, int deployed, bool onlyReads = false)
    {
        var writer = onlyReads ? 0 : trial.Build;
        try
        {
            using var answer = await _http.PostAsync(
                new Uri($"{UrlOf(_entrance)}/{trial.GrainType}/{trial.Count}/{writer}"), content: null);
            if (answer.IsSuccessStatusCode)
            {
                trial.Take((await answer.Content.ReadFromJsonAsync<Reading>())!, deployed);
            }
            else
            {
                trial.TakeFailure(await answer.Content.ReadAsStringAsync());
            }
        }
        catch (HttpRequestException failure)
        {
            trial.TakeFailure(failure.Message);
        }
    }

    /// <summary>Returns the lines in which the running silos name a grain type.</summary>
    public IEnumerable<string> FindLogged(string grainType) => _silos.SelectMany(silo => silo!.ReadLog().Split('\n'))
        .Where(line => line.Contains($"/{grainType}/", StringComparison.Ordinal)).Distinct();

    public async ValueTask DisposeAsync()
    {
        foreach (var silo in _silos.OfType<LoggedProcess>())
        {
            await silo.DisposeAsync();
        }

        _http.Dispose();
        _folder.Dispose();
    }

    private string UrlOf(int place) => $"http://127.0.0.1:{_ports[place].Http}";

    private string NodeOf(int place) => $"http://127.0.0.1:{_ports[place].Node}";

    private async Task<string> RunCommandAsync(string[] arguments, Dictionary<string, string> settings)
    {
        var program = Checkout.PathOf("client/bin/Release/net11.0/caspaxos-cli.dll");
        (settings["CASPAXOS_CONTEXT"], settings["CASPAXOS_TIMEOUT"]) = (_folder.PathOf("context"), "60");
        await using var command = new LoggedProcess(
            _folder.PathOf($"{Guid.NewGuid():n}.log"), ["dotnet", program, .. arguments], settings);
        command.Start();
        await command.WaitForExitAsync();
        return command.ReadLog();
    }

    private LoggedProcess Start(string program, int place, params string[] arguments)
    {
        var settings = new Dictionary<string, string>
        {
            ["Cluster__Node"] = NodeOf(place),
            ["Cluster__DataDirectory"] = _folder.PathOf($"node-{place}"),
            ["Cluster__AllowAnyFileSystem"] = "true",
            ["Cluster__AllowSharedServer"] = "true",
            ["Cluster__ClusterSecrets__0"] = _secret,
            ["Cluster__ClientSecrets__0"] = _clientSecret,
            ["CasPaxos__Access__0__Name"] = "ops",
            ["CasPaxos__Access__0__Token"] = _token,
            ["CasPaxos__Access__0__Rights"] = "Read, Admin",
            ["CasPaxos__ContinuousBackup"] = Backup,
            ["CasPaxos__ContinuousBackupInterval"] = "00:00:10",
            ["CasPaxos__ContinuousBackupKeyFile"] = KeyFileOf(place),
            ["DOTNET_SYSTEM_GLOBALIZATION_INVARIANT"] = "false",
            ["LC_ALL"] = $"{Places[place].Culture.Replace('-', '_')}.UTF-8",
            ["TZ"] = Places[place].Zone,
            ["GatewayPort"] = $"{_gateways[place]}",
            ["SiloPort"] = $"{_ports[place].Silo}",
            ["HttpUrl"] = UrlOf(place),
            ["Database"] = database,
            ["DOTNET_CONTENTROOT"] = Path.GetDirectoryName(program)!,
        };
        for (var other = 0; other < Size; other++)
        {
            settings[$"Cluster__Nodes__{other}"] = NodeOf(other);
        }

        var log = _folder.PathOf($"{Guid.NewGuid():n}.log");
        var process = new LoggedProcess(log, ["dotnet", program, .. arguments], settings);
        process.Start();
        return process;
    }

    private async Task RunAsync(string program, params string[] arguments)
    {
        await using var process = Start(program, 0, arguments);
        if (await process.WaitForExitAsync() != 0)
        {
            throw new InvalidOperationException($"'{arguments[0]}' has failed: {process.ReadLog()}");
        }
    }

    private Task WaitAsync(int place) => Eventually.HoldsAsync(async () =>
    {
        if (_silos[place]!.Id is null)
        {
            throw new InvalidOperationException($"Silo {place} has ended: {_silos[place]!.ReadLog()}");
        }

        try
        {
            var found = await _http.GetStringAsync(new Uri($"{UrlOf(place)}/ready"));
            return found == $"{Places[place].Culture} {Places[place].Zone}"
                ? true
                : throw new InvalidOperationException($"Silo {place} runs in '{found}'. Install libicu and tzdata.");
        }
        catch (HttpRequestException)
        {
            return false;
        }
    });
}
