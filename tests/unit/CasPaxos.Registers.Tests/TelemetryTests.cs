using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;

namespace CasPaxos.Registers.Tests;

/// <summary>The measurements and spans of the registers.</summary>
public sealed class TelemetryTests : IDisposable
{
    private readonly ConcurrentBag<Activity> _spans = [];
    private readonly ActivityTraceId _trace = ActivityTraceId.CreateRandom();
    private readonly Meter _meter = new(Telemetry.Name);
    private readonly HostMetrics _metrics;
    private readonly RegisterClientOptions _options;
    private readonly ActivityListener _activities;

    public TelemetryTests()
    {
        _options = new() { HostEnvironment = new(new(_meter)) };
        _metrics = HostMetrics.Of(_meter);
        _activities = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == Telemetry.Name,
            Sample = (ref options) =>
                options.TraceId == _trace ? ActivitySamplingResult.AllDataAndRecorded : ActivitySamplingResult.None,
            ActivityStopped = _spans.Add,
        };
        ActivitySource.AddActivityListener(_activities);
    }

    [Fact]
    public async Task An_operation_is_measured_by_kind_and_outcome_and_names_no_key()
    {
        var client = NewClient(out _);
        var key = new RegisterKey("a-key-that-must-not-show");

        await client.PutAsync(key, "1"u8.ToArray());
        await client.CreateAsync(key, "2"u8.ToArray());
        await client.GetAsync(key);
        await client.GetSealedAsync(key);

        var kinds = Tagged(Telemetry.OperationDuration).Select(tags => $"{tags["kind"]} {tags["outcome"]}");
        Assert.Equal(["create refused", "put applied", "read applied", "sealed-read applied"], kinds.Order());
        Assert.DoesNotContain(
            _metrics.Recorded().SelectMany(measured => measured.Tags, (_, tag) => tag.Value),
            value => value?.ToString()?.Contains(key.Text, StringComparison.Ordinal) == true);
    }

    [Fact]
    public async Task Rounds_are_counted_and_a_warm_change_is_a_one_round_trip()
    {
        var client = NewClient(out _);
        var key = new RegisterKey("rounds");

        await client.IncrementAsync(key);
        await client.IncrementAsync(key);

        Assert.Equal(1, Sum(Telemetry.Rounds, "phase", "prepare"));
        Assert.Equal(2, Sum(Telemetry.Rounds, "phase", "accept"));
        Assert.Equal(1, Sum(Telemetry.OneRoundTrips));
    }

    [Fact]
    public async Task Batches_are_measured_for_every_slot_and_the_queues_are_empty_at_the_end()
    {
        var client = NewClient(out _);

        await client.PutAsync(new RegisterKey("batches"), "1"u8.ToArray());
        await Wait.UntilAsync(() => Tagged(Telemetry.BatchSize).DistinctBy(tags => (int)tags["slot"]!).Count() == 3
            && Sum(Telemetry.QueueLength) == 0); // Any slot may answer after the quorum.

        Assert.Equal([0, 1, 2], Tagged(Telemetry.BatchSize).Select(tags => (int)tags["slot"]!).Distinct().Order());
        Assert.Equal(0, Sum(Telemetry.QueueLength));
        Assert.All(Tagged(Telemetry.BatchDuration), tags => Assert.Equal(true, tags["answered"]));
    }

    [Fact]
    public async Task A_slot_that_does_not_answer_is_unreachable_until_it_does()
    {
        var client = NewClient(out var broken);
        broken.Broken = true;

        await client.PutAsync(new RegisterKey("unreachable"), "1"u8.ToArray());
        await Wait.UntilAsync(() => Sum(Telemetry.SlotUnreachable, "slot", "2") > 0);
        var during = Sum(Telemetry.SlotUnreachable, "slot", "2");
        broken.Broken = false;
        for (var i = 0; i < 100 && Sum(Telemetry.SlotUnreachable, "slot", "2") > 0; i++)
        {
            await Task.Delay(20);
            await client.PutAsync(new RegisterKey("unreachable"), "2"u8.ToArray());
        }

        Assert.Equal(1, during);
        Assert.Equal(0, Sum(Telemetry.SlotUnreachable, "slot", "2"));
    }

    // An acceptor grain may move while its database is down. Then its part of the alarm must end.
    [Fact]
    public async Task A_queue_that_is_closed_tells_of_no_slot_any_more()
    {
        var queue = new AcceptorQueue(7, new FragileAcceptor { Broken = true }, _options, TimeProvider.System);
        var failed = new Failure();

        queue.Enqueue(new RegisterKey("closed"), new AcceptorRequest.Read(1), attempt: 1, failed);
        await failed.Told.WaitAsync(TimeSpan.FromSeconds(60));
        var before = Sum(Telemetry.SlotUnreachable, "slot", "7");
        queue.Close();

        Assert.Equal(1, before);
        Assert.Equal(0, Sum(Telemetry.SlotUnreachable, "slot", "7"));
    }

    // The second client outbids the promise for the next change of the first one.
    [Fact]
    public async Task An_overtaken_attempt_is_a_conflict_and_a_failed_attempt()
    {
        // Of three slots, a slow one could refuse the first accept late. That would warn the client of the conflict.
        var cluster = new Cluster(slots: 1);
        var patient = _options with
        {
            Timeout = TimeSpan.FromMinutes(2),
            Proposer = new() { PhaseTimeout = TimeSpan.FromMinutes(1) },
        };
        var (one, other) = (cluster.Client(patient), cluster.Client(patient));
        await one.PutAsync(new RegisterKey("contended"), "1"u8.ToArray());
        await other.PutAsync(new RegisterKey("contended"), "2"u8.ToArray());
        var before = (Sum(Telemetry.Conflicts), Sum(Telemetry.FailedAttempts));

        await one.PutAsync(new RegisterKey("contended"), "3"u8.ToArray());

        Assert.Equal((before.Item1 + 1, before.Item2 + 1), (Sum(Telemetry.Conflicts), Sum(Telemetry.FailedAttempts)));
    }

    [Fact]
    public async Task An_operation_is_a_span_with_a_child_for_every_acceptor()
    {
        var client = NewClient(out _);
        using var test = new Activity("test").SetParentId(_trace, ActivitySpanId.CreateRandom()).Start();

        await client.PutAsync(new RegisterKey("spans"), "1"u8.ToArray());
        await Wait.UntilAsync(() => _spans.Count(span => span.OperationName == "caspaxos.acceptor") >= 6);

        var operation = Assert.Single(_spans, span => span.OperationName == "caspaxos.operation");
        var accepts = _spans.Where(span => span.OperationName == "caspaxos.acceptor"
            && (string?)span.GetTagItem("request") == "Accept").ToList();
        Assert.Equal([0, 1, 2], accepts.Select(span => (int)span.GetTagItem("slot")!).Order());
        Assert.All(accepts, span => Assert.Equal(operation.SpanId, span.ParentSpanId));
        Assert.Equal("applied", operation.GetTagItem("outcome"));
    }

    public void Dispose()
    {
        _metrics.Dispose();
        _meter.Dispose();
        _activities.Dispose();
    }

    private sealed class Failure : IReplyTarget
    {
        private readonly TaskCompletionSource _told = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Told => _told.Task;

        public void Receive(int slot, long attempt, AcceptorReply reply) => _told.SetResult();
    }

    private RegisterClient NewClient(out FragileAcceptor third)
    {
        third = new FragileAcceptor();
        return new RegisterClient(
            Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()]),
            [new MemoryAcceptor(), new MemoryAcceptor(), third],
            options: _options);
    }

    private IReadOnlyList<Measured> Tagged(string instrument) => _metrics.Recorded(instrument);

    private double Sum(string instrument, string? tag = null, string? value = null) =>
        Tagged(instrument).Where(one => tag is null || one[tag]?.ToString() == value).Sum(one => one.Value);

    /// <summary>An acceptor that tests can make unreachable.</summary>
    private sealed class FragileAcceptor : IAcceptor
    {
        private readonly MemoryAcceptor _inner = new();

        public volatile bool Broken;

        public Task<IReadOnlyList<AcceptorReply>> AskAsync(
            IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken) => Broken
            ? throw new AcceptorUnavailableException("It is broken.", mayHaveTakenEffect: false)
            : _inner.AskAsync(batch, cancellationToken);

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
            _inner.ScanAsync(request, cancellationToken);

        public Task<Configuration?> ConfigureAsync(
            Configuration configuration, CancellationToken cancellationToken) =>
            _inner.ConfigureAsync(configuration, cancellationToken);
    }
}
