using CasPaxos.Changes;
using CasPaxos.Logs;
using CasPaxos.Logs.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Roots;
using CasPaxos.Simulation;
using CasPaxos.Simulation.Coordinating;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.Journals.Tests.Simulated;

/// <summary>A simulated silo or command line, with its threads, its registers and its logs.</summary>
internal sealed class Process : IRegisterClient, IHasParts
{
    private readonly SimulationRandom _random;
    private readonly LogOptions _options;

    public Process(EventQueue events, RegisterStore store, SimulationRandom random, long clockAhead = 0)
    {
        (_random, Threads) = (random, new SimulatedProcess(events, rate: 1));
        Network = new StoreClient(store, new WallClock(Threads, clockAhead));
        Parts = new PartStore(this, this);
        _options = new LogOptions
        {
            Timeout = TimeSpan.FromSeconds(0.6),
            TailBytes = random.Pick([1, 150]),
            InlineBytesMax = 400,
        };
    }

    /// <summary>Raised with each compare-and-swap that this process sends.</summary>
    public event Action<RegisterKey, ReadOnlyMemory<byte>>? Sending;

    public SimulatedProcess Threads { get; }

    public StoreClient Network { get; }

    public PartStore Parts { get; }

    public TimeProvider Time => Network.Time;

    public Log OpenLog(string name) =>
        new LogClient(new LogContext(this, Parts, _options, Threads, _random.NextGuid), coordinator: null).GetLog(name);

    public SystemRecord<T> OpenRecord<T>(string name)
        where T : class =>
        new(async (key, change, stop) => this.AnswerOrThrow(key, await this.ExecuteAsync(key, change, stop)), name);

    public Task PauseAsync(double secondsMax) =>
        Task.Delay(TimeSpan.FromMilliseconds(1 + _random.NextInt64((long)(secondsMax * 1000))), Time);

    public Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (operation.Change is Change.CompareAndSwap swap)
        {
            Sending?.Invoke(key, swap.Payload);
        }

        return Network.ExecuteAsync(key, operation, timeout, cancellationToken);
    }

    public Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default) =>
        Network.ListAsync(query, cancellationToken);

    public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
        Network.ReadPossiblyStaleAsync(key, cancellationToken);

    public Exception ToException(RegisterKey key, Outcome outcome) => Network.ToException(key, outcome);
}
