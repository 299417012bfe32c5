using System.Diagnostics;
using CasPaxos.Local;

namespace CasPaxos.Testing;

/// <summary>
/// A process that a test can kill, pause and start again. Its output goes to a file. It is killed at the latest when
/// the test process ends.
/// </summary>
public class LoggedProcess : IAsyncDisposable, ILeftover
{
    private readonly Func<(Process, Task)> _start;
    private Task _written = Task.CompletedTask;
    private Process? _process;

    /// <param name="log">The file for the output. Later starts append to it.</param>
    /// <param name="line">The program and its arguments.</param>
    /// <param name="environment">Variables that are added to those of the test process. May be null.</param>
    public LoggedProcess(
        string log, IReadOnlyList<string> line, IReadOnlyDictionary<string, string>? environment = null)
    {
        ArgumentNullException.ThrowIfNull(line);
        Log = log;
        Environment = new Dictionary<string, string>(environment ?? new Dictionary<string, string>());
        _start = () => ProcessLog.Start(log, [.. line, .. FurtherArguments], start =>
        {
            foreach (var (name, value) in Environment)
            {
                start.Environment[name] = value;
            }
        });
        LeftoverCollector.Add(this);
    }

    /// <summary>The path of the file with the output.</summary>
    public string Log { get; }

    /// <summary>The added environment variables. A change takes effect at the next start.</summary>
    protected IDictionary<string, string> Environment { get; }

    /// <summary>Follow the other arguments. A change takes effect at the next start.</summary>
    protected IReadOnlyList<string> FurtherArguments { get; set; } = [];

    /// <summary>The process id; null if the process is not running.</summary>
    public int? Id => _process is { HasExited: false } running ? running.Id : null;

    /// <summary>Starts the process, which must not be running.</summary>
    public void Start()
    {
        if (Id is not null)
        {
            throw new InvalidOperationException("The process is already running.");
        }

        _process?.Dispose();
        _process = null;
        LeftoverCollector.StartUnlessCollecting(() => (_process, _written) = _start());
    }

    /// <summary>Waits until the process has ended.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> WaitForExitAsync(TimeSpan? timeout = null)
    {
        await _process!.WaitForExitAsync().WaitAsync(timeout ?? TimeSpan.FromSeconds(180));
        await _written;
        return _process.ExitCode;
    }

    /// <summary>Kills the process with SIGKILL, and waits until it has ended.</summary>
    public async Task KillAsync()
    {
        if (Id is not null)
        {
            _process!.Kill();
            await _process.WaitForExitAsync();
            await _written;
        }
    }

    /// <summary>Freezes the process. Its connections stay open, but it does not answer.</summary>
    public void Pause() => Processes.Pause(Id!.Value);

    /// <summary>Continues the process after a pause.</summary>
    public void Resume() => Processes.Signal(Id!.Value, Processes.SigCont);

    /// <summary>Asks the process to stop (SIGTERM), and does not wait.</summary>
    public void Terminate() => Processes.Signal(Id!.Value, Processes.SigTerm);

    /// <summary>Asks the process to stop (SIGTERM), and waits until it has ended.</summary>
    /// <returns>The exit code.</returns>
    public Task<int> StopAsync()
    {
        Terminate();
        return WaitForExitAsync();
    }

    /// <summary>Returns the output of all starts.</summary>
    public string ReadLog() => ProcessLog.Read(Log);

    /// <summary>Kills the process. A second call has no effect.</summary>
    public virtual async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        LeftoverCollector.Forget(this);
        await KillAsync();
        Interlocked.Exchange(ref _process, null)?.Dispose();
    }

    /// <summary>Kills the process when the test process ends, and waits, so that its folder can be removed.</summary>
    public virtual void Remove()
    {
        LeftoverCollector.Forget(this);
        try
        {
            _process?.Kill();
            _process?.WaitForExit(TimeSpan.FromSeconds(5));
        }
        catch (InvalidOperationException)
        {
            // It has ended, and was disposed meanwhile.
        }
    }
}
