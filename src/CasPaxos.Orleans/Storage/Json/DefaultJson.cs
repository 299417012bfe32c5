using System.Runtime.CompilerServices;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Orleans.Serialization;
using Orleans.Storage;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Takes the place of Orleans' JSON serializer while that has its default settings. A state comes back as it was
/// written, or its write fails (rule J1). Orleans' own serializer can read all that is written (rule J2).
/// </summary>
/// <remarks>
/// Newtonsoft's contracts decide names and constructors, and it converts all that has no plain shape. But it cannot be
/// told to keep a read away from static objects, or to follow a reference into a member that it skips. So
/// <see cref="StateWriter"/> and <see cref="StateReader"/> walk the objects themselves.
/// </remarks>
internal sealed class DefaultJson : IGrainStorageSerializer
{
    private const string Remedy =
        "Let its setter and the constructor keep the value, and give a collection's comparer in the member's " +
        "initializer. Make a collection a member instead of a base class. Store any other class of .NET as a " +
        "string, an array or a Dictionary with keys of one type, or give the member a [JsonConverter]. If it is a " +
        "cache, mark it with [JsonIgnore].";

    private static readonly ConditionalWeakTable<IGrainStorageSerializer, IGrainStorageSerializer> Chosen = [];

    private readonly JsonShapes _shapes;

    public DefaultJson(IGrainStorageSerializer orleans, JsonSerializerSettings settings)
    {
        Orleans = orleans;
        _shapes = new(settings);
    }

    /// <summary>The serializer that the application has configured.</summary>
    public IGrainStorageSerializer Orleans { get; }

    /// <summary>Reads and writes as Orleans does, but leaves the application's static objects alone.</summary>
    public IGrainStorageSerializer AsOrleans => field ??= new JsonGrainStorageSerializer(new(Options.Create(
        new OrleansJsonSerializerOptions
        {
            JsonSerializerSettings = new(_shapes.Settings) { ContractResolver = new SparingResolver(_shapes) },
        })));

    /// <summary>Returns the serializer to use. One with settings of the application is used as it is.</summary>
    public static IGrainStorageSerializer For(IGrainStorageSerializer configured, IServiceProvider services) =>
        configured is not JsonGrainStorageSerializer || configured != services.GetService<IGrainStorageSerializer>()
            ? configured
            : Chosen.GetValue(configured, _ =>
            {
                var settings = services.GetRequiredService<IOptions<OrleansJsonSerializerOptions>>().Value
                    .JsonSerializerSettings;
                return configured.GetType() == typeof(JsonGrainStorageSerializer) && AreDefault(settings)
                    ? new DefaultJson(configured, settings)
                    : configured;
            });

    /// <summary>Returns the serializer that the application has configured, for the one that is used.</summary>
    public static IGrainStorageSerializer Unwrap(IGrainStorageSerializer used) =>
        (used as DefaultJson)?.Orleans ?? used;

    /// <exception cref="InvalidDataException">The state would not come back. The message names the member.</exception>
    public BinaryData Serialize<T>(T? input) => new(Write(input, carried: null));

    public T? Deserialize<T>(BinaryData input) => Read<T>(input.ToMemory(), isWritten: false).State;

    /// <param name="payload">What was stored.</param>
    /// <param name="isWritten">True if the state may be written again.</param>
    /// <returns>The state, and its stored members that this build does not have, if a write must keep any.</returns>
    public (T? State, CarriedMembers? Carried) Read<T>(ReadOnlyMemory<byte> payload, bool isWritten)
    {
        using var json = IsOwnStateOfOrleans<T>() ? null : JsonPayload.TryParse(payload);
        if (json is null)
        {
            return (Orleans.Deserialize<T>(new BinaryData(payload)), null);
        }

        var reader = new StateReader(_shapes, json);
        var state = reader.Read(typeof(T));
        return (
            state is null ? default : (T)state,
            isWritten && state is not null && reader.HasUnknownMembers
                ? new(_shapes, typeof(T), JsonPayload.TryParse(payload.ToArray())!, state, reader.Objects)
                : null);
    }

