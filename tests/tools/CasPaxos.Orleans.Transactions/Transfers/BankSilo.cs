using System.Net;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Transactions;

/// <summary>The place of one silo. Like a supervisor, it starts a process that has ended, unless it is held.</summary>
internal sealed class BankSilo(TemporaryFolder folder, string name, IReadOnlyDictionary<string, string> settings)
    : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly int _port = FreePorts.Next();
    private LoggedProcess? _process;
    private bool _isHeld = true;

    public IPEndPoint Gateway { get; } = new(IPAddress.Loopback, FreePorts.Next());

    /// <summary>The next start runs this file.</summary>
    public required string Program { get; set; }

    public bool IsReady => _process?.Id is not null && File.Exists(PathOf("ready"));

    /// <summary>How many starts in a row have not become ready so far.</summary>
    public int Attempts { get; private set; }

    public void Release()
    {
        lock (_gate)
        {
            _isHeld = false;
            Supervise();
        }
    }

    public void Supervise()
    {
        lock (_gate)
        {
            if (_isHeld || _process?.Id is not null)
            {
                return;
            }

            Attempts = File.Exists(PathOf("ready")) ? 1 : Attempts + 1;
            File.Delete(PathOf("ready"));
            File.AppendAllText(PathOf("log"), $"{DateTime.Now:HH:mm:ss.ff} The campaign starts {Program}\n");
            _process = new(PathOf("log"),
            [
                "dotnet", Program, $"--SiloPort={_port}", $"--Gateway={Gateway.Port}", $"--ReadyFile={PathOf("ready")}",
                $"--SkewFile={PathOf("skew")}", .. settings.Select(static one => $"--{one.Key}={one.Value}"),
            ]);
            _process.Start();
        }
    }

    /// <summary>Ends the process, and starts no other one before <see cref="Release"/>.</summary>
    public Task HoldAsync(bool isGraceful = false)
    {
        lock (_gate)
        {
            _isHeld = true;
            return _process?.Id is null ? Task.CompletedTask : isGraceful ? _process.StopAsync() : _process.KillAsync();
        }
    }

    public async Task FreezeAsync(TimeSpan time)
    {
        if (_process?.Id is { } id)
        {
            Processes.Pause(id);
            await Task.Delay(time);
            Processes.Signal(id, Processes.SigCont);
        }
    }

    public void Skew(int seconds)
    {
        File.WriteAllText(PathOf("next"), $"{seconds}");
        File.Move(PathOf("next"), PathOf("skew"), overwrite: true);
    }

    public void CopyLogTo(string logs)
    {
        if (File.Exists(PathOf("log")))
        {
            File.Copy(PathOf("log"), Path.Combine(logs, $"{name}.log"), overwrite: true);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await HoldAsync();
        await (_process?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    private string PathOf(string extension) => folder.PathOf($"{name}.{extension}");
}
