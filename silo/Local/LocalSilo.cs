using System.Diagnostics;

namespace CasPaxos.Silo;

/// <summary>One silo of a development cluster: this program in another process.</summary>
internal sealed class LocalSilo : IDisposable
{
    /// <summary>
    /// Makes a silo stop in order at the end of its input. Windows has no SIGTERM, and a killed parent sends none.
    /// </summary>
    private const string FollowsInput = "CASPAXOS_STOPS_WITH_INPUT";

    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromMinutes(3); // Long enough for a busy machine.
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(20);

    private readonly Process _process;
    private readonly Task _written;
    private readonly string _log;

    private LocalSilo((Process, Task) started, string log, Uri httpUrl) =>
        ((_process, _written), _log, HttpUrl) = (started, log, httpUrl);

    public Uri HttpUrl { get; }

    /// <summary>The id of the process.</summary>
    public int Id => _process.Id;

    /// <summary>Starts a silo with these settings.</summary>
    public static LocalSilo Start(string log, Uri httpUrl, IReadOnlyDictionary<string, string> settings)
    {
        var program = Environment.ProcessPath ?? throw new LocalException("The path of this program is not known.");
        var assembly = Path.Combine(AppContext.BaseDirectory, "caspaxos-silo.dll");
        string[] line = Path.GetFileNameWithoutExtension(program) == "dotnet"
            ? [program, "exec", assembly, "run"]
            : [program, "run"];
        var environment = settings.ToDictionary(
            setting => setting.Key.Replace(":", "__", StringComparison.Ordinal), setting => setting.Value);
        environment["DOTNET_TieredPGO"] = "0"; // The start needs a fifth less work. The code then runs a little slower.
        environment[FollowsInput] = "true";
        return new LocalSilo(Programs.Start(log, line, environment), log, httpUrl);
    }

    /// <summary>In the process of such a silo: stops it when its parent says so, or has ended.</summary>
    public static void FollowParent(IHostApplicationLifetime lifetime)
    {
        if (Environment.GetEnvironmentVariable(FollowsInput) is not null)
        {
            new Thread(() =>
            {
                Console.OpenStandardInput().CopyTo(Stream.Null);
                lifetime.StopApplication();
            }) { IsBackground = true }.Start();
        }
    }

    /// <summary>Waits until the silo reaches a quorum of the slots.</summary>
    /// <exception cref="LocalException">The silo has ended, or is not ready within the timeout.</exception>
    public async Task WaitUntilReadyAsync(CancellationToken cancellationToken)
    {
        // .NET would send even a call to 127.0.0.1 through the proxy of HTTP_PROXY, which cannot reach this machine.
        using var handler = new SocketsHttpHandler { UseProxy = false };
        using var http = new HttpClient(handler) { Timeout = TimeSpan.FromSeconds(5) };
        var began = Stopwatch.GetTimestamp();
        while (!await IsReadyAsync(http, cancellationToken))
        {
            if (_process.HasExited || Stopwatch.GetElapsedTime(began) > ReadyTimeout)
            {
                await Task.WhenAny(_written, Task.Delay(Programs.LogPatience, cancellationToken));
                throw new LocalException($"The silo at {HttpUrl} did not become ready: {Programs.Tail(_log)}");
            }

            await Task.Delay(100, cancellationToken);
        }
    }

    /// <summary>Waits until the process ends.</summary>
    public async Task<string> WaitForEndAsync(CancellationToken cancellationToken)
    {
        await _process.WaitForExitAsync(cancellationToken);
        return $"The silo at {HttpUrl} has ended with exit code {_process.ExitCode}; its log is {_log}.";
    }

    /// <summary>Stops the silo in order, and kills it after a timeout.</summary>
    public async Task StopAsync()
    {
        _process.StandardInput.Close();
        try
        {
            await _process.WaitForExitAsync().WaitAsync(StopTimeout);
        }
        catch (TimeoutException)
        {
            _process.Kill();
            await _process.WaitForExitAsync();
        }

        await Task.WhenAny(_written, Task.Delay(Programs.LogPatience));
    }

    public void Dispose() => _process.Dispose();

    private async Task<bool> IsReadyAsync(HttpClient http, CancellationToken cancellationToken)
    {
        try
        {
            using var answer = await http.GetAsync(new Uri(HttpUrl, "health/ready"), cancellationToken);
            return answer.IsSuccessStatusCode;
        }
        catch (Exception failure) when (failure is HttpRequestException
            || (failure is TaskCanceledException && !cancellationToken.IsCancellationRequested))
        {
            return false;
        }
    }
}
