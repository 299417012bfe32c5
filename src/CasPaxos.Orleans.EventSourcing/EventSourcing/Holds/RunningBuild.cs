using System.Reflection;
using CasPaxos.Logs;
using CasPaxos.Orleans.Storage;
using Orleans.EventSourcing;
using Orleans.Serialization;
using Orleans.Storage;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>What this process knows about the code of one grain class. All its activations share it.</summary>
internal sealed class RunningBuild
{
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private readonly CasPaxosLogConsistencyOptions _options;
    private readonly BinaryInspector? _binary;

    public RunningBuild(Type grain, Type state, Type events, CasPaxosLogConsistencyOptions options, Serializer binary)
    {
        _options = options;
        _binary = options.GrainStorageSerializer is OrleansGrainStorageSerializer ? new(binary) : null;
        Id = string.Concat(new[] { grain, state, events }.Select(one => $"{one.Module.ModuleVersionId:N}").Distinct());
        Marks = new(state, options.SnapshotVersion, isBinary: _binary is not null);
        Effects = options.SnapshotEvents == 0 ? null : new(type => HasOwnApply(grain, state, type), IsAccepted);
    }

    /// <summary>Changes when the assembly of the grain, the state or the events does.</summary>
    public string Id { get; init; }

    public BuildMarks Marks { get; }

    /// <summary>Null if no snapshot is ever saved.</summary>
    public EventEffects? Effects { get; }

    public bool IsAccepted(TrimHold hold) => HoldRules.IsAccepted(hold, _options.AcceptedChanges);

    /// <summary>Returns what a stored event or state has, and this build would lose without consent.</summary>
    public IEnumerable<TrimHold> FindLosses<T>(LogState log, ReadOnlyMemory<byte> payload)
    {
        var serializer = _options.GrainStorageSerializer;
        var holds = _binary is not null
            ? _binary.Inspect(typeof(T), payload)
                .SelectMany(one => Marks.Name(log.Root.Metadata, new(HoldCause.LostMember, one.Type, one.Member)))
            : from loss in PayloadComparison.FindLosses<T>(serializer, payload)
              select loss.Kind == LossKind.Unchecked
                  ? new TrimHold(HoldCause.UnknownFormat, MemberLoss.NameOf(serializer.GetType()))
                  : new TrimHold(HoldCause.LostMember, loss.Type, loss.Member);
        return holds.Where(hold => !IsAccepted(hold));
    }

    /// <summary>Unless the grain overrides the transition, Orleans calls the state's overload for the event.</summary>
    private static bool HasOwnApply(Type grain, Type state, Type raised) =>
        grain.GetMethods(Instance).Any(static method => method.Name == "TransitionState"
            && method.DeclaringType!.Assembly == typeof(JournaledGrain<>).Assembly)
        && state.GetMethods().Any(method => method.Name == "Apply"
            && method.GetParameters() is [var only] && only.ParameterType == raised);
}
