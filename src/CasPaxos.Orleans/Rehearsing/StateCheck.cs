using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>Tries the stored states of one class. Safe for concurrent use.</summary>
internal interface IStateCheck
{
    static IStateCheck Create(Type type, StateCodec codec, PayloadCheck payloads) =>
        (IStateCheck)Activator.CreateInstance(typeof(StateCheck<>).MakeGenericType(type), codec, payloads)!;

    /// <summary>Reads a record as an activation does, and encodes it as its next write does.</summary>
    ValueTask<IReadOnlyCollection<Observation>> RunAsync(GrainStateName name, GrainStateRecord record);

    /// <summary>Only reads a record of this class's own version, for a later class that upgrades it.</summary>
    List<Observation> Read(GrainStateRecord record);

    /// <summary>Returns the state in a record. Throws what its serializer throws.</summary>
    object? Load(GrainStateRecord record);
}

/// <summary>The state object of a rehearsal. Each of its writes is read back, and none is refused for that.</summary>
internal sealed class RehearsedState<T> : IGrainState<T>
{
    public T? State { get; set; }

    public string? ETag { get; set; }

    public bool RecordExists { get; set; } = true;

    /// <summary>What the read after the last write would get wrong; null for nothing.</summary>
    public MemberLoss? Loss { get; set; }

    /// <summary>True if the last write raises the stored version. A silo refuses it if it has a loss.</summary>
    public bool Raises { get; set; }
}

/// <inheritdoc/>
internal sealed partial class StateCheck<T>(StateCodec codec, PayloadCheck payloads) : IStateCheck
{
    private static readonly string Name = MemberLoss.NameOf(typeof(T));

    private readonly ConcurrentDictionary<Type, IStateCheck> _former = [];

    public async ValueTask<IReadOnlyCollection<Observation>> RunAsync(GrainStateName name, GrainStateRecord record)
    {
        if ((StateClass.Of<T>().Problem ?? codec.Versions.FindRefusal(typeof(T), record.Version)) is { } refusal)
        {
            return [new(FindingKind.Refused, Name, "", refusal)];
        }

        var owner = new RehearsedState<T> { ETag = VersionedETag.Of<T>("rehearsed", record.Version) };
        var stored = codec.Versions.FindClass(typeof(T), record.Version)!;
        var seen = stored == typeof(T) ? Read(record, owner) : Upgrade(stored, record, owner);
        if (seen.Exists(IsRefusal))
        {
            return seen;
        }

        try
        {
            await codec.WriteAsync(owner, name.State, name.Grain, record.FullName, CancellationToken.None);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            seen.Add(ExplainWrite(failure));
        }

        if (owner.Loss is { Kind: LossKind.Unchecked })
        {
            return [.. seen, new(FindingKind.NotChecked, Name, "", "Its next write cannot be read back and compared.")];
        }

        // A member that the write drops is also read with another value, which needs no second finding.
        if (owner.Loss is { } loss && (owner.Raises || loss.Kind == LossKind.Unreadable
            || !seen.Exists(static one => one.Kind is FindingKind.Dropped or FindingKind.Changed)))
        {
            var kind = owner.Raises ? FindingKind.WriteRefused
                : loss.Kind == LossKind.Unreadable ? FindingKind.Refused
                : FindingKind.Changed;
            seen.Add(new(kind, loss.Type, loss.Member, ReadBackCheck.Explain(loss)));
        }

        return seen;
    }

    public List<Observation> Read(GrainStateRecord record) => Read(record, new RehearsedState<T>());

    public object? Load(GrainStateRecord record) => codec.Read<T>(record, owner: null);

    private static bool IsRefusal(Observation seen) => seen.Kind == FindingKind.Refused;

    /// <summary>Takes only the member from the message, because the rest may quote the state.</summary>
    private static Observation ExplainWrite(Exception failure) =>
        failure is ArgumentException { InnerException: InvalidDataException loss }
        && LostMember().Match(loss.Message) is { Success: true, Groups: [_, var type, var member] }
            ? new(FindingKind.WriteRefused, type.Value, member.Value,
                "The next write fails, because the serializer or a downgrade would not keep it.")
            : new(FindingKind.WriteRefused, Name, "",
                $"The next write fails with {failure.GetBaseException().GetType().Name}.");

    private List<Observation> Read(GrainStateRecord record, RehearsedState<T> owner)
    {
        try
        {
            owner.State = codec.Read<T>(record, owner);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            var renamed = record.IsBinary ? null : StateClass.Of<T>().Renaming?.ToPresent(record.Payload);
            return [.. payloads.ExplainRefusal(typeof(T), renamed ?? record.Payload, failure, record.Shape)];
        }

        return [.. payloads.FindLosses(record, owner.State, codec.UnknownOf(owner))];
    }

    /// <summary>The former class must keep every member. What the upgrade makes of them is its own business.</summary>
    private List<Observation> Upgrade(Type stored, GrainStateRecord record, RehearsedState<T> owner)
    {
        var seen = _former.GetOrAdd(stored, type => IStateCheck.Create(type, codec, payloads)).Read(record);
        if (seen.Exists(IsRefusal))
        {
            return seen;
        }

        try
        {
            owner.State = codec.Read<T>(record, owner);
            return seen;
        }
        catch (InvalidDataException failure)
        {
            // The payload was just read, so this is the codec's message about the upgrade, which has no values.
            return [new(FindingKind.Refused, Name, "", failure.Message)];
        }
    }

    [GeneratedRegex(@"([\w`<>]+)\.(\w+) (?:is different after serialization|cannot be stored|is stored, but)")]
    private static partial Regex LostMember();
}
