using System.Net;
using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Chaos;

/// <summary>
/// The place of one silo. Its process is started whenever it does not run, unless an event holds it down. So two
/// events can concern one machine without knowing of each other.
/// </summary>
internal sealed class Machine(int place, IPAddress address, string directory, Func<Machine, SiloProcess> start)
{
    private static readonly TimeSpan StopTimeMax = TimeSpan.FromSeconds(15);

    private readonly Lock _gate = new();
    private SiloProcess? _silo;
    private int _holds;
    private bool _isPaused;

    public int Place => place;

    public int Team => place / EventCluster.TeamSize;

    public string DataDirectory => directory;

    public Uri HttpUrl { get; } = new($"http://{address}:{FreePorts.Next()}");

    /// <summary>The address of its replica: its own node, or a database server.</summary>
    public Uri Node { get; set; } = new($"http://{address}:{FreePorts.Next()}");

    public int SiloPort { get; set; } = FreePorts.Next();

    /// <summary>False while a load balancer would send it no requests.</summary>
    public bool TakesCalls { get; set; } = true;

    /// <summary>The folder with the application, for the next start.</summary>
    public required string Programs { get; set; }

    public void Supervise()
    {
        lock (_gate)
        {
            if (_holds == 0 && !_isPaused && _silo?.Id is null)
            {
                _silo = start(this);
            }
        }
    }

    /// <summary>Ends the silo, and keeps it from starting until <see cref="Release"/>.</summary>
    /// <param name="isOrderly">True to ask it to stop first. It is killed if it takes too long.</param>
    public async Task HoldDownAsync(bool isOrderly = false)
    {
        lock (_gate)
        {
            _holds++;
        }

        if (isOrderly && !_isPaused && _silo?.Id is { } id)
        {
            Processes.Signal(id, Processes.SigTerm);
            await Task.WhenAny(_silo.WaitForExitAsync(StopTimeMax));
        }

        await (_silo?.KillAsync() ?? Task.CompletedTask);
    }

    public void Release()
    {
        lock (_gate)
        {
            _holds--;
            Supervise();
        }
    }

    public void Pause(bool isPaused)
    {
        lock (_gate)
        {
            _isPaused = isPaused;
            if (_silo?.Id is not { } id)
            {
                return;
            }

            if (isPaused)
            {
                Processes.Pause(id);
            }
            else
            {
                Processes.Signal(id, Processes.SigCont);
            }
        }
    }

    /// <summary>Deletes the store of a node that is held down.</summary>
    public void Wipe(bool takesNewAddress)
    {
        if (Directory.Exists(directory))
        {
            Directory.Delete(directory, recursive: true);
        }

        Node = takesNewAddress ? new($"http://{address}:{FreePorts.Next()}") : Node;
    }
}
