using System.Diagnostics;
using System.Globalization;
using CasPaxos.Testing;

namespace Bank.Check;

/// <summary>One process of the bank, started as an operator would start it.</summary>
internal sealed class BankProcess : IAsyncDisposable
{
    private readonly ProcessStartInfo _start;
    private readonly string _log;
    private Process _process;

    /// <summary>Starts the process.</summary>
    /// <param name="settings">The settings that say where the bank stores its state.</param>
    /// <param name="log">The file for the output of the process.</param>
    public BankProcess(IReadOnlyDictionary<string, string> settings, string log)
    {
        _log = log;
        Url = new Uri($"http://127.0.0.1:{FreePorts.Next()}");
        _start = new ProcessStartInfo("sh", [
            "-c", "log=$1; shift; exec \"$@\" >>\"$log\" 2>&1", "sh", log,
            "dotnet", "exec", typeof(IAccountGrain).Assembly.Location, "--urls", Url.ToString(),
        ]);
        _start.Environment["SiloPort"] = FreePorts.Next().ToString(CultureInfo.InvariantCulture);
        _start.Environment["GatewayPort"] = FreePorts.Next().ToString(CultureInfo.InvariantCulture);
        foreach (var (name, value) in settings)
        {
            _start.Environment[name.Replace(":", "__", StringComparison.Ordinal)] = value;
        }

        _process = Process.Start(_start)!;
    }

    public Uri Url { get; }

    /// <summary>Starts the process again after a kill, with the same settings.</summary>
    public void Restart()
    {
        _process.Dispose();
        _process = Process.Start(_start)!;
    }

    /// <summary>Waits until the bank answers requests.</summary>
    public async Task WaitAsync(HttpClient http)
    {
        var began = Stopwatch.GetTimestamp();
        while (true)
        {
            try
            {
                await http.GetStringAsync(new Uri(Url, "accounts/nobody"));
                return;
            }
            catch (Exception failure) when (failure is HttpRequestException or TaskCanceledException)
            {
                if (_process.HasExited || Stopwatch.GetElapsedTime(began) > TimeSpan.FromMinutes(3))
                {
                    throw new InvalidOperationException(
                        $"The bank did not start. Its log:\n{await File.ReadAllTextAsync(_log)}", failure);
                }
            }

            await Task.Delay(100);
        }
    }

    public async Task KillAsync()
    {
        if (!_process.HasExited)
        {
            _process.Kill(); // SIGKILL.
            await _process.WaitForExitAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _process.Dispose();
    }
}
