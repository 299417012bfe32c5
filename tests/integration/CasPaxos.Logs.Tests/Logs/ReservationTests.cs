using CasPaxos.Changes;
using CasPaxos.Logs.Rules;
using CasPaxos.Logs.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;
using CasPaxos.Testing;
using static CasPaxos.Logs.Tests.Logs.MemoryLogs;

namespace CasPaxos.Logs.Tests.Logs;

/// <summary>The commit of an uploaded batch announces the next one, as in the queues of streams.</summary>
public sealed class ReservationTests
{
    private const int Small = 1000;
    private const int Medium = 100_000;
    private const int Large = 200_000;

    private readonly MemoryLogs _cluster = new();
    private readonly Calendar _time = new();
    private readonly Log _log;
    private LogWriter? _writer;

    public ReservationTests() =>
        _log = new LogClient(_cluster.NewRegisters(_time), new() { ReservesUploads = true }).GetLog("log");

    private LogRoot Root => _writer!.State!.Root;

    [Fact]
    public async Task A_busy_writer_changes_the_root_once_for_a_batch_and_sends_each_byte_once()
    {
        int[] sizes = [Large, Large, Medium, Medium, 450_000, Large, 900_000, Medium];
        await AppendAsync(sizes[0]);
        var changes = Root.Changes;

        await AppendAsync(sizes[1..]);

        Assert.Equal(sizes.Length - 1, Root.Changes - changes);
        Assert.All(_cluster.Acceptors, acceptor => Assert.InRange(acceptor.Counts.Bytes, 0, sizes.Sum() * 1.05));
        Assert.Equal(Numbers(0, sizes.Length), await TextsAsync(_cluster.Open()));
    }

    [Fact]
    public async Task The_root_of_a_busy_writer_fits_into_a_lowered_limit_for_values()
    {
        var registers = _cluster.NewRegisters(catalog: new ChangeCatalog(payloadBytesMax: 128 * 1024));
        var log = new LogClient(registers, new() { ReservesUploads = true }).GetLog("log");
        var writer = await log.TakeOverAsync();

        foreach (var (index, bytes) in Enumerable.Repeat(50_000, 8).Concat([70_000, 70_000, 131_000]).Index())
        {
            await writer.AppendAsync(Numbered(index, bytes: bytes));
        }

        Assert.Equal(Numbers(0, 11), await TextsAsync(_cluster.Open()));
    }

    [Fact]
    public async Task The_uploads_of_a_queue_leave_room_for_other_large_values()
    {
        var held = new HeldRegisters(PartStore.Of(_cluster.Registers).Registers, PartKeys.StemOf(LogKeys.Of("queue")));
        var parts = new PartStore(_cluster.Registers, held);
        var queue = await Open("queue", new() { ReservesUploads = true }).TakeOverAsync();
        var other = await Open("other", new()).TakeOverAsync();
        var uploading = queue.AppendAsync(Numbered(0, bytes: 900_000));
        await Eventually.HoldsAsync(() => Task.FromResult(held.Waiting == ReservationRules.ChunksMax));

        await other.AppendAsync(Numbered(0, bytes: 900_000)).WaitAsync(TimeSpan.FromMinutes(1));

        Assert.False(uploading.IsCompleted);
        held.Release();
        await uploading;
        Assert.Equal(["0"], await TextsAsync(_cluster.Open("queue")));

        Log Open(string name, LogOptions options) => new LogClient(
            new LogContext(_cluster.Registers, parts, options, TaskScheduler.Default, Guid.NewGuid), coordinator: null)
            .GetLog(name);
    }

    [Fact]
    public async Task A_writer_returns_to_one_round_when_its_batches_fit_into_the_root_again()
    {
        Assert.Equal([false, true], await AppendAsync(Medium, Large));

        Assert.Equal([true, true, true, true, false], await AppendAsync(Medium, Medium, Medium, Medium, Medium));
        Assert.Equal([true, false, false], await AppendAsync(Large, Small, Medium));
        Assert.Empty(Root.Uploads);
    }

