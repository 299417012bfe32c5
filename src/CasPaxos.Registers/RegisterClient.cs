using CasPaxos.Changes;
using CasPaxos.Proposers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Proposers;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers;

/// <summary>
/// Registers for applications: linearizable values under keys, stored by a configuration of acceptors. Safe for
/// concurrent use. Share one client in the whole process, so that operations on one register are combined.
/// </summary>
/// <remarks>
/// Every operation ends with an <see cref="Outcome"/> that says exactly what is known. Invalid input throws
/// <see cref="ArgumentException"/> before anything is sent. Cancelling throws <see cref="RegisterCanceledException"/>.
/// It does not undo an accept in flight.
/// </remarks>
#pragma warning disable CA1001 // The semaphore needs no disposal, because its wait handle is never used.
public sealed partial class RegisterClient : IRegisterClient
#pragma warning restore CA1001
{
    private readonly ProposerHosts _hosts;
    private readonly ConfigurationSource _configurations;
    private readonly Func<RegisterKey, int> _shardOf;
    private readonly ChangeCatalog _catalog;
    private readonly RegisterClientOptions _options;
    private readonly TimeProvider _time;
    private readonly ScanQueue _scans;

    /// <summary>Makes a client.</summary>
    /// <param name="configuration">The acceptors' configuration.</param>
    /// <param name="acceptors">
    /// One acceptor for each slot, in the order of the slots. The client does not dispose them. If other acceptors join
    /// the cluster later, this client cannot reach them.
    /// </param>
    /// <param name="catalog">The size limit and the custom changes; null for the defaults.</param>
    /// <param name="options">Limits; null for the defaults.</param>
    /// <param name="time">The clock; null for the system clock.</param>
    /// <exception cref="ArgumentException">
    /// An option is out of range, or the number of acceptors differs from the number of slots.
    /// </exception>
    public RegisterClient(
        Configuration configuration,
        IReadOnlyList<IAcceptor> acceptors,
        ChangeCatalog? catalog = null,
        RegisterClientOptions? options = null,
        TimeProvider? time = null)
        : this(configuration, 1, Fixed(configuration, acceptors), static _ => 0, catalog, options, time)
    {
    }

    /// <summary>
    /// Makes a client for slots that are divided into shards by key. Each shard of a slot has its own queue, so that a
    /// shard that does not answer delays no register of another one.
    /// </summary>
    /// <param name="configuration">The configuration with which the client begins.</param>
    /// <param name="shards">The number of shards.</param>
    /// <param name="connect">
    /// Returns the acceptors of a configuration for one shard, by the numbers of the slots; null for a number that no
    /// slot has. Any acceptor of a slot can scan the whole slot.
    /// </param>
    /// <param name="shardOf">Returns the shard of a register.</param>
    /// <param name="catalog">The limits and custom changes; null for the built-in ones.</param>
    /// <param name="options">Limits; null for the defaults.</param>
    /// <param name="time">The clock; null for the system clock.</param>
    internal RegisterClient(
        Configuration configuration,
        int shards,
        Func<Configuration, int, IReadOnlyList<IAcceptor?>> connect,
        Func<RegisterKey, int> shardOf,
        ChangeCatalog? catalog = null,
        RegisterClientOptions? options = null,
        TimeProvider? time = null)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        _options = options ?? new RegisterClientOptions();
        _options.Validate();
        _catalog = catalog ?? new ChangeCatalog();
        _time = time ?? TimeProvider.System;
        Counter = new OperationCounter(_time);
        _scans = new ScanQueue(_options.ScansMax, _time);
        _hosts = new ProposerHosts(NewHost, _options, _time);
        _shardOf = shardOf;
        _configurations = new ConfigurationSource(configuration, shards, connect, _options, _time);
    }

    /// <inheritdoc/>
    public TimeProvider Time => _time;

    /// <summary>The newest configuration of the cluster that this client knows.</summary>
    public Configuration Configuration => _configurations.Current;

    /// <summary>
    /// Raised for problems that an operator should look at, at most once a minute for each kind. Handlers run in the
    /// middle of an operation, so they must be fast and must not throw.
    /// </summary>
    public event Action<RegisterAlarm>? Alarmed
    {
        add => _hosts.Alarms.Raised += value;
        remove => _hosts.Alarms.Raised -= value;
    }

    /// <inheritdoc/>
    /// <remarks>
    /// Cost: see docs/benchmarks.md. A warm change costs one round trip and one flush for each acceptor.
    /// </remarks>
    public Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(operation);

        // Copy the bytes once, before anything else. From here on, answers to others may refer to them (rule 23).
        var own = operation with { Change = operation.Change.Copy() };
        return ExecuteOwnAsync(key, own, timeout, cancellationToken);
    }

    /// <summary>Does the same as <see cref="ExecuteAsync"/>, for bytes that nobody changes any more.</summary>
    internal Task<Outcome> ExecuteOwnAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        SystemKeys.Refuse(key); // Also throws for default(RegisterKey), which names no register.
        return ExecuteAnyAsync(key, operation, timeout, cancellationToken);
    }

    private async Task<Outcome> ExecuteAnyAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        CatalogOf(key).Validate(operation.Change);
        RegisterClientOptions.ThrowIfTooLong(timeout);
        cancellationToken.ThrowIfCancellationRequested();
        using var activity = Telemetry.Source.StartActivity("caspaxos.operation");
        var began = _time.GetTimestamp();

        // The code below does not need the caller's scheduler, and must not keep it busy: it may belong to a grain or
        // to a user interface.
        var outcome = await ExecuteUntilAsync(key, operation, timeout, cancellationToken).ConfigureAwait(false);
        var duration = _time.GetElapsedTime(began);
        Telemetry.Operated(operation.Change, outcome, duration, activity);
        Counter.Add(key, outcome, duration);
        return cancellationToken.IsCancellationRequested && outcome is Outcome.Unknown or Outcome.Unavailable
            ? throw new RegisterCanceledException(key, outcome, cancellationToken)
            : outcome;
    }

    /// <inheritdoc/>
    public async Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default)
    {
        SystemKeys.Refuse(key);
        var host = _hosts.Find(key);
        return host?.LastSeen is { } seen
            ? new Outcome.Applied(seen.ETag, seen) { Position = host.Position }
            : await this.GetAsync(key, cancellationToken);
    }

    /// <inheritdoc/>
    public Exception ToException(RegisterKey key, Outcome outcome) => outcome switch
    {
        Outcome.Unknown unknown => new RegisterOutcomeUnknownException(key, unknown),
        Outcome.Unavailable unavailable => new RegisterUnavailableException(key, unavailable),
        Outcome.Refused { Reason: RefusalReason.Fenced } fenced => new RegisterFencedException(key, fenced),
        Outcome.Faulted faulted => new InvalidOperationException("The change threw an exception.", faulted.Exception),
        _ => throw new ArgumentException($"{outcome} is not a failure.", nameof(outcome)),
    };

    /// <summary>
    /// Counts of what the proposer of a register has done, for tests and tools; null if it is not remembered.
    /// </summary>
    public ProposerStatistics? Statistics(RegisterKey key) =>
        _hosts.Find(key)?.Statistics;

    private async Task<Outcome> ExecuteUntilAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        // After a pause of this process, the time may already be over. A timer would refuse a negative time.
        var longest = timeout ?? _options.Timeout;
        longest = longest < TimeSpan.Zero ? TimeSpan.Zero : longest;
        var (host, ticket, task) = Submit(key, operation);
        if (task.IsCompleted)
        {
            return await task.ConfigureAwait(false);
        }

        using var call = new Call(host, ticket, longest, _time);
        using var registration = cancellationToken.UnsafeRegister(static state => ((Call)state!).Cancel(), call);
        return await task.ConfigureAwait(false);
    }

    /// <summary>The configuration of the cluster, and the connections to its acceptors.</summary>
    internal ConfigurationSource Configurations => _configurations;

    /// <summary>
    /// The position on which the acceptors last agreed here, tombstones included; null if it is not remembered.
    /// </summary>
    internal Position? Position(RegisterKey key) => _hosts.Find(key)?.Position;

    /// <summary>Connects to acceptors that were given once.</summary>
    private static Func<Configuration, int, IReadOnlyList<IAcceptor?>> Fixed(
        Configuration first, IReadOnlyList<IAcceptor> acceptors)
    {
        ArgumentNullException.ThrowIfNull(first);
        ArgumentNullException.ThrowIfNull(acceptors);
        if (acceptors.Count != first.Slots)
        {
            throw new ArgumentException(
                $"The configuration has {first.Slots} slots, but {acceptors.Count} acceptors were given.",
                nameof(acceptors));
        }

        var known = new Dictionary<Guid, IAcceptor>();
        foreach (var slot in first.All)
        {
            known.Add(first.Incarnations[slot], acceptors[known.Count]);
        }

        return (configuration, _) => [.. configuration.Incarnations.Select((incarnation, slot) =>
            !configuration.All.Contains(slot) ? null : known.GetValueOrDefault(incarnation) ?? new MissingAcceptor(
                $"Slot {slot} joined the cluster after this client was made. Make a new client."))];
    }

    private (ProposerHost Host, long Ticket, Task<Outcome> Outcome) Submit(RegisterKey key, Operation operation)
    {
        while (true)
        {
            var host = _hosts.Use(key);
            if (host.Submit(operation) is (var ticket, var outcome))
            {
                return (host, ticket, outcome);
            }

            _hosts.Forget(key, host); // Retired between the two lines above.
        }
    }

    private ProposerHost NewHost(RegisterKey key) => new(
        key,
        configuration => NewProposer(key, configuration),
        ShardOf(key),
        _hosts,
        _configurations,
        _time);

    private Proposer NewProposer(RegisterKey key, Configuration configuration) => new(
        key,
        new ProposerId(Guid.NewGuid()),
        Microseconds(),
        configuration,
        CatalogOf(key),
        _options.Proposer,
        Random.Shared);

    /// <summary>An application's limit for its values must not stop the cluster from describing itself.</summary>
    private ChangeCatalog CatalogOf(RegisterKey key) => SystemKeys.Contains(key) ? new ChangeCatalog() : _catalog;

    private Shard ShardOf(RegisterKey key) => _configurations.Shards[_shardOf(key)];

    /// <summary>The counter at which a new proposer starts: above all earlier ones, if the clocks are right.</summary>
    private long Microseconds() => Ballot.CounterAt(_time.GetUtcNow());

    /// <summary>
    /// The time limit of one operation. If the operation still waits for admission, it ends a little early, with the
    /// answer that nothing was sent. An attempt that begins so late might not end in time.
    /// </summary>
    private sealed class Call : IDisposable
    {
        private readonly Lock _gate = new();
        private readonly ProposerHost _host;
        private readonly long _ticket;
        private readonly TimeSpan _longest;
        private readonly TimeProvider _time;
        private readonly long _began;
        private readonly ITimer _timer;

        public Call(ProposerHost host, long ticket, TimeSpan longest, TimeProvider time)
        {
            (_host, _ticket, _longest, _time, _began) = (host, ticket, longest, time, time.GetTimestamp());
            lock (_gate) // The timer may fire before it is assigned.
            {
                _timer = time.CreateTimer(
                    static state => ((Call)state!).TimerFired(), this, Up(longest / 2), Timeout.InfiniteTimeSpan);
            }
        }

        public void Cancel() => _host.Abandon(_ticket, $"The caller cancelled.{Last()}");

        public void Dispose() => _timer.Dispose();

        private void TimerFired()
        {
            var left = _longest - _time.GetElapsedTime(_began);
            if (left <= TimeSpan.Zero)
            {
                _host.Abandon(_ticket, $"No quorum answered within {_longest.TotalSeconds:0.###} s.{Last()}");
                return;
            }

            var reserve = _host.Admission.Reserve(_longest);
            if (left <= reserve)
            {
                _host.AbandonUnsent(_ticket, _host.Admission.Reason());
                WakeIn(left);
            }
            else
            {
                WakeIn(left - reserve);
            }
        }

        private void WakeIn(TimeSpan delay)
        {
            lock (_gate)
            {
                _timer.Change(Up(delay), Timeout.InfiniteTimeSpan);
            }
        }

        // Rounded up, because a timer that fires too early would only be set again.
        private static TimeSpan Up(TimeSpan delay) =>
            TimeSpan.FromMilliseconds(Math.Ceiling(delay.TotalMilliseconds));

        private string Last() => _host.LastFailure is { } failure ? $" Last failure: {failure}" : "";
    }
}
