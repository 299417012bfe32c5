using System.Text.Json;
using System.Text.RegularExpressions;
using CasPaxos.Testing;

namespace CasPaxos.Docs.Tests;

/// <summary>What one start of a program has shown.</summary>
/// <param name="ExitCode">The exit code of the process.</param>
/// <param name="Printed">What the program wrote to the console, without its log.</param>
/// <param name="Log">The log from the level of warnings on, and an unhandled exception.</param>
internal sealed record ProgramRun(int ExitCode, string Printed, string Log);

/// <summary>
/// Compiles the text of a whole program on today's libraries, and starts it as often as a test likes. All starts work
/// in one folder, so each finds the data of the one before. Free ports replace those of the text and of Orleans.
/// </summary>
internal sealed partial class ProgramRunner : IDisposable
{
    /// <summary>The host logs this when it has started. A program that prints nothing is ready then.</summary>
    public const string Started = "Application started.";

    private const string Patience = "System.TimeSpan.FromSeconds(30)";

    private readonly TestScope _scope = new();
    private readonly (int Silo, int Gateway) _ports;

    /// <param name="text">The program. The caller has replaced the servers that it names by those of the test.</param>
    public ProgramRunner(string text)
    {
        Assert.DoesNotMatch(OtherMachine(), text);
        _ports = (_scope.NextPort(), _scope.NextPort());
        Settings = new()
        {
            ["Urls"] = $"http://127.0.0.1:{_scope.NextPort()}",
            ["Orleans:Endpoints:AdvertisedIPAddress"] = "127.0.0.1",
            ["Orleans:Endpoints:SiloPort"] = $"{_ports.Silo}",
            ["Orleans:Endpoints:GatewayPort"] = $"{_ports.Gateway}",
            ["Logging:LogLevel:Default"] = "Warning",
            ["Logging:LogLevel:Microsoft.Hosting.Lifetime"] = "Information",
            ["Logging:Console:LogToStandardErrorThreshold"] = "Trace",
        };
        ExampleCompiler.Emit(WithPatience(WithFreePorts(text)), PathOf("Example.dll"));
    }

    /// <summary>
    /// Starts the Example.dll of the working folder. With the files of this test, it finds the test's assemblies, so
    /// none is copied.
    /// </summary>
    public static IReadOnlyList<string> Launcher { get; } =
    [
        "dotnet", "exec",
        "--runtimeconfig", Path.ChangeExtension(typeof(ProgramRunner).Assembly.Location, "runtimeconfig.json"),
        "--depsfile", Path.ChangeExtension(typeof(ProgramRunner).Assembly.Location, "deps.json"), "Example.dll",
    ];

    /// <summary>The configuration of the program. A change takes effect at the next start.</summary>
    public Dictionary<string, string> Settings { get; }

    /// <summary>The environment variables that the program gets beside those of the test.</summary>
    public Dictionary<string, string> Variables { get; } = [];

    /// <summary>Returns the full path of something in the program's working folder.</summary>
    public string PathOf(params string[] parts) => _scope.PathOf(parts);

    /// <summary>Starts the program, and waits until it has ended.</summary>
    /// <param name="until">
    /// For a program that does not end by itself: a text that it prints or logs. It is then asked to stop.
    /// </param>
    /// <param name="arguments">The arguments of the program.</param>
    public async Task<ProgramRun> RunAsync(string? until = null, string[]? arguments = null)
    {
        var (printed, log) = (PathOf("printed.txt"), PathOf("log.txt"));
        await File.WriteAllTextAsync(printed, "");
        await File.WriteAllTextAsync(log, "");
        await File.WriteAllTextAsync(PathOf("appsettings.json"), JsonSerializer.Serialize(Settings));

        string[] line =
        [
            "sh", "-c", "ulimit -c 0; cd \"$0\" && exec \"$@\" >printed.txt", PathOf(), .. Launcher, .. arguments ?? [],
        ];
        await using var process = new LoggedProcess(log, line, Variables);
        process.Start();
        try
        {
            if (until is not null)
            {
                await Eventually.ReachedAsync(ReadAsync, text => process.Id is null || text.Contains(until));
                await (process.Id is null ? Task.CompletedTask : process.StopAsync());
            }

            return new(await process.WaitForExitAsync(), await File.ReadAllTextAsync(printed), process.ReadLog());
        }
        catch (TimeoutException failure)
        {
            throw new TimeoutException($"The program has not ended:\n{await ReadAsync()}", failure);
        }

        async Task<string> ReadAsync() => await File.ReadAllTextAsync(printed) + process.ReadLog();
    }

    public void Dispose() => _scope.Dispose();

    /// <summary>On a busy machine, a new process compiles for longer than it waits for its first answer.</summary>
    private static string WithPatience(string text) => PostgresCall()
        .Replace(text, $"$1, options: new() {{ ConnectTimeout = {Patience}, StatementTimeout = {Patience} }})")
        .Replace("new PeerOptions {", $"new PeerOptions {{ ConnectTimeout = {Patience}, AnswerTimeout = {Patience},");

    private string WithFreePorts(string text) => LocalhostSilo()
        .Replace(text, $"$1, {_ports.Silo}, {_ports.Gateway})")
        .Replace("client.UseLocalhostClustering()", $"client.UseLocalhostClustering({_ports.Gateway})")
        .Replace(".UseLocalhostClustering()", $".UseLocalhostClustering({_ports.Silo}, {_ports.Gateway})")
        .Replace(
            "ConfigureEndpoints(siloPort: 11111, gatewayPort: 30000)",
            $"ConfigureEndpoints(System.Net.IPAddress.Loopback, {_ports.Silo}, {_ports.Gateway})");

    [GeneratedRegex("""(UseCasPaxosLocalhostCluster\("[^"]*")\)""")]
    private static partial Regex LocalhostSilo();

    [GeneratedRegex(@"(PostgresCluster\.OpenAsync\([^()]*)\)")]
    private static partial Regex PostgresCall();

    /// <summary>A server that is not on the loopback address, or the usual port of a local cluster.</summary>
    [GeneratedRegex(@"(Host=|Server=|https?://)(?!127\.0\.0\.1)|127\.0\.0\.1:8080|s3://(?![^""]*=http://127\.0\.0\.1)")]
    private static partial Regex OtherMachine();
}