    [Theory]
    [InlineData(Medium, 2, false, 1)]
    [InlineData(Large, 2, true, 1)]
    [InlineData(Large, 3600, true, 2)]
    [InlineData((ReservationRules.ChunksMax * Manifest.ChunkBytes) + 1, 0, true, 2)]
    public async Task A_batch_takes_a_reservation_only_if_its_size_and_the_pause_allow(
        int bytes, int pauseSeconds, bool isUploaded, int changes)
    {
        await AppendAsync(Large);
        var before = Root.Changes;
        _time.Now += TimeSpan.FromSeconds(pauseSeconds);

        Assert.Equal([isUploaded], await AppendAsync(bytes));

        Assert.Equal(changes, Root.Changes - before);
        Assert.Equal(1 + (isUploaded ? Manifest.CountOf(bytes) : 0), await CountChunksAsync());
        Assert.Equal(Numbers(0, 2), await TextsAsync(_cluster.Open()));
    }

    [Fact]
    public async Task Rule_40_A_batch_is_uploaded_again_if_its_reservation_has_ended()
    {
        await AppendAsync(Large);
        var ended = Root.Uploads.Single().Chunks!.Value;
        _writer = await _log.TakeOverAsync();

        await AppendAsync(Large);

        Assert.True(Root.Tail[^1].Content.Manifest?.First > ended.Last);
        await Eventually.ReachedAsync(CountChunksAsync, static chunks => chunks == 2);
        Assert.Equal(Numbers(0, 2), await TextsAsync(_cluster.Open()));
    }

    [Fact]
    public async Task Rule_40_An_unused_reservation_does_not_keep_later_chunks_from_being_trimmed()
    {
        await AppendAsync(Large, Medium, Small, Large);

        await _log.TrimAsync(_writer!.State!, Root.Next);
        await AppendAsync(Large);

        await Eventually.ReachedAsync(CountChunksAsync, static chunks => chunks == 1);
        Assert.Equal(["4"], await TextsAsync(_cluster.Open(), from: 4));
    }

    [Fact]
    public async Task A_listing_ends_although_batches_leave_reserved_chunks_unused()
    {
        await AppendAsync(Large);
        var lines = new List<ExportLine>();

        await foreach (var page in Exporter.ReadAsync(_cluster.Registers, "", after: null, new Pace(_time)))
        {
            lines.AddRange(page);
            await AppendAsync(Large, Small, Large);
        }

        Assert.NotNull(Assert.Single(lines, static line => line.Key == LogKeys.Of("log").Text).Value);
        Assert.Single(Root.Chunks);
    }

    /// <summary>Appends one batch for each size. Returns for each whether it was uploaded.</summary>
    private async Task<List<bool>> AppendAsync(params int[] sizes)
    {
        _writer ??= await _log.TakeOverAsync();
        var uploaded = new List<bool>();
        foreach (var bytes in sizes)
        {
            await _writer.AppendAsync(Numbered(Root.Next, bytes: bytes));
            uploaded.Add(Root.Batches.Last().Content.Manifest is not null);
        }

        return uploaded;
    }

    private async Task<int> CountChunksAsync() => (await PartsAsync(_cluster.Registers, _log))
        .Count(key => PartKeys.TryParse(key, out var part, out _) && part.Id == Root.ChunkId);

    /// <summary>Holds the operations on keys with a prefix until they are released.</summary>
    private sealed class HeldRegisters(IRegisterClient registers, string prefix) : IRegisterClient
    {
        private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _waiting;

        public TimeProvider Time => registers.Time;

        public int Waiting => Volatile.Read(ref _waiting);

        public void Release() => _released.SetResult();

        public async Task<Outcome> ExecuteAsync(
            RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
        {
            if (key.Text.StartsWith(prefix, StringComparison.Ordinal))
            {
                Interlocked.Increment(ref _waiting);
                await _released.Task;
            }

            return await registers.ExecuteAsync(key, operation, timeout, cancellationToken);
        }

        public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
            registers.ReadPossiblyStaleAsync(key, cancellationToken);

        public Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default) =>
            registers.ListAsync(query, cancellationToken);

        public Exception ToException(RegisterKey key, Outcome outcome) => registers.ToException(key, outcome);
    }

    /// <summary>Its timers are real, but only a test changes the time of day.</summary>
    private sealed class Calendar : TimeProvider
    {
        public DateTimeOffset Now { get; set; } = DateTimeOffset.UtcNow;

        public override DateTimeOffset GetUtcNow() => Now;
    }
}
