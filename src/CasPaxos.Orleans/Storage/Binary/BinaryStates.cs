using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.Session;
using Orleans.Storage;

namespace CasPaxos.Orleans.Storage;

/// <summary>Writes states with Orleans' binary serializer, and refuses those that would lose a member.</summary>
/// <remarks>
/// A state is read back and compared only if it has a type that is new to this process, or one whose
/// <see cref="TypeShape"/> has a doubt. The serializer's session says for free which types it has met.
/// </remarks>
internal sealed partial class BinaryStates
{
    private const string Remedy =
        "Give each type [GenerateSerializer], and each member an [Id], or keep this grain type on the " +
        "Default serializer.";

    private readonly ConcurrentDictionary<Type, bool> _proven = [];
    private readonly Serializer _serializer;
    private readonly BinaryInspector _inspector;
    private readonly CheckedReader _checked;
    private readonly UnstoredMembers _unstored;
    private readonly SerializerChange _there;
    private readonly SerializerChange _back;
    private readonly ILogger _logger;
    private readonly bool _hasHiddenDoubt;

    /// <summary>The types that the payloads have named so far.</summary>
    private volatile Type[] _named = [];

    public BinaryStates(IGrainStorageSerializer usual, IServiceProvider services)
    {
        _serializer = services.GetRequiredService<Serializer>();
        _logger = services.GetRequiredService<ILogger<BinaryStates>>();
        _inspector = new(_serializer);
        _checked = new(_serializer, _inspector);
        _unstored = new(
            isNewtonsoft: usual is DefaultJson or JsonGrainStorageSerializer or OrleansGrainStorageSerializer);
        Reader = new OrleansGrainStorageSerializer(_serializer);
        (_there, _back) = (new(usual, Reader, usual), new(Reader, usual, Reader));

        // A payload does not name a type that has an [Id] of its own.
        _hasHiddenDoubt = services.GetRequiredService<IOptions<TypeManifestOptions>>().Value.WellKnownTypeIds.Values
            .Any(type => !TypeShape.IsOfFramework(type)
                && (type.ContainsGenericParameters || FindDoubt(type) is not null));
    }

    public IGrainStorageSerializer Reader { get; }

    /// <inheritdoc cref="CheckedReader.Read"/>
    public (T? State, KeptMembers? Kept) Read<T>(GrainStateRecord record) => _checked.Read<T>(record);

    /// <exception cref="InvalidDataException">The state would lose a member, or cannot be serialized.</exception>
    public GrainStateRecord Write<T>(T state, string? fullName, KeptMembers? kept = null)
    {
        using var session = _serializer.SessionPool.GetSession();
        var (payload, named) = Serialize(state, session);
        if (named is null || _hasHiddenDoubt || !IsProven(typeof(T)) || !Array.TrueForAll(named, IsProven))
        {
            if (_there.FindLoss(state) is { } loss)
            {
                throw new InvalidDataException($"The binary serializer would lose data. {loss} {Remedy}");
            }

            named ??= FindNamedTypes<T>(payload);
            Array.ForEach<Type>(state is null ? [] : [typeof(T), .. named], Remember);
        }

        var shape = _inspector.Describe(typeof(T), named);
        var record = new GrainStateRecord(Cleared: false, fullName, payload) { Shape = shape };
        if (kept is null || state is null)
        {
            return record;
        }

        var whole = kept.AddTo(
            record,
            new ShapeComparison(_inspector, new(shape, isShared: false), typeof(T), payload),
            kept.Locate(state, session.ReferencedObjects));
        _checked.Read<T>(whole); // Orleans has not written this payload, so prove that it can read it.
        return whole;
    }

    /// <summary>
    /// Says what the usual serializer would lose of a state that the binary one keeps; null for nothing.
    /// </summary>
    public string? FindLossOnWayBack<T>(T state) => _back.FindLoss(state);

    private bool IsProven(Type type) => _proven.GetValueOrDefault(type);

    private string? FindDoubt(Type type) => _inspector.ShapeOf(type).FindDoubt(_unstored);

    private void Remember(Type type)
    {
        if (_proven.ContainsKey(type))
        {
            return;
        }

        var doubt = FindDoubt(type);
        if (_proven.TryAdd(type, doubt is null) && doubt is not null)
        {
            LogDoubt(type.Name, doubt);
        }
    }

    /// <returns>The payload, and the types that it names, in its order; null if one of them is new.</returns>
    private (byte[] Payload, Type[]? Named) Serialize<T>(T state, SerializerSession session)
    {
        var writer = Writer.CreatePooled(session);
        try
        {
            _serializer.Serialize(state, ref writer);
            return (writer.Output.ToArray(), ListNamedTypes(session.ReferencedTypes));
        }
        catch (SerializerException failure)
        {
            throw new InvalidDataException($"The binary serializer fails: {failure.Message} {Remedy}", failure);
        }
        finally
        {
            writer.Dispose();
        }
    }

    private Type[]? ListNamedTypes(ReferencedTypeCollection types)
    {
        // The session does not list its types, but the number of one more shows how many there are.
        types.GetOrAddTypeReference(typeof(BinaryStates));
        types.TryGetTypeReference(typeof(BinaryStates), out var next);
        var named = new Type[next - 1];
        foreach (var type in named is [] ? [] : _named)
        {
            if (types.TryGetTypeReference(type, out var number))
            {
                named[number - 1] = type;
            }
        }

        return Array.IndexOf(named, null) < 0 ? named : null;
    }

    private Type[] FindNamedTypes<T>(byte[] payload)
    {
        using var session = _serializer.SessionPool.GetSession();
        _serializer.Deserialize<T>(payload, session);
        var named = new List<Type>();
        while (session.ReferencedTypes.TryGetReferencedType((uint)named.Count + 1, out var type))
        {
            named.Add(type!);
        }

        _named = [.. _named.Union(named)]; // A type that a race loses is found again.
        return [.. named];
    }

    [LoggerMessage(4004, LogLevel.Warning,
        "Each binary write of a {Type} is read back and compared, which is slow, because {Member} may not be stored. " +
        "Give each member an [Id]. For a cache, mark the field with [NonSerialized] and the property with " +
        "[JsonIgnore].")]
    private partial void LogDoubt(string type, string member);
}
