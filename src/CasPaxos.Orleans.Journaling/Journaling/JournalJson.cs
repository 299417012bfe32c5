using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using CasPaxos.Registers;
using Orleans.Journaling.Json;

namespace CasPaxos.Orleans.Journaling;

/// <summary>
/// Serializes the values of durable collections for which the application has no JSON metadata. Orleans would refuse
/// even a string. A value comes back as it was written, or its write fails.
/// </summary>
internal sealed class JournalJson : IJsonTypeInfoResolver
{
    /// <summary>The contract of Orleans with reflection, which skips members that it cannot set.</summary>
    private readonly JsonSerializerOptions _plain;

    private readonly JsonSerializerOptions _exact;

    /// <summary>Reads like <see cref="_exact"/>, but slowly, and skips each member that nothing can create.</summary>
    private readonly JsonSerializerOptions _lenient;

    private JournalJson(JsonSerializerOptions own)
    {
        var reflection = new DefaultJsonTypeInfoResolver();
        var complete = reflection.WithAddedModifier(JournalMembers.Complete).WithAddedModifier(JsonComparers.Keep);
        _plain = new(own)
        {
            TypeInfoResolver = JsonTypeInfoResolver.Combine([.. own.TypeInfoResolverChain, reflection]),
        };
        _exact = new(own)
        {
            IncludeFields = true,
            WriteIndented = false, // An entry of a journal is one line.
            TypeInfoResolver = JsonTypeInfoResolver.Combine([.. own.TypeInfoResolverChain, complete])
                .WithAddedModifier(JsonStacks.Watch),
        };
        _lenient = new(_exact)
        {
            // A member that is read by itself lacks its [JsonNumberHandling].
            NumberHandling = own.NumberHandling | JsonNumberHandling.AllowReadingFromString,
            TypeInfoResolver = JsonTypeInfoResolver.Combine(
                [.. own.TypeInfoResolverChain, complete.WithAddedModifier(MakeLenient)]),
        };
    }

    public static void AddLast(JsonJournalOptions json)
    {
        if (JsonSerializer.IsReflectionEnabledByDefault && json.SerializerOptions is { IsReadOnly: false } options
            && !options.TypeInfoResolverChain.Any(static one => one is DefaultJsonTypeInfoResolver or JournalJson))
        {
            json.AddTypeInfoResolver(new JournalJson(options));
        }
    }

    public JsonTypeInfo? GetTypeInfo(Type type, JsonSerializerOptions options)
    {
        if (type != typeof(object) && _exact.GetTypeInfo(type).Kind is JsonTypeInfoKind.None)
        {
            return _plain.TypeInfoResolver!.GetTypeInfo(type, options);
        }

        var converter = (IChecked)Activator.CreateInstance(typeof(Checked<>).MakeGenericType(type), this)!;
        return converter.Describe(options);
    }

    private static JsonPropertyInfo ReadOrSkip(JsonTypeInfo owner, JsonPropertyInfo member)
    {
        var options = new JsonSerializerOptions(owner.Options);
        if (member.CustomConverter is { } converter)
        {
            options.Converters.Insert(0, converter);
        }

        var lenient = owner.CreateJsonPropertyInfo(typeof(JsonElement), member.Name);
        lenient.Set = (target, json) =>
        {
            try
            {
                member.Set!(target, ((JsonElement)json!).Deserialize(member.PropertyType, options));
            }
            catch (Exception failure) when (CannotCreate(failure))
            {
                // The member keeps its initial value.
            }
        };
        return lenient;
    }

    private static bool CannotCreate(Exception failure) =>
        failure is NotSupportedException or InvalidOperationException;

    /// <summary>Only a member that plain JSON never reads may be skipped.</summary>
    private void MakeLenient(JsonTypeInfo info)
    {
        for (var place = 0; info.Kind is JsonTypeInfoKind.Object && place < info.Properties.Count; place++)
        {
            if (info.Properties[place] is { Set: not null, AssociatedParameter: null, IsExtensionData: false } member
                && !_plain.GetTypeInfo(info.Type).Properties
                    .Any(plain => plain.Name == member.Name && JsonLosses.IsRead(plain)))
            {
                info.Properties[place] = ReadOrSkip(info, member);
            }
        }
    }

    private interface IChecked
    {
        JsonTypeInfo Describe(JsonSerializerOptions options);
    }

    private sealed class Checked<T>(JournalJson json) : JsonConverter<T>, IChecked
    {
        public JsonTypeInfo Describe(JsonSerializerOptions options)
        {
            var info = JsonMetadataServices.CreateValueInfo<T>(options, this);
            info.PolymorphismOptions = null; // The inner options write the discriminator.
            return info;
        }

        public override T? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            Read(ref reader);

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
        {
            var bytes = JsonStacks.Serialize(value, json._exact, ReadBack);
            if (JsonComparison.FindLoss(json._exact.GetTypeInfo<T>(), value, ReadBack(bytes)) is { } loss)
            {
                throw new NotSupportedException($"This {typeof(T)} is not written to the journal: {loss}.");
            }

            writer.WriteRawValue(bytes, skipInputValidation: true);
        }

        private T? ReadBack(byte[] bytes)
        {
            try
            {
                var reader = new Utf8JsonReader(bytes);
                return Read(ref reader);
            }
            catch (Exception failure) when (failure is not OutOfMemoryException)
            {
                throw new NotSupportedException(
                    $"This {typeof(T)} is not written to the journal, because no activation could read it. Give each " +
                    "class a constructor without parameters or with [JsonConstructor], and name the classes of an " +
                    $"abstract type with [JsonDerivedType]. The reader says: {failure.Message}",
                    failure);
            }
        }

        private T? Read(ref Utf8JsonReader reader)
        {
            var first = reader;
            try
            {
                var value = JsonSerializer.Deserialize<T>(ref first, json._exact);
                reader = first;
                return value;
            }
            catch (Exception failure) when (CannotCreate(failure))
            {
                return JsonSerializer.Deserialize<T>(ref reader, json._lenient);
            }
        }
    }
}
