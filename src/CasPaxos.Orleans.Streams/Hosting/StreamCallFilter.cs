using System.Reflection;
using CasPaxos.Logs;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Filters;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Core;
using Rendezvous = CasPaxos.Orleans.OrleansInternals.Subscriptions;

namespace CasPaxos.Orleans.Streaming;

/// <summary>
/// Applies the access rules to clients' calls of queues and of subscriptions. It also tells a queue of each new
/// subscriber: an agent learns of them only with their stream's next event, so a replay would wait for that.
/// </summary>
internal sealed class StreamCallFilter(IServiceProvider services, StartAnnouncement starts)
    : IIncomingGrainCallFilter, IOwnCallFilter
{
    private static readonly AsyncLocal<(Caller Caller, AuditLog Audit)?> Publisher = new();

    public static GrainType Subscriptions { get; } = GrainType.Create(Rendezvous.GrainType);

    /// <summary>Checks the caller of the current append; null if it may publish.</summary>
    public static Exception? FindRefusalToPublish(string provider, StreamId stream) =>
        Publisher.Value is var (caller, audit)
            ? FindRefusal(caller, audit, AccessRights.Write, $"{provider}/{stream}")
            : null;

    public Task Invoke(IIncomingGrainCallContext context)
    {
        var type = context.TargetId.Type;
        return type == QueueMap.QueueType ? GrainCallers.IsClient(context.SourceId) ? PublishAsync(context)
                : context.Invoke()
            : type == Subscriptions ? SubscribeAsync(context)
            : context.MethodName == OrleansInternals.Consumer.Deliver ? MissingHandlers.DeliverOrRefuseAsync(context)
            : context.Invoke();
    }

    private static UnauthorizedAccessException? FindRefusal(
        Caller caller, AuditLog audit, AccessRights right, string stream)
    {
        var key = $"streams/{stream}";
        if (caller.May(right, key))
        {
            return null;
        }

        var action = right == AccessRights.Write ? "publish on" : "subscribe to";
        var reason = $"'{caller.Name}' has no right to {action} this stream. A rule in CasPaxos:Access can grant " +
            $"{right} for '{key}'.";
        audit.Refused(caller, "a stream", key, reason);
        return new UnauthorizedAccessException(reason);
    }

    /// <summary>The mark exists before any agent can learn of the subscription.</summary>
    private static async Task InvokeWithMarkAsync(IIncomingGrainCallContext context, NewSubscriptions? marks)
    {
        if (marks is null || context.MethodName is not (Rendezvous.Subscribe or Rendezvous.Unsubscribe))
        {
            await context.Invoke();
            return;
        }

        var subscription = ((GuidId)context.Request.GetArgument(0)!).Guid;
        try
        {
            await (context.MethodName == Rendezvous.Subscribe ? marks.AddAsync(subscription) : Task.CompletedTask);
            await context.Invoke();
            await (context.MethodName == Rendezvous.Subscribe ? Task.CompletedTask : marks.RemoveAsync(subscription));
        }
        catch (LogException failure)
        {
            // The exceptions of logs cannot cross silos.
            throw new OrleansException($"The subscription could not be stored: {failure.Message}");
        }
    }

    /// <summary>
    /// After an import of the subscriptions, their write would fail, and Orleans log an error. A failed read must not
    /// prevent the write: it removes the agent, which may be what the application's serializer cannot read.
    /// </summary>
    private static async Task ReloadAsync(IIncomingGrainCallContext context)
    {
        if (context.Grain.GetType().GetField(Rendezvous.StorageField, BindingFlags.Instance | BindingFlags.NonPublic)
            ?.GetValue(context.Grain) is IStorage state)
        {
            await state.ReadStateAsync().ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    private async Task PublishAsync(IIncomingGrainCallContext context)
    {
        if (context.MethodName is not (nameof(IQueueGrain.AppendAsync) or nameof(IQueueGrain.DescribeAsync)))
        {
            throw new UnauthorizedAccessException($"Clients may only publish, not call {context.MethodName}.");
        }

        Publisher.Value = (Identify(context), services.GetRequiredService<AuditLog>());
        await context.Invoke();
    }

    private async Task SubscribeAsync(IIncomingGrainCallContext context)
    {
        var stream = context.TargetId.Key.ToString()!;
        var host = services.GetKeyedService<StreamHost>(stream.Split('/')[0]);
        if (GrainCallers.IsClient(context.SourceId))
        {
            AdmitSubscriber(context, stream, isOurs: host is not null);
        }

        await (host is not null && context.MethodName == Rendezvous.Leave ? ReloadAsync(context) : Task.CompletedTask);
        if (host is not null && context.MethodName == Rendezvous.Subscribe
            && context.Request.GetArgument(Rendezvous.StreamArgument) is QualifiedStreamId subscribed)
        {
            var start = StartAnnouncement.Receive(context, host, subscribed.StreamId);
            await InvokeWithMarkAsync(context, host.NewSubscriptions);
            _ = Detached.Run(() => starts.NotifyAsync(host, subscribed.StreamId, start));
            return;
        }

        await InvokeWithMarkAsync(context, host?.NewSubscriptions);
    }

    private void AdmitSubscriber(IIncomingGrainCallContext context, string stream, bool isOurs)
    {
        // The grain of one stream passes whichever stream its caller names on to the agents.
        var namesAnother = Enumerable.Range(0, context.Request.GetArgumentCount())
            .Any(place => context.Request.GetArgument(place) is QualifiedStreamId named && $"{named}" != stream
                && (isOurs || services.GetKeyedService<StreamHost>(named.ProviderName) is not null));
        if (namesAnother || (isOurs && context.MethodName.EndsWith(Rendezvous.AgentSuffix, StringComparison.Ordinal)))
        {
            throw new UnauthorizedAccessException($"Clients may not make this call of {context.MethodName}.");
        }

        var audit = services.GetRequiredService<AuditLog>();
        if (isOurs && FindRefusal(Identify(context), audit, AccessRights.Read, stream) is { } refusal)
        {
            throw refusal;
        }
    }

    private Caller Identify(IIncomingGrainCallContext context)
    {
        var caller = services.GetRequiredService<AccessControl>().IdentifyClient(
            CallerToken.Take(), context.SourceId, services.GetRequiredService<IClientConnections>());
        return caller.Problem is { } problem ? throw new UnauthorizedAccessException(problem) : caller;
    }
}

/// <summary>Adds a client's token to its calls of queues and of subscriptions.</summary>
internal sealed class StreamTokenFilter(TokenReload token) : IOutgoingGrainCallFilter, IOwnCallFilter
{
    public Task Invoke(IOutgoingGrainCallContext context) =>
        context.TargetId.Type is var type && (type == QueueMap.QueueType || type == StreamCallFilter.Subscriptions)
            ? InvokeWithTokenAsync(context)
            : context.Invoke();

    /// <summary>The method is asynchronous, so that the token does not stay in the caller's context.</summary>
    private async Task InvokeWithTokenAsync(IOutgoingGrainCallContext context)
    {
        CallerToken.Show(token.Options.Token);
        await context.Invoke();
    }
}
