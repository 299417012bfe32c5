using System.Text.Json;
using CasPaxos.Orleans.Streaming;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>Splits without silos, for moments that a simulation seldom hits.</summary>
public sealed class QueueOpenerTests
{
    private const string Sample = "tests/integration/CasPaxos.Migration.Tests/Samples/queue-format-2/metadata.json";

    private static readonly QueueName First = new(new ProviderName("s", "p"), 0);

    private readonly TestStore.Memory _store = new();

    [Fact]
    public async Task A_split_fences_a_writer_that_has_taken_over_just_before_the_growth()
    {
        var paused = new PausedClient(_store.Connect());
        using var slow = NewHost(paused);
        using var quick = NewHost(_store.Connect());
        var unaware = await OpenAsync(quick);
        paused.AfterTakeover = async () =>
        {
            unaware = await OpenAsync(quick);
            await new QueueCounts(quick.Logs, First.Provider).RaiseAsync(1, 2, default);
        };

        var split = await OpenAsync(slow);

        Assert.Equal((1, 2), (unaware.Queue.Queues, split.Queue.Queues));
        await Assert.ThrowsAsync<LogConflictException>(() => unaware.Writer.AppendAsync(new LogBatch(new byte[1])));
    }

    [Fact]
    public async Task Metadata_of_format_2_is_read_and_a_later_format_is_refused()
    {
        using var host = NewHost(_store.Connect());
        var metadata = JsonSerializer.Deserialize<Dictionary<string, string>>(
            await File.ReadAllTextAsync(Checkout.PathOf(Sample)))!;
        var log = host.Logs.GetLog(First.Log);

        var queue = new StoredQueue(First, (await log.CreateAsync(metadata)).State);

        Assert.Equal([2, 4], queue.Counts);
        Assert.Equal(new QueuePoint(-27, -108), queue.Checkpoint);
        Assert.Equal(new QueueOrigin(0, "b1c3.78.0", default, new(78, 312)), queue.Origin);
        Assert.Equal([new QueueSplit(4, "86b6.9.86410273000", new(9, 36), new(-27, -108))], queue.Splits);
        Assert.Equal((metadata["origin"], metadata["splits"]), ($"{queue.Origin}", $"{queue.Splits[0]}"));
        Assert.Equal(51, QueueHistories.NumberingOf(queue.Log).NumberOf(-27));
        await log.SetMetadataAsync(new Dictionary<string, string>(metadata) { ["format"] = "3" });
        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => OpenAsync(host));
        Assert.Contains("has format 3", refusal.Message, StringComparison.Ordinal);
    }

    private static StreamHost NewHost(IRegisterClient registers) =>
        new(First.Provider, new() { Queues = 1 }, registers, map: null!, NullLogger.Instance)
        {
            Cluster = "blue",
            Implicit = null,
        };

    private static Task<OpenedQueue> OpenAsync(StreamHost host) =>
        new QueueOpener(host, static _ => Task.CompletedTask).OpenAsync(First, default);

    /// <summary>An opener looks for a growth once before its takeover, and once after it.</summary>
    private sealed class PausedClient(IRegisterClient inner) : DelegatingRegisterClient(inner)
    {
        private int _looks;

        public Func<Task> AfterTakeover { get; set; } = static () => Task.CompletedTask;

        public override async Task<Outcome> ExecuteAsync(
            RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
        {
            var isDue = key.Text.Contains("/growths/", StringComparison.Ordinal) && ++_looks == 2;
            await (isDue ? AfterTakeover() : Task.CompletedTask);
            return await base.ExecuteAsync(key, operation, timeout, cancellationToken);
        }
    }
}
