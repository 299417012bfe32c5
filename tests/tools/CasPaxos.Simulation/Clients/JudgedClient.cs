using CasPaxos.Checker;
using CasPaxos.Registers;
using CasPaxos.Registers.Proposers;
using CasPaxos.Testing.Load;

namespace CasPaxos.Simulation.Clients;

/// <summary>
/// A shipped <see cref="RegisterClient"/> in a process of its own. It records the history, and judges what holds in
/// every workload: calls end in time, memory stays within its budget, and nothing is left over.
/// </summary>
internal sealed class JudgedClient
{
    /// <summary>No value of a workload is larger. A single one may exceed each limit.</summary>
    public const int ValueBytesMax = 8192;

    private readonly ClientWorld _world;
    private readonly RegisterClient _client;
    private readonly int _ownTimers;

    public JudgedClient(
        ClientWorld world, string name, ModelledStore[] stores, RegisterClientOptions options, double skew = 0)
    {
        (_world, Name, Process) = (world, name, new ClientProcess(world, skew));
        var configuration = Configuration.Majority(IdOf(0), epoch: 1, stores.Select(static (_, i) => IdOf(i + 1)));
        var before = Surroundings.Simulated;
        Surroundings.Simulated = Process;
        _client = new RegisterClient(
            configuration,
            [.. stores.Select(store => new StoreConnection(world, name, store, options))],
            options: options);
        Surroundings.Simulated = before;
        _ownTimers = Process.Timers;

        static Guid IdOf(int number) => new(number + 1, 0, 0, new byte[8]);
    }

    /// <summary>Judges a client that runs beside other work. Only its own timers and the pulse may last.</summary>
    public JudgedClient(ClientWorld world, string name, ClientProcess process, Func<RegisterClient> create)
    {
        _ = process.RunningTime;
        var others = process.Timers - 1;
        (_world, Name, Process, _client) = (world, name, process, create());
        _ownTimers = process.Timers - others;
    }

    public RegisterClient Registers => _client;

    public string Name { get; }

    public ClientProcess Process { get; }

    private Admission Admission => _client.Configurations.Stripes[0].Admission;

    /// <summary>Returns the options of a silo. None of them may depend on the memory of this machine.</summary>
    public static RegisterClientOptions OptionsFor(long memoryBytes, bool hasGrains)
    {
        var memory = new MemoryBudget(memoryBytes);
        return new()
        {
            Hop = hasGrains ? "grain" : "store",
            OverdueAfter = hasGrains ? TimeSpan.FromSeconds(1) : null,
            Memory = memory,
            BatchBytesMax = memory.BatchBytes,
            ProposerBytesMax = memory.ProposerBytes,
            ProposerIdleMax = TimeSpan.FromSeconds(20),
        };
    }

    /// <summary>Runs an operation. Call it on <see cref="Process"/>.</summary>
    /// <param name="key">The register.</param>
    /// <param name="operation">The operation.</param>
    /// <param name="timeout">The time of each request.</param>
    /// <param name="retries">How often it is sent again while its outcome is unknown.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task<Outcome> ExecuteAsync(
        RegisterKey key,
        Operation operation,
        TimeSpan timeout,
        int retries = 0,
        CancellationToken cancellationToken = default)
    {
        // If the process dies, the operation stays in the history like this.
        var (place, asked) = (_world.History.Count, Histories.Asked(operation.Change));
        _world.History.Add(
            new(Name, key.Text, asked, HistoryOutcome.Unknown.Instance, _world.Stamp(), HistoryOperation.NeverEnded));
        var outcome = await RequestAsync(key, operation, timeout, cancellationToken);
        for (; retries > 0 && outcome is Outcome.Unknown open && !cancellationToken.IsCancellationRequested; retries--)
        {
            outcome = await RequestAsync(key, operation.Retry(open.RetryPosition), timeout, cancellationToken);
        }

        var answered = Histories.Answered(outcome);
        _world.History[place] = _world.History[place] with { Outcome = answered, End = _world.Stamp() };
        _world.Hash(key, outcome is Outcome.Applied applied ? applied.ETag.CreationId.GetHashCode() : 0);
        if (_world.Lines is not null)
        {
            var reason = (outcome as Outcome.Unavailable)?.Reason ?? (outcome as Outcome.Unknown)?.Reason;
            _world.Note("note", $"{Name}: {asked.GetType().Name} of {key} is {outcome.GetType().Name}. {reason}", key);
        }

        return outcome;
    }

    /// <summary>True if shipped code makes further clients in this process, whose idle timers stay.</summary>
    public bool HasFurtherClients { get; set; }

    /// <summary>Call it when all calls have ended. It waits until the client should have forgotten them.</summary>
    public async Task CheckLeftoversAsync()
    {
        await _world.SleepAsync((2 * _client.Options.ProposerIdleMax.TotalSeconds) + 10);
        var (waiting, inside, attemptBytes) = Admission.Load;
        (string What, long Count)[] leftovers =
        [
            ("waiting attempts", waiting), ("permits", inside), ("bytes of attempts", attemptBytes),
            ("bytes of calls", _client.Memory.HeldBytes), ("bytes of proposers", _client.Hosts.Bytes),

            // With shards, a client makes further admissions as it goes. Each has a timer for as long as it exists.
            ("timers", _client.Configuration.Map is null && !HasFurtherClients ? Process.Timers - _ownTimers : 0),
        ];
        foreach (var (what, count) in leftovers.Where(static one => one.Count != 0))
        {
            _world.Violate($"{Name} is idle, but {count} {what} are left over");
        }
    }

    private async Task<Outcome> RequestAsync(
        RegisterKey key, Operation operation, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var (began, longest) = (_world.Now, Deadline.Longest(timeout).TotalSeconds);
        Outcome outcome;
        try
        {
            var call = _client.ExecuteAsync(key, operation, timeout, cancellationToken);
            CheckBudget();
            outcome = await call;
        }
        catch (RegisterCanceledException cancelled)
        {
            outcome = cancelled.Outcome;
        }

        if (_world.Now - began > longest + 0.1 && began >= Process.DisturbedUntil)
        {
            _world.Violate($"a call with {longest:0.##} s has taken {_world.Now - began:0.##} s", key.Text);
        }

        return outcome;
    }

    private void CheckBudget()
    {
        // The shares of docs/reference/capacity.md: large and small operations, activations and sessions.
        var (memory, single) = (_client.Options.Memory, 4 * ValueBytesMax);
        var (held, (_, inside, attemptBytes)) = (_client.Memory.HeldBytes, Admission.Load);
        if (held > (2.25 * memory.OperationBytes) + single)
        {
            _world.Violate($"calls hold {held} bytes in a process with {memory.TotalBytes}");
        }

        if (inside > _client.Options.AttemptsMax
            || attemptBytes > memory.AttemptBytes + (4 * memory.UnknownRecordBytes) + single)
        {
            _world.Violate($"{inside} attempts with {attemptBytes} bytes exceed their limits");
        }
    }
}
