using CasPaxos.DistributedLock;
using CasPaxos.Testing;
using Medallion.Threading;
using Medallion.Threading.Postgres;

namespace CasPaxos.Coordination.Tests;

/// <summary>What users of DistributedLock rely on. Its own PostgreSQL provider must pass too, as a control.</summary>
public abstract class DistributedLockSuite
{
    private static readonly TimeSpan Brief = TimeSpan.FromMilliseconds(50);

    protected string Name { get; } = $"{Guid.NewGuid()}";

    protected abstract IDistributedLockProvider Provider { get; }

    private IDistributedLock Lock => Provider.CreateLock(Name);

    [Fact]
    public void A_lock_is_exclusive_and_not_reentrant_and_may_be_disposed_twice()
    {
        var mutex = Lock;
        var first = mutex.Acquire();
        Assert.Null(mutex.TryAcquire());
        Assert.Null(mutex.TryAcquire(Brief));
        Assert.Throws<TimeoutException>(() => mutex.Acquire(TimeSpan.Zero));

        first.Dispose();
        using var second = mutex.TryAcquire();
        first.Dispose();

        Assert.NotNull(second);
        Assert.Null(Lock.TryAcquire());
        Assert.Throws<ObjectDisposedException>(() => first.HandleLostToken);
    }

    [Fact]
    public async Task A_wait_ends_with_its_timeout_or_its_token_and_leaves_the_lock_free()
    {
        await using (await Lock.AcquireAsync())
        {
            using var stop = new CancellationTokenSource(Brief);
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Lock.AcquireAsync(null, stop.Token).AsTask());
            await Assert.ThrowsAsync<TimeoutException>(() => Lock.AcquireAsync(Brief).AsTask());
        }

        Assert.ThrowsAny<OperationCanceledException>(() => Lock.TryAcquire(default, new(canceled: true)));
        await using var free = await Lock.AcquireAsync(TimeSpan.FromMinutes(3));
    }

    [Fact]
    public async Task Concurrent_callers_take_turns()
    {
        var (mutex, count) = (Lock, 0);

        await Task.WhenAll(Enumerable.Range(0, 20).Select(async _ =>
        {
            await using var handle = await mutex.AcquireAsync();
            var seen = count;
            await Task.Delay(1);
            count = seen + 1;
        }));

        Assert.Equal(20, count);
    }

    [Fact]
    public void Any_names_are_different_locks_and_invalid_arguments_are_refused()
    {
        string[] names = ["", "a", "A", "\0", "😀", "orleans/a", "\ud800", new('x', 5000), new('x', 5001)];

        var handles = Array.ConvertAll(names, name => Provider.TryAcquireLock(name));

        Assert.All(names, name => Assert.Null(Provider.TryAcquireLock(name)));
        Assert.All(handles, handle => handle!.Dispose());
        Assert.Throws<ArgumentNullException>(() => Provider.CreateLock(null!));
        Assert.Throws<ArgumentOutOfRangeException>(() => Lock.TryAcquire(TimeSpan.FromSeconds(-2)));
        Assert.Throws<ArgumentOutOfRangeException>(() => Lock.Acquire(TimeSpan.FromSeconds(int.MaxValue)));
    }

    [Fact]
    public async Task Readers_share_a_lock_but_do_not_pass_a_waiting_writer()
    {
        var both = ((IDistributedReaderWriterLockProvider)Provider).CreateReaderWriterLock(Name);
        IDistributedSynchronizationHandle[] readers = [both.AcquireReadLock(), await both.AcquireReadLockAsync()];
        Assert.Null(both.TryAcquireWriteLock());
        var writing = both.AcquireWriteLockAsync().AsTask();

        await Eventually.HoldsAsync(async () =>
        {
            await using var reader = await both.TryAcquireReadLockAsync();
            return reader is null;
        });
        Array.ForEach(readers, reader => reader.Dispose());

        await using var writer = await writing;
        Assert.Null(both.TryAcquireReadLock());
    }

    [Fact]
    public Task Synchronous_calls_do_not_need_the_scheduler_that_they_block() => Task.Factory.StartNew(
        () => Lock.Acquire().Dispose(), default, default, new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler)
        .WaitAsync(TimeSpan.FromMinutes(3));

    [Fact]
    public async Task A_handle_reports_its_loss()
    {
        var handle = await Lock.AcquireAsync();
        var lost = handle.HandleLostToken;
        Assert.True(lost is { CanBeCanceled: true, IsCancellationRequested: false });

        await TakeAwayAsync();

        await Eventually.HoldsAsync(() => Task.FromResult(lost.IsCancellationRequested));
        await Record.ExceptionAsync(() => handle.DisposeAsync().AsTask()); // A provider may report the loss here too.
    }

    protected abstract Task TakeAwayAsync();
}

[Collection(nameof(Silos))]
public sealed class CasPaxosProviderTests(Silos silos) : DistributedLockSuite
{
    protected override CasPaxosSynchronizationProvider Provider => new(silos.Get<IRegisterLock>(-1));

    [Fact]
    public void A_semaphore_has_so_many_holders()
    {
        var semaphore = Provider.CreateSemaphore(Name, maxCount: 2);
        using var first = semaphore.Acquire();
        using (semaphore.Acquire())
        {
            Assert.Null(semaphore.TryAcquire());
        }

        using var third = semaphore.Acquire(TimeSpan.Zero);
        Assert.Throws<ArgumentOutOfRangeException>(() => Provider.CreateSemaphore(Name, maxCount: 0));
    }

    protected override Task TakeAwayAsync() => silos.Get<Coordinator>(0).ForceReleaseAsync(Name);
}

[Collection(nameof(Silos))]
public sealed class PostgresProviderTests(Silos silos) : DistributedLockSuite
{
    protected override IDistributedLockProvider Provider => PostgresBinaries.SkipReason is { } missing
        ? throw Xunit.Sdk.SkipException.ForSkip(missing)
        : new PostgresDistributedSynchronizationProvider(
            $"{silos.Postgres.Servers[0].ConnectionString()};Application Name={Name}");

    protected override Task TakeAwayAsync() => silos.Postgres.Servers[0].ExecuteAsync(
        $"SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE application_name = '{Name}'");
}
