using System.Collections.Concurrent;
using System.Diagnostics;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using static CasPaxos.Orleans.Streams.Tests.StreamCluster;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>A listener gets the spans of the whole process, so these tests run alone.</summary>
[CollectionDefinition(nameof(TraceTests), DisableParallelization = true)]
[Collection(nameof(TraceTests))]
public sealed class TraceTests : IClassFixture<TraceTests.Traced>, IDisposable
{
    private const string Application = "Microsoft.Orleans.Application";

    private readonly ConcurrentQueue<Activity> _spans = [];
    private readonly ActivityListener _listener;
    private readonly Traced _cluster;

    public TraceTests(Traced cluster)
    {
        _cluster = cluster;
        _listener = new()
        {
            ShouldListenTo = static source => source.Name is Application or Telemetry.Name,
            ActivityStarted = _spans.Enqueue,

            // As OpenTelemetry's default: each new trace is sampled, and a child follows its parent.
            Sample = static (ref options) =>
                options.Parent == default || options.Parent.TraceFlags.HasFlag(ActivityTraceFlags.Recorded)
                    ? ActivitySamplingResult.AllDataAndRecorded
                    : ActivitySamplingResult.PropagationData,
        };
        ActivitySource.AddActivityListener(_listener);
    }

    private IRegisterClient Client => _cluster.Cluster.Client.ServiceProvider.GetRequiredService<IRegisterClient>();

    private IRegisterClient Silo => _cluster.Silo.GetRequiredService<IRegisterClient>();

    [Fact]
    public async Task The_source_of_the_application_has_its_calls_and_none_of_ours()
    {
        var (stream, inbox) = (_cluster.Get<int>(Plain, NewStream()), new Inbox<int>());
        await stream.SubscribeAsync(inbox);
        await stream.OnNextAsync(1);
        await inbox.WaitForAsync(1);
        await Client.PutAsync(NewKey(), "1"u8.ToArray());

        await _cluster.Silo.GetRequiredService<IGrainFactory>().GetGrain<IReplayingGrain>("traced").LeaveAsync();

        Assert.Equal(
            ["IReplayingGrain/LeaveAsync"],
            _spans.Where(static span => span.Source.Name == Application).Select(span => span.OperationName).Distinct());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_sampled_write_has_its_spans_and_later_unsampled_ones_have_none(bool byClient)
    {
        var (registers, key) = (byClient ? Client : Silo, NewKey());
        var sampled = await RequestAsync(ActivityTraceFlags.Recorded, () => registers.PutAsync(key, "1"u8.ToArray()));
        var own = _spans.Where(span => span.TraceId == sampled).Select(static span => span.OperationName).ToList();

        var unsampled = await RequestAsync(ActivityTraceFlags.None, () => registers.PutAsync(key, "2"u8.ToArray()));

        Assert.Contains("caspaxos.operation", own);
        Assert.Contains("caspaxos.acceptor", own);
        Assert.Equal(byClient, own.Contains("caspaxos.call"));
        Assert.Equal(own.Count, _spans.Count(span => span.TraceId == sampled));

        // The write knows of its request, so it has not begun a trace of its own.
        var later = _spans.Where(span => span.TraceId == unsampled).ToList();
        Assert.Contains(later, static span => span.OperationName == "caspaxos.operation");
        Assert.DoesNotContain(later, static span => span.Recorded);
    }

    [Fact]
    public async Task A_write_without_a_span_adds_nothing_to_the_trace_of_an_earlier_one()
    {
        var key = NewKey();
        var sampled = await RequestAsync(ActivityTraceFlags.Recorded, () => Silo.PutAsync(key, "1"u8.ToArray()));
        var (count, sample) = (_spans.Count(span => span.TraceId == sampled), _listener.Sample!);
        _listener.Sample = (ref options) =>
            options.Parent.TraceId == sampled ? sample(ref options) : ActivitySamplingResult.None;

        await Silo.PutAsync(key, "2"u8.ToArray());

        Assert.Equal(count, _spans.Count(span => span.TraceId == sampled));
    }

    [Theory]
    [InlineData(ActivityTraceFlags.Recorded, true, "ada")]
    [InlineData(ActivityTraceFlags.Recorded, false, "ada")]
    [InlineData(ActivityTraceFlags.None, true, null)]
    public async Task Baggage_reaches_the_filters_of_a_silo_unless_its_request_is_in_a_batch(
        ActivityTraceFlags flags, bool listensToUs, string? ofWrite)
    {
        using var application = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == Application,
            Sample = _listener.Sample,
        };
        ActivitySource.AddActivityListener(application);
        if (!listensToUs)
        {
            _listener.Dispose();
        }

        var trace = await RequestAsync(flags, async () =>
        {
            Activity.Current!.AddBaggage("tenant", "ada");
            await Client.PutAsync(NewKey(), "1"u8.ToArray());
            await Client.ListAsync($"streams/{Plain}/{Open}/");
        });

        Assert.Equal(ofWrite, _cluster.Tenants[(trace, "ExecuteAsync")]);
        Assert.Equal("ada", _cluster.Tenants[(trace, "ListAsync")]);
    }

    public void Dispose() => _listener.Dispose();

    /// <summary>The client of the tests may write only below this prefix.</summary>
    private static RegisterKey NewKey() => new($"streams/{Plain}/{Open}/{Guid.NewGuid():N}");

    private static async Task<ActivityTraceId> RequestAsync(ActivityTraceFlags flags, Func<Task> work)
    {
        using var request = new Activity("request") { ActivityTraceFlags = flags };
        request.Start();
        await work();
        return request.TraceId;
    }

    public sealed class Traced : StreamCluster
    {
        /// <summary>The baggage that a filter of the application has found, by trace and method.</summary>
        public ConcurrentDictionary<(ActivityTraceId, string), string?> Tenants { get; } = [];

        protected override void Configure(ISiloBuilder silo) =>
            base.Configure(silo.AddActivityPropagation().AddIncomingGrainCallFilter(call =>
            {
                if (Activity.Current is { } span)
                {
                    Tenants[(span.TraceId, call.MethodName)] = span.GetBaggageItem("tenant");
                }

                return call.Invoke();
            }));

        protected override void Configure(IClientBuilder client) => client.AddActivityPropagation();
    }
}
