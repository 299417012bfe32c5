using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Testing;

/// <summary>A silo in a process of its own.</summary>
public sealed partial class SiloProcess : LoggedProcess
{
    private readonly string _command;

    internal SiloProcess(string log, string command, string? program)
        : base(log, [])
    {
        _command = command;
        Program = program ?? Path.Combine(AppContext.BaseDirectory, "caspaxos-silo.dll");
    }

    /// <summary>Its place in its cluster.</summary>
    public int Number { get; internal init; }

    /// <summary>The path of its program. A change takes effect at the next start.</summary>
    public string Program
    {
        get;
        set
        {
            field = value;
            FurtherArguments = Line;
        }
    }

    /// <summary>A command that starts the program. A change takes effect at the next start.</summary>
    public IReadOnlyList<string> Launcher
    {
        get => field ?? [];
        set
        {
            field = value;
            FurtherArguments = Line;
        }
    }

    /// <summary>Its settings, by the names of their environment variables.</summary>
    public IReadOnlyDictionary<string, string> Settings => Environment.AsReadOnly();

    /// <summary>The address of the HTTP API; null if the settings do not contain it.</summary>
    public Uri? HttpUrl => Environment.TryGetValue("Silo__HttpUrl", out var url) ? new Uri(url) : null;

    /// <summary>The address for Orleans clients.</summary>
    public IPEndPoint Gateway => new(
        IPAddress.Parse(Settings.GetValueOrDefault("Silo__AdvertisedIPAddress", "127.0.0.1")),
        int.Parse(Environment["Silo__GatewayPort"], CultureInfo.InvariantCulture));

    /// <summary>The folder with the store of its node.</summary>
    public string DataDirectory => Environment["CasPaxos__Cluster__DataDirectory"];

    private string[] Line =>
        [.. Launcher, .. WordsOf(Program), .. _command.Split(' ', StringSplitOptions.RemoveEmptyEntries)];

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
        var silo = new SiloProcess(log, command, program) { Launcher = launcher ?? [] };
        silo.Set(settings);
        silo.Start();
        return silo;
    }

    /// <summary>Waits until the silo reports that it is ready, because a quorum of the slots serves.</summary>
    /// <exception cref="InvalidOperationException">
    /// The silo has ended, or was not ready in time. The message contains its output.
    /// </exception>
    public async Task WaitUntilReadyAsync(TimeSpan? timeout = null)
    {
        var began = Stopwatch.GetTimestamp();
        while (!await IsReadyAsync())
        {
            if ((_supervision is null && Id is null)
                || Stopwatch.GetElapsedTime(began) > (timeout ?? TimeSpan.FromSeconds(180)))
            {
                throw new InvalidOperationException($"The silo did not become ready: {ReadLog()}");
            }

            await Task.Delay(50);
        }
    }

    /// <summary>Asks the silo once whether it is ready.</summary>
    public async Task<bool> IsReadyAsync()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.Timeout = TimeSpan.FromSeconds(5);
        try
        {
            using var answer = await http.GetAsync(new Uri(HttpUrl!, "health/ready"));
            return answer.IsSuccessStatusCode;
        }
        catch (Exception failure) when (failure is HttpRequestException or TaskCanceledException)
        {
            return false;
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

    /// <summary>Changes several settings.</summary>
    public void Set(IEnumerable<KeyValuePair<string, string>> settings) =>
        settings.ToList().ForEach(setting => Set(setting.Key, setting.Value));

    /// <summary>Kills the silo if it is running, starts it again, and waits until it is ready.</summary>
    public async Task RestartAsync()
    {
        await KillAsync();
        Start();
        await WaitUntilReadyAsync();
    }

    /// <summary>On Windows, the build makes an .exe for each program, which needs no dotnet on the PATH.</summary>
    private static string[] WordsOf(string program) =>
        OperatingSystem.IsWindows() ? [Path.ChangeExtension(program, "exe")] : ["dotnet", "exec", program];

    private static string VariableOf(string setting) => setting.Replace(":", "__", StringComparison.Ordinal);

    /// <inheritdoc/>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"silo {HttpUrl} (process {Id?.ToString() ?? "none"})");
}
