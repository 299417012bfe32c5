using System.Diagnostics;
using CasPaxos.Registers;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Filters;

/// <summary>
/// Wraps the filters with which Orleans traces calls. Those put each interface outside Orleans' namespace into the
/// application's source, and begin a trace for each call without one. Our calls pass them. A call of the register
/// service only carries its caller's trace on, to a span in our own source.
/// </summary>
internal static class CallTraces
{
    private const string SpanName = "caspaxos.call";

    /// <summary>The classes that Orleans' public method registers. They are not public themselves.</summary>
    private static readonly HashSet<Type?> OrleansFilters =
        [.. new Recorder().AddActivityPropagation().Services.Select(static service => service.ImplementationType)];

    public static bool IsOrleansFilter(object filter) => OrleansFilters.Contains(filter.GetType());

    private static DistributedContextPropagator PropagatorOf(IServiceProvider services) =>
        services.GetService<DistributedContextPropagator>() ?? DistributedContextPropagator.Current;

    public sealed class Outgoing(IOutgoingGrainCallFilter inner, IServiceProvider services)
        : IOutgoingGrainCallFilter, IOwnCallFilter
    {
        private readonly DistributedContextPropagator _propagator = PropagatorOf(services);

        public Task Invoke(IOutgoingGrainCallContext context)
        {
            var called = context.Request.GetInterfaceType();
            return called == typeof(IRegisterServiceGrain) && Activity.Current is not null ? SendAsync(context)
                : OwnCalls.IsOurs(called) ? context.Invoke()
                : inner.Invoke(context);
        }

        /// <summary>The method is asynchronous, so that the trace does not stay in the caller's context.</summary>
        private async Task SendAsync(IOutgoingGrainCallContext context)
        {
            // Requests that are not sampled share a batch, and the baggage of one must not go with the others.
            var isBatch = !Activity.Current!.Recorded && context.MethodName
                is nameof(IRegisterServiceGrain.ExecuteAsync) or nameof(IRegisterServiceGrain.CollectAsync);
            _propagator.Inject(Activity.Current, null, (_, key, value) =>
            {
                if (!isBatch || key is "traceparent" or "tracestate")
                {
                    RequestContext.Set(key, value);
                }
            });
            await context.Invoke();
        }
    }

    public sealed class Incoming(IIncomingGrainCallFilter inner, IServiceProvider services)
        : IIncomingGrainCallFilter, IOwnCallFilter
    {
        private readonly DistributedContextPropagator _propagator = PropagatorOf(services);

        public Task Invoke(IIncomingGrainCallContext context)
        {
            var called = context.Request.GetInterfaceType();
            return called == typeof(IRegisterServiceGrain) ? ServeAsync(context)
                : OwnCalls.IsOurs(called) || OwnCalls.IsTick(context) ? context.Invoke()
                : inner.Invoke(context);
        }

        private static void Read(object? carrier, string key, out string? value, out IEnumerable<string>? values) =>
            (value, values) = (RequestContext.Get(key) as string, null);

        /// <summary>Without a span, filters and logs still get the caller's trace and baggage.</summary>
        private static Activity Carry(ActivityContext caller) =>
            new Activity(SpanName) { TraceStateString = caller.TraceState }.SetParentId(
                caller.TraceId, caller.SpanId, Telemetry.Source.HasListeners() ? default : caller.TraceFlags).Start();

        private async Task ServeAsync(IIncomingGrainCallContext context)
        {
            _propagator.ExtractTraceIdAndState(null, Read, out var parent, out var state);
            using var span = ActivityContext.TryParse(parent, state, isRemote: true, out var caller)
                ? Telemetry.Source.StartActivity(SpanName, ActivityKind.Server, caller) ?? Carry(caller)
                : null;
            span?.SetTag("method", context.MethodName);
            foreach (var (key, value) in _propagator.ExtractBaggage(null, Read) ?? [])
            {
                span?.AddBaggage(key, value);
            }

            await context.Invoke();
        }
    }

    private sealed class Recorder : IClientBuilder
    {
        public IServiceCollection Services { get; } = new ServiceCollection();

        public IConfiguration Configuration { get; } = new ConfigurationBuilder().Build();
    }
}
