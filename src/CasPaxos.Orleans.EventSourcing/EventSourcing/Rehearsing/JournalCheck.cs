using CasPaxos.Logs;
using CasPaxos.Orleans.Rehearsing;
using CasPaxos.Orleans.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.EventSourcing;
using Orleans.Serialization;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>Lets a rehearsal find the providers of event sourcing.</summary>
internal static class JournalChecks
{
    /// <summary>Call it right after the provider was added.</summary>
    public static void AddTo(IServiceCollection services, string name)
    {
        AddedProvider.Record<ILogViewAdaptorFactory, CasPaxosLogConsistencyOptions>(services, name);
        services.AddSingleton<JournalCheckFactory>(Create);
    }

    private static IJournalCheck? Create(Type grain, AddedProvider provider, IServiceProvider services)
    {
        var host = Array.Find(
            grain.GetInterfaces(),
            static one => one.IsGenericType && one.GetGenericTypeDefinition() == typeof(ILogViewAdaptorHost<,>));
        return host is null || provider.Options is not CasPaxosLogConsistencyOptions options
            ? null
            : (IJournalCheck?)Activator.CreateInstance(
                typeof(JournalCheck<,>).MakeGenericType(host.GenericTypeArguments), grain, options, services);
    }
}

/// <summary>Loads a journal as an activation does, and checks it as a trim does.</summary>
internal sealed class JournalCheck<TView, TEvent>(
    Type grainClass, CasPaxosLogConsistencyOptions options, IServiceProvider services) : IJournalCheck
    where TView : class, new()
    where TEvent : class
{
    private static readonly string Name = MemberLoss.NameOf(typeof(TView));

    private readonly Serializer _binary = services.GetRequiredService<Serializer>();
    private readonly PayloadCheck _payloads = new(options.GrainStorageSerializer, services);
    private readonly AgeClock _clock = new(TimeProvider.System, static () => Task.FromResult<DateTimeOffset?[]>([]));
    private readonly DetachedGrains _grains = new(grainClass);

    /// <summary>Silent, because the exceptions in its log events may quote stored values.</summary>
    private readonly EventReports _reports = new(NullLogger.Instance);

    private readonly RunningBuild _build = new(grainClass, typeof(TView), typeof(TEvent), options, services);

    public async Task<IReadOnlyCollection<Observation>> RunAsync(Log log, LogState state, CancellationToken stop)
    {
        await using var scope = services.CreateAsyncScope();
        var grain = (ILogViewAdaptorHost<TView, TEvent>)_grains.Create(scope.ServiceProvider, out var isWhole);
        var parts = new JournalParts<TView, TEvent>(
            log, options, _binary, _build, grain.UpdateView, _clock, _reports, stop);
        var (holds, unreadBefore) = (default(IReadOnlyList<TrimHold>), state.SnapshotIndex ?? 0);
        try
        {
            holds = await parts.RehearseAsync();
        }
        catch (OrleansException)
        {
            // The checks before a trim replay older events than an activation does.
            if (await TryLoadAsync(parts, state) is not { } loaded)
            {
                return await ExplainRefusalAsync(log, state, stop);
            }

            (holds, unreadBefore) = (loaded.Made.Holds, state.Next);
        }

        var found = (await FindUnreadableAsync(log, state, unreadBefore, stop))
            .Select(static seen => seen with { Kind = FindingKind.UnreadableEvent });
        if (holds.Any(hold => hold.Failure is { } failure && _grains.LacksActivation(failure, isWhole)))
        {
            holds = [.. holds.Where(static hold => hold.Cause is HoldCause.LostMember or HoldCause.UnknownMember)];
            found = found.Append(new(FindingKind.NotChecked, Name, "",
                "Its events were read, but not applied, because TransitionState needs an activation."));
        }

        if (holds.Any(static hold => hold.Cause == HoldCause.UnknownFormat))
        {
            found = found.Append(new(FindingKind.NotChecked, Name, "",
                "Its events were applied, but their members cannot be compared as JSON."));
        }

        var trims = options.KeepEvents is not null || options.KeepEventsFor is not null || state.First > 0;
        var held = holds.Where(static hold => hold is not { Cause: HoldCause.UnknownFormat, IsExcused: true })
            .Select(Describe).Where(seen => trims || seen.Kind is not (FindingKind.TrimHeld or FindingKind.NotChecked));
        return [.. found, .. held];
    }

    private static async Task<Replayed<TView>?> TryLoadAsync(JournalParts<TView, TEvent> parts, LogState state)
    {
        try
        {
            return await parts.Replayer.LoadAsync(state, parts.Snapshots.AreUsed);
        }
        catch (OrleansException)
        {
            return null;
        }
    }

    private static Observation Describe(TrimHold hold)
    {
        var kind = hold.Cause switch
        {
            HoldCause.ApplyThrows or HoldCause.NoOverload => FindingKind.ApplyFails,
            HoldCause.LostMember => FindingKind.Dropped,
            HoldCause.OtherState => FindingKind.Changed,
            _ => hold.IsExcused ? FindingKind.NotChecked : FindingKind.TrimHeld,
        };
        return new(kind, hold.Type, hold.Member, hold.ToString());
    }

    /// <summary>Finds the members, since the refusal's own message may quote stored values.</summary>
    private async Task<HashSet<Observation>> ExplainRefusalAsync(
        Log log, LogState state, CancellationToken stop)
    {
        var found = await FindUnreadableAsync(log, state, state.Next, stop);
        var snapshot = (await log.ReadSnapshotAsync(state, stop))?.Data ?? default;
        var isLasting = LastingCodec<TView>.IsLasting(snapshot);
        if (isLasting)
        {
            found.UnionWith(TryRead<TView>(LastingCodec<TView>.PayloadOf(snapshot)));
        }

        found.UnionWith(_build.Marks.FindMoved(state.Root.Metadata, isLasting).Where(hold => !_build.IsAccepted(hold))
            .Select(static hold => Describe(hold) with { Kind = FindingKind.Refused }));
        return found.Count > 0 ? found :
        [
            new(FindingKind.Refused, Name, "", "The journal is trimmed, and its snapshot cannot be used. Check the " +
                "settings SnapshotEvents, GrainStorageSerializer and FormerSerializers."),
        ];
    }

    private async Task<HashSet<Observation>> FindUnreadableAsync(
        Log log, LogState state, long before, CancellationToken stop)
    {
        var found = new HashSet<Observation>();
        var entries =
            before > state.First ? log.ReadAsync(state, state.First, stop) : AsyncEnumerable.Empty<LogEntry>();
        await foreach (var entry in entries.TakeWhile(one => one.Index < before))
        {
            var payload = EventRecords.PayloadOf(entry.Data);
            if (!payload.IsEmpty)
            {
                found.UnionWith(EventRecords.IsOrigin(entry.Data) ? TryRead<TView>(payload) : TryRead<TEvent>(payload));
            }
        }

        return found;
    }

    private IEnumerable<Observation> TryRead<T>(ReadOnlyMemory<byte> payload)
    {
        try
        {
            _build.Serializer.Deserialize<T>(new BinaryData(payload));
            return [];
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            return _payloads.ExplainRefusal(typeof(T), payload, failure);
        }
    }
}
