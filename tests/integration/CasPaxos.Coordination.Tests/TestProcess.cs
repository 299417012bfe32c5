using System.Collections.Concurrent;
using System.Text;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;

namespace CasPaxos.Coordination.Tests;

/// <summary>Three acceptors in memory, and the processes that use them.</summary>
public abstract class MemoryCluster : IDisposable
{
    protected static readonly RegisterKey Key = new("key");
    protected static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly List<IDisposable> _started = [];
    private readonly Configuration _configuration =
        Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()]);

    protected MemoryCluster() => Registers = Connect(Acceptors);

    protected MemoryAcceptor[] Acceptors { get; } = [new(), new(), new()];

    protected RegisterClient Registers { get; }

    public static byte[] Bytes(object value) => Encoding.UTF8.GetBytes($"{value}");

    public void Dispose()
    {
        GC.SuppressFinalize(this);
        _started.ForEach(static one => one.Dispose());
    }

    /// <summary>Starts many calls without the context of xunit, which is slow with many continuations.</summary>
    protected static Task<T[]> ManyAsync<T>(int count, Func<int, Task<T>> call)
    {
        SynchronizationContext.SetSynchronizationContext(null);
        return Task.WhenAll(Enumerable.Range(0, count).Select(call));
    }

    protected RegisterClient Connect(IAcceptor[] acceptors) =>
        new(_configuration, acceptors, options: new RegisterClientOptions { Timeout = Patience });

    private protected TestProcess Start()
    {
        var process = new TestProcess(Registers);
        _started.Add(process.Locks);
        return process;
    }

    private protected static Task QueuedAsync(TestProcess process, int entries) =>
        Eventually.HoldsAsync(async () => (await process.Locks.ReadLockAsync("lock")).Count == entries);
}

/// <summary>A process whose clock a test can advance. Its session is so long that nothing expires by itself.</summary>
internal sealed class TestProcess : TimeProvider, IRegisterClient
{
    public static readonly TimeSpan Duration = TimeSpan.FromDays(1);

    private readonly IRegisterClient _registers;
    private long _skipped;
    private volatile TaskCompletionSource? _outage;

    public TestProcess(IRegisterClient registers)
    {
        _registers = registers;
        Locks = new(this, new() { SessionDuration = Duration, WatchInterval = TimeSpan.FromMilliseconds(10) });
    }

    public Coordinator Locks { get; }

    public TimeProvider Time => this;

    /// <summary>The keys of its changes.</summary>
    public ConcurrentQueue<string> Writes { get; } = [];

    /// <summary>The keys of its reads.</summary>
    public ConcurrentQueue<string> Reads { get; } = [];

    /// <summary>Gets each change of a lock, and decides whether and when to execute it.</summary>
    public Func<Func<Task<Outcome>>, Task<Outcome>>? Network { get; set; }

    /// <summary>Gets each outcome, and returns the one that the process learns.</summary>
    public Func<RegisterKey, Changes.Change, Outcome, Outcome>? Answer { get; set; }

    /// <summary>Holds all requests until <see cref="Reconnect"/>. None times out.</summary>
    public void CutOff() => _outage = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Reconnect() => _outage?.SetResult();

    public void Skip(double durations) =>
        Interlocked.Add(ref _skipped, (long)(durations * Duration.TotalSeconds * TimestampFrequency));

    public override long GetTimestamp() => base.GetTimestamp() + Volatile.Read(ref _skipped);

    public override DateTimeOffset GetUtcNow() => throw new InvalidOperationException("The time of day can jump.");

    /// <summary>Makes the session send a heartbeat now, as it does after a wait for a lock.</summary>
    public async Task BeatAsync()
    {
        var name = $"{Guid.NewGuid()}";
        var (first, second) = (await Locks.AcquireAsync(name), Locks.AcquireAsync(name));
        await Eventually.HoldsAsync(async () => second.IsCompleted || (await Locks.ReadLockAsync(name)).Count == 2);
        await first.DisposeAsync();
        await (await second).DisposeAsync();
    }

    public Task<Outcome> ExecuteAsync(RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken stop)
    {
        if (operation.Change.IsRead)
        {
            Reads.Enqueue(key.Text);
            return SendAsync();
        }

        Writes.Enqueue(key.Text);
        return operation.Change is Changes.Change.Custom && Network is { } network ? network(SendAsync) : SendAsync();

        async Task<Outcome> SendAsync()
        {
            await (_outage?.Task.WaitAsync(stop) ?? Task.CompletedTask).ConfigureAwait(false);
            var outcome = await _registers.ExecuteAsync(key, operation, timeout: null, stop).ConfigureAwait(false);
            return Answer?.Invoke(key, operation.Change, outcome) ?? outcome;
        }
    }

    public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken stop) =>
        throw new NotSupportedException();

    public Task<RegisterPage> ListAsync(ListQuery query, CancellationToken stop) => _registers.ListAsync(query, stop);

    public Exception ToException(RegisterKey key, Outcome outcome) => _registers.ToException(key, outcome);
}

/// <summary>Reads the events of a watch as text.</summary>
internal sealed class Watcher(IAsyncEnumerable<WatchEvent> events)
{
    private readonly IAsyncEnumerator<WatchEvent> _events = events.GetAsyncEnumerator();

    public Position Position => ((WatchEvent.Changed)_events.Current).Position;

    public async Task<string> NextAsync()
    {
        Assert.True(await _events.MoveNextAsync().AsTask().WaitAsync(TimeSpan.FromMinutes(3)));
        return _events.Current is WatchEvent.Changed(var key, var state, _)
            ? $"{key}={(state.Exists ? Encoding.UTF8.GetString(state.Payload.Span) : "absent")}"
            : "synced";
    }
}
