using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Reads back a write that raises a version, because it would replace a sound state (rule V4). With a serializer or
/// settings of the application, it also reads back the first state of each class, and each that brings a further class.
/// </summary>
/// <remarks>
/// Such a serializer is used as it is, so a lost member is only logged. But a state that it cannot read is not written.
/// <see cref="DefaultJson"/> and <see cref="BinaryStates"/> check each of their writes themselves.
/// </remarks>
internal sealed partial class ReadBackCheck(IServiceProvider services)
{
    private const string KeepIt =
        "Make it a public property with a public setter, or mark it with [JsonProperty], and let the constructor " +
        "add no items. With Orleans' binary serializer, give it an [Id]. If it is a cache, mark it with [JsonIgnore].";

    private const string MakeReadable =
        "Give each class [GenerateSerializer] and a public constructor without parameters, or allow it with " +
        "AddAllowedType. Assign the result of ToList() instead of a collection expression or a query.";

    private static readonly ConcurrentDictionary<FieldInfo, bool> Ignored = [];

    private readonly PayloadClasses _checked = new();
    private readonly ConcurrentDictionary<(Type, string), bool> _told = [];
    private readonly ILogger _logger = services.GetRequiredService<ILogger<ReadBackCheck>>();

    /// <summary>By state object: the record of a former version, until a write has replaced it.</summary>
    private readonly ConditionalWeakTable<object, StrongBox<GrainStateRecord>> _upgraded = [];

    /// <summary>Notes that a state was read from a record of a former version.</summary>
    public void NoteUpgrade(object owner, GrainStateRecord record) => _upgraded.AddOrUpdate(owner, new(record));

    /// <summary>Returns a member that the next read of a record would get wrong; null if there is none.</summary>
    public MemberLoss? FindLoss<T>(IStateChain codec, T? state, StateWrite write, GrainStateRecord record)
    {
        var old = _upgraded.TryGetValue(write.Owner, out var box) ? box.Value : default(GrainStateRecord?);
        try
        {
            return state is null ? null : new NextRead<T>(codec, write).FindLoss(state, record, old);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            LogUnchecked(failure, MemberLoss.NameOf(typeof(T)));
            return new MemberLoss(LossKind.Unchecked, MemberLoss.NameOf(typeof(T)), "");
        }
    }

    /// <summary>Checks a write that raises the stored version.</summary>
    /// <exception cref="InvalidDataException">The next read would fail, or give other values.</exception>
    public void RequireSame<T>(IStateChain codec, T? state, StateWrite write, GrainStateRecord record)
    {
        if (FindLoss(codec, state, write, record) is { Kind: not LossKind.Unchecked } loss)
        {
            throw new InvalidDataException(
                $"Version {write.Version} would not keep {MemberLoss.Join(loss.Type, loss.Member)}, so the stored " +
                $"state stays as it is. {Explain(loss)}");
        }

        _upgraded.Remove(write.Owner);
    }

    /// <summary>Says what happens to a member that <see cref="FindLoss"/> has found, and what to do.</summary>
    public static string Explain(MemberLoss loss) => loss.Kind == LossKind.Unreadable
        ? $"It could not be read again after the write. {MakeReadable}"
        : $"It would be read with another value than it was written. {KeepIt} If it has an initial value, mark it " +
            "with [JsonProperty(DefaultValueHandling = DefaultValueHandling.Include, NullValueHandling = " +
            "NullValueHandling.Include)].";

    /// <summary>Checks what a serializer of the application has written, unless its classes have passed.</summary>
    /// <exception cref="InvalidDataException">The next read would fail.</exception>
    public void RequireReadable<T>(IStateChain codec, T? state, GrainStateRecord record)
    {
        // The application cannot change a class of Orleans. The generic ones contain its own classes.
        if (state?.GetType() is not { } type || (StateLayout.IsOfOrleans(type) && !type.IsGenericType)
            || _checked.HasPassed(type, record.Payload.Span))
        {
            return;
        }

        T? copy;
        try
        {
            copy = codec.Read<T>(record, owner: null);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            _checked.Fail(type);
            throw new InvalidDataException(ExplainUnreadable(type, record.Payload, failure));
        }

        _checked.Pass(type, record.Payload.Span);
        Compare(state, copy);
    }

    /// <summary>Says why a serializer cannot read what it has written. Its own message may quote values.</summary>
    public static string ExplainUnreadable(Type type, ReadOnlyMemory<byte> payload, Exception failure)
    {
        var loss = PayloadComparison.Explain(type, payload, failure);
        return $"{MemberLoss.Join(loss.Type, loss.Member)} cannot be stored. The application's serializer would fail " +
            $"to read it, with a {failure.GetType().Name}. {MakeReadable}";
    }

    /// <summary>
    /// True for a field that the application has excluded from serialization, and for those of Orleans' own records.
    /// The generic ones of these contain the application's state.
    /// </summary>
    public static bool IsIgnored(FieldInfo field) => Ignored.GetOrAdd(field, static field =>
        (!field.DeclaringType!.IsGenericType && StateLayout.IsOfOrleans(field.DeclaringType)) || IsCache(field));

    /// <summary>True if an attribute excludes a field, or the property that it belongs to.</summary>
    public static bool IsCache(MemberInfo own) => own.DeclaringType!.GetMembers(GeneratedMembers.Declared)
        .Where(member => GeneratedMembers.NameOf(member) == GeneratedMembers.NameOf(own))
        .SelectMany(static member => member.GetCustomAttributes())
        .Where(static one => one is not JsonIgnoreAttribute { Condition: not JsonIgnoreCondition.Always })
        .Any(static one => one.GetType().Name
            is "JsonIgnoreAttribute" or "IgnoreDataMemberAttribute" or nameof(NonSerializedAttribute));

    private void Compare(object state, object? copy)
    {
        var type = state.GetType();
        try
        {
            if (StateGraph.FindDifferenceOutside(static one => !StoredMembers.HoldsData(one), state, copy) is { } loss
                && _told.TryAdd((type, loss), true))
            {
                LogLossy(MemberLoss.NameOf(type), $"{loss} {KeepIt}");
            }
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            LogUnchecked(failure, MemberLoss.NameOf(type));
        }
    }

    [LoggerMessage(4016, LogLevel.Warning,
        "The application's own serializer or settings do not read a state of the class {Type} as it was written. " +
        "{Problem}")]
    private partial void LogLossy(string type, string problem);

    [LoggerMessage(4017, LogLevel.Information,
        "A state of the class {Type} could not be read back and compared.")]
    private partial void LogUnchecked(Exception failure, string type);
}