    /// <exception cref="InvalidDataException">The state would not come back. The message names the member.</exception>
    public ReadOnlyMemory<byte> Write<T>(T? state, CarriedMembers? carried)
    {
        if (IsOwnStateOfOrleans<T>())
        {
            return Orleans.Serialize(state).ToMemory();
        }

        var ids = new ObjectIds(carried?.Numbers);
        var writer = new StateWriter(_shapes, ids);
        var payload = writer.Write(state, typeof(T));
        if (state is null || (carried is null && !writer.HasDoubt))
        {
            return payload;
        }

        if (carried is null)
        {
            return RequireSame(state, payload);
        }

        return carried.AddTo(payload, typeof(T), state, ids, whole => RequireSame(state, whole));
    }

    private static bool IsOwnStateOfOrleans<T>() => !typeof(T).IsGenericType && StateLayout.IsOfOrleans(typeof(T));

    private static bool AreDefault(JsonSerializerSettings settings)
    {
        var usual = new OrleansJsonSerializerOptions().JsonSerializerSettings;
        return JsonConvert.DefaultSettings is null
            && settings.SerializationBinder?.GetType() == typeof(OrleansJsonSerializationBinder)
            && settings.Converters.All(static one => StateLayout.IsOfOrleans(one.GetType()))
            && typeof(JsonSerializerSettings).GetProperties()
                .Where(static one => !one.IsDefined(typeof(ObsoleteAttribute), inherit: false)
                    && one.Name is not (nameof(usual.Converters) or nameof(usual.SerializationBinder)))
                .All(one => Equals(one.GetValue(settings), one.GetValue(usual)));
    }

    /// <summary>A converter may write deeper than the writer knows.</summary>
    private static bool IsTooDeep(ReadOnlySpan<byte> payload)
    {
        var reader = new Utf8JsonReader(payload, new JsonReaderOptions { MaxDepth = StateWriter.DepthMax + 1 });
        try
        {
            while (reader.Read())
            {
                if (reader.CurrentDepth == StateWriter.DepthMax
                    && reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray)
                {
                    return true;
                }
            }
        }
        catch (System.Text.Json.JsonException)
        {
            // Orleans reads what is not strictly JSON, and applies its limit itself.
        }

        return false;
    }

    private byte[] RequireSame<T>(T state, byte[] payload)
    {
        var name = MemberLoss.NameOf(state!.GetType());
        if (IsTooDeep(payload))
        {
            throw new InvalidDataException($"{name} cannot be stored. {StateWriter.TooDeep}");
        }

        T? copy;
        try
        {
            copy = Read<T>(payload, isWritten: false).State;
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            // The message of the exception may quote values of the state.
            var loss = PayloadComparison.Explain(state.GetType(), payload, failure);
            throw new InvalidDataException(
                $"{MemberLoss.Join(loss.Type, loss.Member)} cannot be stored. A read would fail with a " +
                $"{failure.GetBaseException().GetType().Name}. {Remedy}");
        }

        return StoredValues.FindDifference(_shapes, state, copy) is { } member
            ? throw new InvalidDataException($"{member} cannot be stored. A read would give another value. {Remedy}")
            : payload;
    }

    /// <summary>Orleans' read fills the initial object of a member, even if that is a static one.</summary>
    private sealed class SparingResolver(JsonShapes shapes) : DefaultContractResolver
    {
        protected override JsonObjectContract CreateObjectContract(Type objectType)
        {
            var contract = base.CreateObjectContract(objectType);
            foreach (var member in (shapes.Of(objectType) as ObjectShape)?.Members ?? [])
            {
                if (member.IsShared && contract.Properties.GetClosestMatchProperty(member.Name) is { } property)
                {
                    property.ObjectCreationHandling = ObjectCreationHandling.Replace;
                }
            }

            return contract;
        }
    }
}
