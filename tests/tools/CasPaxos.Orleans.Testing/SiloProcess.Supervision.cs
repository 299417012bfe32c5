using CasPaxos.Testing;

namespace CasPaxos.Orleans.Testing;

// From its first release on, a silo is started whenever it does not run, unless something holds it down. So two faults
// can concern one silo without knowing of each other.
public sealed partial class SiloProcess
{
    private static readonly TimeSpan StopTimeMax = TimeSpan.FromSeconds(15);

    private readonly Lock _gate = new();
    private readonly List<int> _starts = [];
    private int _holds = 1;
    private bool _isFrozen;
    private volatile bool _isDisposed;
    private Task? _supervision;

    /// <summary>True if it has reported that it is ready, since the supervision has last started it.</summary>
    public bool IsReady { get; private set; }

    /// <summary>False while a load balancer would send it no requests.</summary>
    public bool TakesCalls { get; set; } = true;

    /// <summary>The ids of the processes that the supervision has started.</summary>
    public IReadOnlyList<int> Starts => _starts;

    /// <summary>Ends one <see cref="Hold"/>. A new silo has one.</summary>
    public void Release()
    {
        lock (_gate)
        {
            _holds--;
            Revive();
            _supervision ??= Task.Run(SuperviseAsync);
        }
    }

    /// <summary>Keeps it from starting until <see cref="Release"/>.</summary>
    public void Hold()
    {
        lock (_gate)
        {
            _holds++;
            IsReady = false;
        }
    }

    /// <summary>Holds the silo, and ends it.</summary>
    /// <param name="isOrderly">True to ask it to stop first. It is killed if it takes too long.</param>
    public async Task HoldDownAsync(bool isOrderly = false)
    {
        Hold();
        if (isOrderly && !_isFrozen && Id is { } id)
        {
            Processes.Signal(id, Processes.SigTerm);
            await Task.WhenAny(WaitForExitAsync(StopTimeMax));
        }

        await KillAsync();
    }

    /// <summary>Pauses or continues the silo. If it is killed meanwhile, it starts only after the pause.</summary>
    public void Freeze(bool isFrozen)
    {
        lock (_gate)
        {
            _isFrozen = isFrozen;
            if (Id is not { } id)
            {
                return;
            }

            if (isFrozen)
            {
                Processes.Pause(id);
            }
            else
            {
                Processes.Signal(id, Processes.SigCont);
            }
        }
    }

    /// <inheritdoc/>
    public override ValueTask DisposeAsync()
    {
        _isDisposed = true;
        Hold();
        return base.DisposeAsync();
    }

    private void Revive()
    {
        if (_holds == 0 && !_isFrozen && !_isDisposed && Id is null)
        {
            IsReady = false;
            File.AppendAllText(Log, $"{DateTime.Now:HH:mm:ss} The supervision starts {Program}\n");
            Start();
            _starts.Add(Id ?? 0);
        }
    }

    private async Task SuperviseAsync()
    {
        for (; !_isDisposed; await Task.Delay(200))
        {
            var starts = _starts.Count;
            var isReady = IsReady || (_holds == 0 && await IsReadyAsync());
            lock (_gate)
            {
                IsReady = isReady && _holds == 0 && starts == _starts.Count;
                Revive();
            }
        }
    }
}
