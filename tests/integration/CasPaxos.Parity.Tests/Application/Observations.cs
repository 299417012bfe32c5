using System.Collections.Concurrent;
using System.Diagnostics;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Reminders;

namespace CasPaxos.Parity.Tests;

/// <summary>What the application sees of one run, through its grains, call filters, tracing and logging.</summary>
internal sealed class Observations : IIncomingGrainCallFilter, IOutgoingGrainCallFilter, ILoggerProvider
{
    private const string Application = "Microsoft.Orleans.Application";
    private const string Unsampled = "unsampled request";

    private static readonly ActivitySource Requests = new("Parity");

    private readonly ConcurrentDictionary<ActivityTraceId, bool> _ended = [];
    private readonly ActivityListener _listener;

    public Observations(string streams)
    {
        Streams = streams;
        _listener = new()
        {
            ShouldListenTo = static source => source == Requests || source.Name is Application or "CasPaxos",
            Sample = Sample,
            ActivityStarted = Note,
        };
        ActivitySource.AddActivityListener(_listener);
    }

    /// <summary>The hosts that are built in this context report here.</summary>
    public static AsyncLocal<Observations?> Current { get; } = new();

    /// <summary>The name of the stream provider to use.</summary>
    public string Streams { get; }

    public ReminderClock Clock { get; } = new();

    public ConcurrentDictionary<string, int> Counts { get; } = [];

    /// <summary>The first message of each warning.</summary>
    public ConcurrentDictionary<string, string> Messages { get; } = [];

    public void AddTo(HostApplicationBuilder host)
    {
        host.Logging.AddProvider(this);
        host.Services.AddSingleton(this).AddSingleton<IIncomingGrainCallFilter>(this)
            .AddSingleton<IOutgoingGrainCallFilter>(this)
            .AddKeyedSingleton<TimeProvider>(ReminderTimeProviderNames.Reminders, Clock);
    }

    public void Count(string what) => Counts.AddOrUpdate(what, 1, static (_, count) => count + 1);

    public async Task RequestAsync(bool isSampled, Func<Task> work)
    {
        using var request = Requests.StartActivity(isSampled ? "sampled request" : Unsampled)!;
        await work();
        _ended[request.TraceId] = true;
    }

    public Task Invoke(IIncomingGrainCallContext context) => FilterAsync(context, "incoming");

    public Task Invoke(IOutgoingGrainCallContext context) => FilterAsync(context, "outgoing");

    public ILogger CreateLogger(string categoryName) => new Warnings(this, categoryName);

    /// <summary>A host does not dispose of an instance that it was given.</summary>
    public void Dispose() => _listener.Dispose();

    /// <summary>Decides as OpenTelemetry's parent-based sampler. Only some requests are not sampled.</summary>
    private static ActivitySamplingResult Sample(ref ActivityCreationOptions<ActivityContext> span) =>
        span.Name == Unsampled ? ActivitySamplingResult.PropagationData
        : span.Parent == default || span.Parent.TraceFlags.HasFlag(ActivityTraceFlags.Recorded)
            ? ActivitySamplingResult.AllDataAndRecorded
        : span.Parent.IsRemote ? ActivitySamplingResult.PropagationData
        : ActivitySamplingResult.None;

    /// <summary>The cluster of the tests calls its own grain until it has found all silos.</summary>
    private static bool IsOfSetup(string call) => call.EndsWith(nameof(IResident.WhereAsync), StringComparison.Ordinal);

    private void Note(Activity span)
    {
        if (span.Recorded && _ended.ContainsKey(span.TraceId))
        {
            Count($"span {span.OperationName} after the end of its request");
        }
        else if (span is { Recorded: true, Source.Name: Application } && !IsOfSetup(span.OperationName))
        {
            Count($"span {span.OperationName}");
        }
    }

    /// <summary>
    /// Orleans' calls among its own grains depend on the provider. Of its calls to the application's grains, only the
    /// kinds are compared, because it polls and retries.
    /// </summary>
    private Task FilterAsync(IGrainCallContext call, string side)
    {
        var called = call.Request.GetInterfaceType();
        var name = $"{side} call {called.Name}.{call.MethodName}";
        if (!called.Namespace!.StartsWith("Orleans", StringComparison.Ordinal) && !IsOfSetup(name))
        {
            Count(name);
        }
        else if (call.TargetId.Type == GrainType.Create("observed"))
        {
            Counts[$"{name} of {call.TargetId.Key}"] = 1;
        }

        return call.Invoke();
    }

    private sealed class Warnings(Observations seen, string category) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        /// <summary>Orleans' watchdog reports on the machine.</summary>
        public bool IsEnabled(LogLevel logLevel) =>
            logLevel >= LogLevel.Warning && category != "Orleans.Runtime.Watchdog";

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(logLevel))
            {
                seen.Messages.TryAdd($"warning {eventId.Id}", $"{category}: {formatter(state, exception)}");
            }
        }
    }
}
