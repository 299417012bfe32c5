using System.Reflection;
using CasPaxos.Logs;
using CasPaxos.Orleans.Storage;
using Microsoft.Extensions.DependencyInjection;
using Orleans.EventSourcing;
using Orleans.Serialization;
using Orleans.Storage;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>What this process knows about the code of one grain class. All its activations share it.</summary>
internal sealed class RunningBuild
{
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private readonly CasPaxosLogConsistencyOptions _options;
    private readonly Type _state;

    public RunningBuild(
        Type grain, Type state, Type events, CasPaxosLogConsistencyOptions options, IServiceProvider services)
    {
        (_options, _state) = (options, state);
        Serializer = DefaultJson.For(options.GrainStorageSerializer, services);
        Inspector = Serializer is OrleansGrainStorageSerializer ? new(services.GetRequiredService<Serializer>()) : null;
        Id = string.Concat(new[] { grain, state, events }.Select(one => $"{one.Module.ModuleVersionId:N}").Distinct());
        Effects = options.SnapshotEvents == 0 ? null : new(type => FindOverload(grain, state, type), IsAccepted);
        Marks = new(state, options.SnapshotVersion, isBinary: Inspector is not null)
        {
            HasOwnSerializer = Inspector is null && options.GrainStorageSerializer is not JsonGrainStorageSerializer,
            Effects = Effects,
        };
    }

    /// <summary>Changes when the assembly of the grain, the state or the events does.</summary>
    public string Id { get; init; }

    /// <summary>Writes and reads the events.</summary>
    public IGrainStorageSerializer Serializer { get; }

    /// <summary>Null unless the events have Orleans' binary serializer.</summary>
    public BinaryInspector? Inspector { get; }

    public BuildMarks Marks { get; }

    /// <summary>Null if no snapshot is ever saved.</summary>
    public EventEffects? Effects { get; }

    public SharedEffects Shared { get; init; } = new(static () => null);

    public bool Trims => _options is not { KeepEvents: null, KeepEventsFor: null };

    private IGrainStorageSerializer Configured => _options.GrainStorageSerializer;

    public bool IsAccepted(TrimHold hold) => HoldRules.IsAccepted(hold, _options.AcceptedChanges);

    /// <summary>Returns what a stored event or state has, and this build would lose without consent.</summary>
    public IEnumerable<TrimHold> FindLosses<T>(LogState log, ReadOnlyMemory<byte> payload)
    {
        var holds = Inspector is not null
            ? Inspector.Inspect(typeof(T), payload)
                .SelectMany(one => Marks.Name(log.Root.Metadata, new(HoldCause.LostMember, one.Type, one.Member)))
            : PayloadComparison.FindLosses<T>(Serializer, payload)
                .SelectMany(loss => Judge<T>(log, payload, loss));
        return holds.Where(hold => !IsAccepted(hold));
    }

    /// <summary>Unless the grain overrides the transition, Orleans calls the state's overload for the event.</summary>
    private static Overload FindOverload(Type grain, Type state, Type raised)
    {
        var taken = (
            from level in GeneratedMembers.LevelsOf(state)
            from method in level.GetMethods(GeneratedMembers.Declared | BindingFlags.Static)
            where method.Name == "Apply" && method.GetParameters() is not []
            select (method.IsPublic, method.GetParameters()[0].ParameterType)).ToList();
        var isDynamic = grain.GetMethods(Instance).Any(static method => method.Name == "TransitionState"
            && method.DeclaringType!.Assembly == typeof(JournaledGrain<>).Assembly);
        if (isDynamic && taken.Contains((true, raised)))
        {
            return Overload.Exact;
        }

        // An overload that Orleans cannot call is a mistake, and does not show that the event may be ignored.
        return !isDynamic || taken.Exists(
            one => one.ParameterType.ContainsGenericParameters || raised.IsAssignableTo(one.ParameterType))
            ? Overload.Other
            : Overload.None;
    }

    private IEnumerable<TrimHold> Judge<T>(LogState log, ReadOnlyMemory<byte> payload, MemberLoss loss)
    {
        if (loss.Kind == LossKind.Unchecked)
        {
            // A new member makes a payload longer, and encryption changes it each time. The marks name lost members.
            var written = Rewrite<T>(payload);
            var isExcused = written.Length > payload.Length
                || (written.Length == payload.Length && !written.Span.SequenceEqual(Rewrite<T>(written).Span));
            var hold = new TrimHold(HoldCause.UnknownFormat, MemberLoss.NameOf(Configured.GetType()));
            return isExcused && Marks.HasOwnSerializer && !IsAccepted(hold) && CanBeMarked<T>(log, payload)
                ? [hold with { IsExcused = true }, .. Marks.FindLostInEvents(log.Root.Metadata)]
                : [hold];
        }

        // A property that differs each time holds no data. Any other may have been a stored member for its writer.
        var wasComputed = loss.Kind == LossKind.Recomputed
            && PayloadComparison.FindLosses<T>(Serializer, Rewrite<T>(payload)).Contains(loss);
        return wasComputed ? [] : [new(HoldCause.LostMember, loss.Type, loss.Member)];
    }

    /// <summary>Release 0.5 has not marked the events of such a serializer, and no build marks generic ones.</summary>
    private bool CanBeMarked<T>(LogState log, ReadOnlyMemory<byte> payload) =>
        !EffectMarks.IsUnrecorded(log.Root.Metadata) && (typeof(T) == _state
            || Serializer.Deserialize<T>(new BinaryData(payload))?.GetType()
                is not { IsGenericType: true });

    private ReadOnlyMemory<byte> Rewrite<T>(ReadOnlyMemory<byte> payload) => Serializer
        .Serialize(Serializer.Deserialize<T>(new BinaryData(payload))).ToMemory();
}
