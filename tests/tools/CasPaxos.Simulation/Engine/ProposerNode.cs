using CasPaxos.Changes;

namespace CasPaxos.Simulation;

/// <summary>Somebody who calls nodes with an operation.</summary>
internal interface ICaller
{
    OperationId Id { get; }

    Change Change { get; }

    int Register { get; }

    /// <summary>Called when a try has ended.</summary>
    /// <param name="call">The try.</param>
    /// <param name="outcome">Null if the node is gone, so that nobody knows the outcome.</param>
    void Ended(Try call, Outcome? outcome);
}

/// <summary>One call to a node: one try of one operation. Its end is reported exactly once.</summary>
internal sealed class Try(ICaller run, ProposerInstance proposer, long ticket)
{
    public ProposerInstance Proposer => proposer;

    public long Ticket => ticket;

    public bool IsOver { get; private set; }

    /// <summary>True if the call has reached the proposer.</summary>
    public bool HasArrived { get; set; }

    /// <summary>
    /// True if the caller no longer waits. A call that has not reached the proposer yet then ends on arrival.
    /// </summary>
    public bool IsAbandoned { get; set; }

    /// <summary>Ends the try.</summary>
    /// <param name="outcome">Null if the node is gone, so that no answer will come.</param>
    public void End(Outcome? outcome)
    {
        IsOver = true;
        run.Ended(this, outcome);
    }

    public void Abandon()
    {
        if (!IsOver)
        {
            proposer.Abandon(this);
        }
    }
}

/// <summary>
/// A process with one proposer for each register that it was asked for. A crash loses all proposers. A pause loses
/// nothing: the node then continues as if no time had passed.
/// </summary>
internal sealed class ProposerNode(World world, int index)
{
    /// <summary>
    /// Shortest time between two pauses of a node. In this time it does the work that fell due in the pause.
    /// </summary>
    public const long AwakeMin = 2 * LateMax;

    private const long LateMax = 20 * Scenario.Millisecond;

    private readonly ProposerInstance?[] _proposers = new ProposerInstance?[world.Keys.Length];
    private readonly List<(Action Work, bool IsTimer)> _backlog = [];
    private long _resumed = -AwakeMin;

    public int Index => index;

    /// <summary>Limits the attempts of the node's proposers. A crash replaces it.</summary>
    public Room Room { get; private set; } = new(world, index);

    public bool IsUp { get; private set; } = true;

    public Configuration Configuration { get; private set; } = world.Configuration;

    public bool IsPaused { get; private set; }

    public bool MayPause => IsUp && !IsPaused && world.Events.Now >= _resumed + AwakeMin;

    /// <param name="run">The caller.</param>
    /// <param name="operation">One try of this operation.</param>
    /// <param name="distance">How long the call needs to reach the node.</param>
    public Try Submit(ICaller run, Operation operation, long distance = 0)
    {
        var proposer = _proposers[run.Register] ??= Start(run.Register);
        return proposer.Submit(run, operation, distance);
    }

    /// <summary>
    /// The position at which the register last was, as far as this node knows; null if it does not know.
    /// </summary>
    public Position? Position(int register) => _proposers[register]?.Position;

    /// <summary>
    /// Does work that has reached the node. If the node is paused, the work waits for the end of the pause.
    /// </summary>
    public void Do(Action work, bool isTimer = false)
    {
        if (IsPaused)
        {
            _backlog.Add((work, isTimer));
        }
        else
        {
            work();
        }
    }

    public void Pause()
    {
        IsPaused = true;
        Note("is paused");
    }

    /// <summary>Does the work that came during the pause, in its order. Timers that fell due may come later.</summary>
    public void Resume()
    {
        if (!IsPaused)
        {
            return;
        }

        IsPaused = false;
        _resumed = world.Events.Now;
        Note("goes on");
        foreach (var (work, isTimer) in _backlog)
        {
            world.Events.After(isTimer ? world.Random.NextDelay(0, LateMax) : 0, () => Do(work, isTimer));
        }

        _backlog.Clear();
    }

    public void Crash()
    {
        IsUp = false;
        IsPaused = false;
        _backlog.Clear();
        Note("crashes");
        Retire();
        Room = new Room(world, index);
    }

    public void Restart()
    {
        Resume();
        if (!IsUp && world.Configuration.Epoch > 1)
        {
            // Any store can tell its configuration to a node that starts. It may be an old one.
            Configuration = world.Random.Pick<Database>(world.Databases).Configuration ?? Configuration;
        }

        IsUp = true;
    }

    /// <summary>Drops the proposer of a register if it is idle, as a host does to save memory.</summary>
    public void Forget(int register)
    {
        if (_proposers[register] is { IsIdle: true } idle)
        {
            world.Statistics.Add(Count.ProposersForgotten);
            idle.Retire();
            _proposers[register] = null;
        }
    }

    /// <summary>Called when somebody tells a configuration. The node may need some time until it uses it.</summary>
    public void Hear(Configuration configuration)
    {
        if (configuration.Epoch > Configuration.Epoch)
        {
            world.Events.After(world.Random.NextDelay(0, LateMax), () => Use(configuration));
        }
    }

    /// <summary>Uses a configuration if it is newer.</summary>
    public void Use(Configuration configuration)
    {
        if (IsUp && configuration.Epoch > Configuration.Epoch)
        {
            Configuration = configuration;
            foreach (var proposer in _proposers)
            {
                proposer?.Reconfigure(configuration);
            }
        }
    }

    /// <summary>Ends all proposers.</summary>
    public void Retire()
    {
        for (var i = 0; i < _proposers.Length; i++)
        {
            _proposers[i]?.Retire();
            _proposers[i] = null;
        }
    }

    private ProposerInstance Start(int register) =>
        new(world, this, register, new ProposerId(world.Random.NextGuid()), FirstCounter());

    private void Note(string what)
    {
        if (world.Trace.IsOn)
        {
            world.Trace.Add(-1, $"node {index} {what}", "fault");
        }
    }

    private long FirstCounter() => world.Scenario.Counters switch
    {
        0 => 0,
        1 => world.Random.NextInt64(20),
        2 => world.Events.Now,
        _ => world.Random.NextInt64(3) * 1_000_000,
    };
}
