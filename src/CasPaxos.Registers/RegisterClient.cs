using CasPaxos.Changes;
using CasPaxos.Erasing;
using CasPaxos.Partitions;
using CasPaxos.Proposers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Background;
using CasPaxos.Registers.Erasing;
using CasPaxos.Registers.Proposers;
using CasPaxos.Registers.Roots;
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
public sealed class RegisterClient : IRegisterClient, IHasParts, IHasEnvironment
{
    /// <summary>
    /// The default time for which a tombstone is kept: 1 hour after the erasing process has first seen it (rule 12). If
    /// an operation is retried later than that, and its register was deleted, its outcome is unknown. It is never
    /// applied twice.
    /// </summary>
    public static readonly TimeSpan TombstoneAgeDefault = TimeSpan.FromHours(1);

    private static readonly ChangeCatalog SystemCatalog = new();

    private readonly ProposerHosts _hosts;
    private readonly ConfigurationSource _configurations;
    private readonly Func<RegisterKey, int> _stripeOf;
    private readonly ChangeCatalog _catalog;
    private readonly RegisterClientOptions _options;
    private readonly TimeProvider _time;
    private readonly RegisterTelemetry _telemetry;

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
    /// Makes a client for slots that are divided into stripes by key. Each stripe of a slot has its own queue, so that
    /// a stripe that does not answer delays no register of another one.
    /// </summary>
    /// <param name="configuration">The configuration with which the client begins.</param>
    /// <param name="stripes">The number of stripes.</param>
    /// <param name="connect">
    /// Returns the acceptors of a configuration for one stripe, by the numbers of the slots; null for a number that no
    /// slot has. Any acceptor of a slot can scan the whole slot.
    /// </param>
    /// <param name="stripeOf">Returns the stripe of a register.</param>
    /// <param name="catalog">The limits and custom changes; null for the built-in ones.</param>
    /// <param name="options">Limits; null for the defaults.</param>
    /// <param name="time">The clock; null for the system clock.</param>
    internal RegisterClient(
        Configuration configuration,
        int stripes,
        Func<Configuration, int, IReadOnlyList<IAcceptor?>> connect,
        Func<RegisterKey, int> stripeOf,
        ChangeCatalog? catalog = null,
        RegisterClientOptions? options = null,
        TimeProvider? time = null)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        _options = options ?? new RegisterClientOptions();
        _options.Validate();
        _telemetry = RegisterTelemetry.Of(_options.HostEnvironment);
        _catalog = catalog ?? new ChangeCatalog();
        _time = time ?? Surroundings.Clock;
        (RunningTime, Memory) = (CasPaxos.RunningTime.Of(_time), new CallMemory(this));
        Counter = new OperationCounter(_time);
        Background = new BackgroundBudget(
            _time, () => Configurations.Stripes[0].Queues.Max(static queue => IDiskAcceptor.DebtOf(queue.Acceptor)));
        (Lister, Slots, Sweeper) = (new Lister(this), new SlotAccess(this), new Sweeper(this));
        Lifetimes = new Lifetimes(this);
        _hosts = new ProposerHosts(NewHost, _options, _time);
        _stripeOf = stripeOf;
        _configurations = new ConfigurationSource(configuration, stripes, connect, _options, RunningTime);
        Parts = new PartStore(this, new PartRegisters(this)) { InlineBytesMax = () => _catalog.PayloadBytesMax };
    }

    /// <inheritdoc/>
    public TimeProvider Time => _time;

    /// <summary>The newest configuration of the cluster that this client knows.</summary>
    public Configuration Configuration => _configurations.Current;

    /// <summary>
    /// Raised for problems that an operator should look at, at most once a minute for each kind. Handlers run in the
    /// middle of an operation, so they must be fast and must not throw.
    /// </summary>
    internal event Action<RegisterAlarm>? Alarmed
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
        var own = ReferenceEquals(operation.Change, operation.OfStorage)
            ? operation
            : operation with { Change = operation.Change.Copy() };
        return ExecuteOwnAsync(key, own, timeout, cancellationToken);
    }

    /// <summary>Does the same as <see cref="ExecuteAsync"/>, for bytes that nobody changes any more.</summary>
    internal Task<Outcome> ExecuteOwnAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        SystemKeys.Refuse(key); // Also throws for default(RegisterKey), which names no register.
        return ExecuteAnyAsync(key, operation, timeout, cancellationToken);
    }

    /// <summary>Applies a change as a new operation, also to one of the <see cref="SystemKeys"/>.</summary>
    internal Task<Outcome> ExecuteAnyAsync(
        RegisterKey key, Change change, TimeSpan? timeout, CancellationToken cancellationToken) =>
        ExecuteAnyAsync(key, NewOperation(change), timeout, cancellationToken);

    internal static Operation NewOperation(Change change) => new(new OperationId(Surroundings.NewGuid()), change);

    internal async Task<Outcome> ExecuteAnyAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        CatalogOf(key).Validate(operation.Change);
        RegisterClientOptions.ThrowIfTooLong(timeout);
        cancellationToken.ThrowIfCancellationRequested();
        using var activity = Telemetry.Source.StartActivity("caspaxos.operation");
        var began = _time.GetTimestamp();

        // The code below does not need the caller's scheduler, and must not keep it busy: it may belong to a grain or
        // to a user interface.
        var outcome = await Lifetimes.ExecuteAsync(key, operation, timeout, cancellationToken)
            .ConfigureAwait(Surroundings.AnyThread);
        outcome = await Lifetimes.AddTimeAsync(key, operation, outcome, cancellationToken);
        outcome = outcome is Outcome.Applied || Configuration.Map is null ? outcome : NameTeam(key, outcome);
        var duration = _time.GetElapsedTime(began);
        _telemetry.Operated(operation.Change, outcome, duration, activity);
        Counter.Add(key, outcome, duration);
        return cancellationToken.IsCancellationRequested && outcome is Outcome.Unknown or Outcome.Unavailable
            ? throw new RegisterCanceledException(key, outcome, cancellationToken)
            : operation.KeepsPacked ? outcome : PackedState.Unpack(key, outcome);
    }

    /// <inheritdoc/>
    public async Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default)
    {
        SystemKeys.Refuse(key);
        var host = _hosts.Find(key);
        return host?.LastSeen is { } seen
            ? PackedState.Unpack(key, new Outcome.Applied(seen.ETag, seen) { Position = host.Position })
            : await this.GetAsync(key, cancellationToken);
    }

    /// <inheritdoc/>
    /// <exception cref="AcceptorUnavailableException">No quorum of acceptors answered.</exception>
    /// <exception cref="RegisterException">A register on which the acceptors disagree could not be read.</exception>
    public Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default) =>
        Lister.ListAsync(query, cancellationToken);

    /// <summary>
    /// Erases a deleted register from all acceptors, however recently it was deleted. If an operation is retried after
    /// that, its outcome is unknown.
    /// </summary>
    /// <param name="key">The register.</param>
    /// <param name="cancellationToken">Stops the erasure. The next call repeats what was not finished.</param>
    internal async Task<ErasureResult> EraseAsync(RegisterKey key, CancellationToken cancellationToken = default)
    {
        SystemKeys.Refuse(key);
        return (await Sweeper.EraseOneAsync(key, tombstone: null, cancellationToken)).Result;
    }

    /// <summary>
    /// Examines all registers with a prefix once. It erases registers that this client has seen deleted for long
    /// enough. It repairs acceptors that lag behind or hold damaged values, and erases rows that hold only a promise.
    /// It does the latter two only if the state is the same as in this client's previous sweep. Only sweeps with the
    /// same prefix can be compared.
    /// </summary>
    /// <param name="prefix">Empty for all.</param>
    /// <param name="tombstoneAge">The minimum age of a tombstone; see <see cref="TombstoneAgeDefault"/>.</param>
    /// <param name="cancellationToken">Stops the sweep.</param>
    /// <remarks>
    /// The rows of the acceptors show what to do. Other registers cost nothing but the scan. Erasing a register needs
    /// every acceptor: while one is down, deletes are still acknowledged, but erasing pauses. Rows that hold only a
    /// promise are erased at each acceptor separately, whether or not the others answer.
    /// </remarks>
    /// <exception cref="AcceptorUnavailableException">No quorum of acceptors answered.</exception>
    public Task<ErasureCounts> EraseDeletedAsync(
        string prefix, TimeSpan tombstoneAge, CancellationToken cancellationToken = default) =>
        Sweeper.EraseDeletedAsync(prefix, tombstoneAge, yieldFor: TimeSpan.Zero, isOwn: null, cancellationToken);

    /// <summary>
    /// Erases deleted registers repeatedly, until it is cancelled. After a failure, the next sweep tries again.
    /// It rests between small batches, so that other operations go first.
    /// </summary>
    /// <param name="tombstoneAge">The minimum age of a tombstone; see <see cref="TombstoneAgeDefault"/>.</param>
    /// <param name="interval">The time from the end of one sweep to the start of the next; above 0.</param>
    /// <param name="swept">Called after each completed sweep; may be null.</param>
    /// <param name="cancellationToken">Ends the sweeps.</param>
    /// <param name="failed">
    /// Called with the exception of each sweep that failed, usually because no quorum answered. The next sweep starts
    /// from the beginning. May be null.
    /// </param>
    public Task EraseInBackgroundAsync(
        TimeSpan tombstoneAge,
        TimeSpan interval,
        Action<ErasureCounts>? swept,
        CancellationToken cancellationToken,
        Action<Exception>? failed = null) =>
        Sweeper.EraseInBackgroundAsync(tombstoneAge, interval, swept, failed, cancellationToken);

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
    internal ProposerStatistics? Statistics(RegisterKey key) =>
        _hosts.Find(key)?.Statistics;

    internal async Task<Outcome> ExecuteUntilAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var (limit, bytes) = (timeout ?? _options.Timeout, CallMemory.BytesOf(operation));
        var (isPatient, spent) = (limit == Deadline.PatientArgument, TimeSpan.Zero);
        var line = Memory.LineOf(key, operation, bytes);
        if (!line.TryTake(bytes))
        {
            var began = RunningTime.GetTimestamp();
            var mayBeRefused = !isPatient && operation.OfStorage is null;
            var wait = Memory.WaitAsync(key, line, bytes, limit, mayBeRefused, cancellationToken);
            if (await wait.ConfigureAwait(Surroundings.AnyThread) is { } reason)
            {
                return operation.RetryPosition is { } since // An earlier request may still take effect (rule 11).
                    ? new Outcome.Unknown(operation.Id, since, reason)
                    : new Outcome.Unavailable(reason);
            }

            spent = RunningTime.GetElapsedTime(began);
        }

        try
        {
            var (host, ticket, task) = _hosts.Submit(key, operation, Demand.Of(operation, isPatient ? null : limit));
            using var end = new Deadline(host, ticket, operation, limit, spent, RunningTime);
            using var stop = cancellationToken.UnsafeRegister(static state => ((Deadline)state!).Cancel(), end);
            return await task.ConfigureAwait(Surroundings.AnyThread);
        }
        finally
        {
            line.Release(bytes);
        }
    }

    /// <summary>The configuration of the cluster, and the connections to its acceptors.</summary>
    internal ConfigurationSource Configurations => _configurations;

    internal ProposerHosts Hosts => _hosts;

    /// <summary>The clock of all waits for answers; see <see cref="CasPaxos.RunningTime"/>.</summary>
    internal TimeProvider RunningTime { get; }

    internal CallMemory Memory { get; }

    internal RegisterClientOptions Options => _options;

    HostEnvironment IHasEnvironment.HostEnvironment => _options.HostEnvironment;

    internal Lifetimes Lifetimes { get; }

    internal Lister Lister { get; }

    internal SlotAccess Slots { get; }

    internal Sweeper Sweeper { get; }

    internal BackgroundBudget Background { get; }

    internal PartStore Parts { get; }

    PartStore IHasParts.Parts => Parts;

    internal OperationCounter Counter { get; }

    /// <summary>The limits of changes.</summary>
    internal ChangeCatalog Catalog => _catalog;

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
                $"The configuration has {first.Slots} replicas, but {acceptors.Count} acceptors were given.",
                nameof(acceptors));
        }

        var known = new Dictionary<Guid, IAcceptor>();
        foreach (var slot in first.All)
        {
            known.Add(first.Incarnations[slot], acceptors[known.Count]);
        }

        return (configuration, _) => [.. configuration.Incarnations.Select((incarnation, slot) =>
            !configuration.All.Contains(slot) ? null : known.GetValueOrDefault(incarnation) ?? new MissingAcceptor(
                $"Replica {slot} joined the cluster after this client was made. Make a new client."))];
    }

    private Outcome NameTeam(RegisterKey key, Outcome outcome)
    {
        return outcome switch
        {
            Outcome.Unavailable failure => failure with { Reason = Name(failure.Reason) },
            Outcome.Unknown failure => failure with { Reason = Name(failure.Reason) },
            _ => outcome,
        };

        string Name(string reason) =>
            $"{reason.TrimEnd('.')}. The register is in {Configuration.For(key).DescribeTeam()}.";
    }

    private ProposerHost NewHost(RegisterKey key) => new(
        key,
        configuration => NewProposer(key, configuration),
        StripeOf(key),
        _hosts,
        _configurations,
        RunningTime);

    internal Proposer NewProposer(RegisterKey key, Configuration configuration) => new(
        key,
        new ProposerId(Surroundings.NewGuid()),
        Microseconds(),
        configuration,
        CatalogOf(key),
        _options.Proposer,
        Surroundings.Random);

    /// <summary>An application's limit for its values must not stop the cluster from describing itself.</summary>
    private ChangeCatalog CatalogOf(RegisterKey key) => SystemKeys.Contains(key) ? SystemCatalog : _catalog;

    internal Stripe StripeOf(RegisterKey key) => _configurations.Stripes[_stripeOf(key)];

    /// <summary>The counter at which a new proposer starts: above all earlier ones, if the clocks are right.</summary>
    internal long Microseconds() => Ballot.CounterAt(_time.GetUtcNow());
}
