using CasPaxos.Changes;
using CasPaxos.Registers;

namespace CasPaxos.Simulation.Logs;

/// <summary>
/// Linearizable registers behind a network that loses and delays messages. The other simulations show that the protocol
/// gives such registers.
/// </summary>
internal sealed class RegisterStore(EventQueue events, SimulationRandom random)
{
    private const long Millisecond = TimeSpan.TicksPerMillisecond;

    private static readonly ChangeCatalog Catalog = new();

    private int _restores;

    /// <summary>Raised with each change that is applied.</summary>
    public event Action<RegisterKey, Snapshot>? Changed;

    public SortedDictionary<RegisterKey, Snapshot> Registers { get; } = [];

    /// <summary>The share of the messages that is lost, and the share that is late.</summary>
    public double Faults { get; set; }

    public void Transmit(Action arrive, bool isHeldUp = false)
    {
        var (restores, isLate) = (_restores, isHeldUp || random.Chance(Faults));
        if (!random.Chance(Faults))
        {
            events.After(
                isLate ? random.NextInt64(3000 * Millisecond) : random.NextDelay(Millisecond, 20 * Millisecond),
                () => (restores == _restores ? arrive : null)?.Invoke());
        }
    }

    public Outcome Execute(RegisterKey key, Change change)
    {
        var current = Registers.GetValueOrDefault(key);
        switch (Catalog.Evaluate(change, current))
        {
            case ChangeResult.Refuse refuse:
                return new Outcome.Refused(refuse.Reason, current);
            case ChangeResult.Write write:
                var (creation, version) = current.Exists ? current.ETag : new ETag(random.NextGuid(), events.Executed);
                Registers[key] = current = new(new(creation, version + 1), write.Payload);
                Changed?.Invoke(key, current);
                break;
            case ChangeResult.Delete:
                Registers.Remove(key);
                Changed?.Invoke(key, current = default);
                break;
        }

        return new Outcome.Applied(current.ETag, current) { Position = new(default, events.Executed) };
    }

    public RegisterPage List(ListQuery query)
    {
        var rows = Registers
            .Where(row => row.Key.Text.StartsWith(query.Prefix, StringComparison.Ordinal)
                && !(row.Key <= query.After) && !(row.Key > query.Through))
            .Take(query.Limit)
            .Select(row => new ListedRegister(row.Key, row.Value.ETag)
            {
                Value = query.WithValues ? row.Value.Payload : default,
            })
            .ToList();
        return new RegisterPage(rows, rows.Count == query.Limit ? rows[^1].Key : null);
    }

    /// <summary>
    /// Restores saved registers with or without new creation ids. Later parts survive, as in a restored listing.
    /// </summary>
    public void Restore(IEnumerable<KeyValuePair<RegisterKey, Snapshot>> saved, bool keepsIds)
    {
        _restores++;
        foreach (var (key, state) in saved)
        {
            var creation =
                Registers.TryGetValue(key, out var now) && keepsIds ? now.ETag.CreationId : random.NextGuid();
            Registers[key] = new(new(creation, now.ETag.Version + events.Executed), state.Payload);
        }
    }
}

/// <summary>The registers of a simulated process. A request that has timed out may still be executed.</summary>
internal sealed class StoreClient(RegisterStore store, TimeProvider time) : IRegisterClient
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(0.2);

    public TimeProvider Time => time;

    /// <summary>Its changes are held up, as by a paused silo. Reads get through.</summary>
    public bool ChangesAreLate { get; set; }

    /// <summary>It hears nothing.</summary>
    public bool IsDeaf { get; set; }

    /// <summary>Its requests are lost.</summary>
    public bool IsCutOff { get; set; }

    public async Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default) =>
        await CallAsync(() => store.Execute(key, operation.Change), ChangesAreLate && !operation.Change.IsRead)
            ?? (operation.Change.IsRead
                ? new Outcome.Unavailable("No answer.")
                : new Outcome.Unknown(operation.Id, default, "No answer."));

    public async Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default) =>
        await CallAsync(() => store.List(query), isHeldUp: false) ?? throw new TimeoutException();

    public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
        throw new InvalidOperationException("Logs must not use stale reads.");

    public Exception ToException(RegisterKey key, Outcome outcome) => new TimeoutException();

    private async Task<T?> CallAsync<T>(Func<T> serve, bool isHeldUp)
        where T : class
    {
        var answer = new TaskCompletionSource<T?>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var timer = time.CreateTimer(_ => answer.TrySetResult(null), null, Patience, Timeout.InfiniteTimeSpan);
        if (!IsCutOff)
        {
            store.Transmit(() => Answer(serve()), isHeldUp);
        }

        return await answer.Task;

        void Answer(T result) => store.Transmit(() => _ = !IsDeaf && answer.TrySetResult(result));
    }
}
