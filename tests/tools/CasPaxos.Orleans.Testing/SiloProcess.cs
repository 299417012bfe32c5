using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Testing;

/// <summary>A silo in a process of its own.</summary>
public sealed class SiloProcess : LoggedProcess
{
    private readonly IReadOnlyDictionary<string, string> _settings;

    private SiloProcess(
        IReadOnlyDictionary<string, string> settings,
        string log,
        string command,
        IReadOnlyList<string> launcher,
        string program)
        : base(
            log,
            [
                .. launcher, .. WordsOf(program),
                .. command.Split(' ', StringSplitOptions.RemoveEmptyEntries),
            ],
            settings.ToDictionary(setting => VariableOf(setting.Key), setting => setting.Value)) =>
        _settings = settings;

    /// <summary>The address of the HTTP API; null if the settings do not contain it.</summary>
    public Uri? HttpUrl => _settings.TryGetValue("Silo:HttpUrl", out var url) ? new Uri(url) : null;

    /// <summary>The address for Orleans clients.</summary>
    public IPEndPoint Gateway => new(
        IPAddress.Parse(_settings.GetValueOrDefault("Silo:AdvertisedIPAddress", "127.0.0.1")),
        int.Parse(_settings["Silo:GatewayPort"], CultureInfo.InvariantCulture));

    /// <summary>Starts the process, and does not wait until the silo is ready.</summary>
    /// <param name="settings">
    /// The settings of the silo, such as <c>CasPaxos:Slot</c>. The silo reads them from its environment variables.
    /// </param>
    /// <param name="log">The file for the output.</param>
    /// <param name="command">The command line of the silo.</param>
    /// <param name="launcher">A command that starts the silo, for example in a network namespace. May be null.</param>
    /// <param name="program">The program of the silo. Null for the host in <c>silo</c>.</param>
    public static SiloProcess Start(
        IReadOnlyDictionary<string, string> settings,
        string log,
        string command = "run",
        IReadOnlyList<string>? launcher = null,
        string? program = null)
    {
        var silo = new SiloProcess(settings, log, command, launcher ?? [], program ?? Program);
        silo.Start();
        return silo;
    }

    /// <summary>Waits until the silo reports that it is ready, because a quorum of the slots serves.</summary>
    /// <exception cref="InvalidOperationException">
    /// The silo has ended, or was not ready in time. The message contains its output.
    /// </exception>
    public async Task WaitUntilReadyAsync(TimeSpan? timeout = null)
    {
        using var http = new HttpClient { Timeout = TimeSpan.FromSeconds(5) };
        var began = Stopwatch.GetTimestamp();
        while (true)
        {
            if (await IsOkAsync(http, "health/ready"))
            {
                return;
            }

            if (Id is null || Stopwatch.GetElapsedTime(began) > (timeout ?? TimeSpan.FromSeconds(180)))
            {
                throw new InvalidOperationException($"The silo did not become ready: {ReadLog()}");
            }

            await Task.Delay(50);
        }
    }

    /// <summary>Waits until the node of the silo can be reached.</summary>
    /// <exception cref="SocketException">The silo has ended.</exception>
    public async Task WaitUntilListeningAsync(Uri node)
    {
        while (true)
        {
            try
            {
                using var connection = new TcpClient();
                await connection.ConnectAsync(node.Host, node.Port);
                return;
            }
            catch (SocketException) when (Id is not null)
            {
                await Task.Delay(50);
            }
        }
    }

    /// <summary>
    /// Changes a setting. This takes effect at the next start. Do not change a port: other silos use it.
    /// </summary>
    public void Set(string setting, string value) => Environment[VariableOf(setting)] = value;

    /// <summary>Kills the silo if it is running, starts it again, and waits until it is ready.</summary>
    public async Task RestartAsync()
    {
        await KillAsync();
        Start();
        await WaitUntilReadyAsync();
    }

    /// <summary>The program of the silo. The build copies it to each project that refers to the silo.</summary>
    private static string Program { get; } = Path.Combine(AppContext.BaseDirectory, "caspaxos-silo.dll");

    /// <summary>On Windows, the build makes an .exe for each program, which needs no dotnet on the PATH.</summary>
    private static string[] WordsOf(string program) =>
        OperatingSystem.IsWindows() ? [Path.ChangeExtension(program, "exe")] : ["dotnet", "exec", program];

    private static string VariableOf(string setting) => setting.Replace(":", "__", StringComparison.Ordinal);

    private async Task<bool> IsOkAsync(HttpClient http, string path)
    {
        try
        {
            using var answer = await http.GetAsync(new Uri(HttpUrl!, path));
            return answer.IsSuccessStatusCode;
        }
        catch (Exception failure) when (failure is HttpRequestException or TaskCanceledException)
        {
            return false;
        }
    }

    /// <inheritdoc/>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"silo {HttpUrl} (process {Id?.ToString() ?? "none"})");
}
