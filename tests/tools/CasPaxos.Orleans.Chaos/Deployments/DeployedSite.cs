using System.Security.Cryptography;
using System.Text.Json;
using CasPaxos.Orleans.Testing;

namespace CasPaxos.Orleans.Chaos.Deployments;

/// <summary>Three processes of the application, each a silo and a node, in its own culture and time zone.</summary>
internal sealed class DeployedSite(SiloProcessCluster cluster)
{
    public const int Size = 3;

    /// <summary>They differ in the decimal sign, the capital of i, the calendar, and by parts of hours.</summary>
    private static readonly (string Culture, string Zone)[] Places =
        [("fr-FR", "Europe/Paris"), ("tr-TR", "America/St_Johns"), ("ar-SA", "Asia/Kathmandu")];

    private readonly string _token = RandomNumberGenerator.GetHexString(64);

    /// <summary>The silo that gets the requests. It is never the one that is being replaced.</summary>
    private volatile int _entrance;

    public string Backup => cluster.Scope.PathOf("backup");

    public string Folder => cluster.Scope.PathOf();

    public string KeyFileOf(int place) => cluster.Scope.PathOf($"backup-{place}.key");

    public async Task StartAsync(string program)
    {
        await cluster.PrepareAsync();
        var (key, database) = (RandomNumberGenerator.GetHexString(64), await cluster.AddOrleansDatabaseAsync());
        await File.WriteAllTextAsync(cluster.Scope.PathOf("client"), SiloProcessCluster.ClientSecret);
        foreach (var silo in cluster.Silos)
        {
            await File.WriteAllTextAsync(KeyFileOf(silo.Number), key);
            silo.Set(new Dictionary<string, string>
            {
                ["CasPaxos:Access:0:Name"] = "ops",
                ["CasPaxos:Access:0:Token"] = _token,
                ["CasPaxos:Access:0:Rights"] = "Read, Admin",
                ["CasPaxos:ContinuousBackup"] = Backup,
                ["CasPaxos:ContinuousBackupInterval"] = "00:00:10",
                ["CasPaxos:ContinuousBackupKeyFile"] = KeyFileOf(silo.Number),
                ["DOTNET_SYSTEM_GLOBALIZATION_INVARIANT"] = "false",
                ["DOTNET_CONTENTROOT"] = Path.GetDirectoryName(program)!,
                ["LC_ALL"] = $"{Places[silo.Number].Culture.Replace('-', '_')}.UTF-8",
                ["TZ"] = Places[silo.Number].Zone,
                ["Database"] = database.ConnectionString(),
            });
        }

        var others = Task.WhenAll(DeployAsync(1, program), DeployAsync(2, program));
        await RunAsync(program, "init"); // It creates the file of its own node.
        await Task.WhenAll(DeployAsync(0, program), others);
    }

    public async Task ReplaceAsync(int place, string program)
    {
        _entrance = (place + 1) % Size;
        await cluster.Silos[place].StopAsync();
        await DeployAsync(place, program);
    }

    public async Task<Finding[]> RehearseAsync(string program, string argument = "")
    {
        var file = cluster.Scope.PathOf("findings.json");
        await RunAsync(program, $"rehearse {file} {argument}");
        return JsonSerializer.Deserialize<Finding[]>(await File.ReadAllTextAsync(file))!;
    }

    public async Task VisitAsync() =>
        Expect.That((await cluster.Silos[_entrance].AskAsync("visit")).Answer is not null, "A visit has failed.");

    /// <summary>Runs a command through the gateways, and returns its output.</summary>
    public async Task<string> CommandAsync(string arguments)
    {
        await using var command = SiloProcess.Start(
            new Dictionary<string, string> { ["CASPAXOS_TOKEN"] = _token, ["CASPAXOS_CONTEXT"] = $"{Folder}/context" },
            $"{Folder}/{Guid.NewGuid():n}.log",
            $"{arguments} --nodes {cluster.Members[0].Seed} --secret-file {Folder}/client --cluster-id default " +
                "--timeout 60",
            program: Path.Combine(AppContext.BaseDirectory, "caspaxos-cli.dll"));
        await command.WaitForExitAsync();
        return command.ReadLog();
    }

    /// <summary>Runs a command on the nodes, and returns its output.</summary>
    public async Task<string> DirectCommandAsync(params string[] arguments) =>
        (await cluster.TryCommandAsync(string.Join(' ', arguments), [cluster.Members[0].Seed])).Output;

    /// <summary>Asks a trial's grain for one more write, and gives the trial the answer.</summary>
    public async Task StepAsync(Trial trial, int deployed, bool onlyReads = false)
    {
        var writer = onlyReads ? 0 : trial.Build;
        var reply = await cluster.Silos[_entrance].AskAsync($"{trial.GrainType}/{trial.Count}/{writer}");
        if (reply.Answer is { } answer)
        {
            trial.Take(JsonSerializer.Deserialize<Reading>(answer, JsonSerializerOptions.Web)!, deployed);
        }
        else
        {
            trial.TakeFailure(reply.Text);
        }
    }

    /// <summary>Returns the lines in which the silos name a grain type.</summary>
    public IEnumerable<string> FindLogged(string grainType) =>
        cluster.Silos.SelectMany(static silo => silo.ReadLog().Split('\n'))
            .Where(line => line.Contains($"/{grainType}/", StringComparison.Ordinal)).Distinct();

    /// <summary>Runs a command of a build, with the settings of the first silo.</summary>
    private async Task RunAsync(string program, string command)
    {
        await using var process = SiloProcess.Start(
            cluster.Silos[0].Settings, $"{Folder}/{Guid.NewGuid():n}.log", command, program: program);
        Expect.That(await process.WaitForExitAsync() == 0, $"'{command}' has failed: {process.ReadLog()}");
    }

    private async Task DeployAsync(int place, string program)
    {
        var silo = cluster.Silos[place];
        silo.Program = program;
        await silo.RestartAsync();
        var found = await ClusterExtensions.Http.GetStringAsync(new Uri(silo.HttpUrl!, "health/ready"));
        Expect.That(
            found == $"{Places[place].Culture} {Places[place].Zone}",
            $"Silo {place} runs in '{found}'. Install libicu and tzdata.");
    }
}
