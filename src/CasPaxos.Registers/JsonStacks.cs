using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace CasPaxos.Registers;

/// <summary>
/// Keeps the order of stacks. System.Text.Json writes the top first, and a read pushes the items in that order, which
/// turns the stack over. Only reading is corrected, so the stored JSON stays the same.
/// </summary>
internal static class JsonStacks
{
    /// <summary>Changes options that already have a resolver.</summary>
    public static JsonSerializerOptions KeepOrder(JsonSerializerOptions options)
    {
        options.TypeInfoResolver = options.TypeInfoResolver!.WithAddedModifier(TurnBackAfterRead);

        // A converter does not know the references outside of its value, and needs code for each type of item.
        if (options.ReferenceHandler is null && RuntimeFeature.IsDynamicCodeSupported)
        {
            options.Converters.Add(new ImmutableStacks()); // The application's converters come first, and win.
        }

        return options;
    }

    /// <summary>A converter would not fill a stack that its owner has created, so these are changed in place.</summary>
    private static void TurnBackAfterRead(JsonTypeInfo info)
    {
        if (info.Kind is JsonTypeInfoKind.Enumerable
            && FindMutableStack(info.Type) is { } type
            && (type.GetMethod(nameof(Stack.Clear)), type.GetMethod(nameof(Stack.Push))) is ({ } clear, { } push))
        {
            info.OnDeserialized = TurnBack + info.OnDeserialized;

            void TurnBack(object stack)
            {
                var items = ((IEnumerable)stack).Cast<object?>().ToList();
                clear.Invoke(stack, null);
                items.ForEach(item => push.Invoke(stack, [item]));
            }
        }
    }

    private static Type? FindMutableStack(Type? type) =>
        type is null || type == typeof(Stack) || Is(type, typeof(Stack<>)) || Is(type, typeof(ConcurrentStack<>))
            ? type
            : FindMutableStack(type.BaseType);

    private static bool Is(Type type, Type definition) =>
        type.IsGenericType && type.GetGenericTypeDefinition() == definition;

    private sealed class ImmutableStacks : JsonConverterFactory
    {
        public override bool CanConvert(Type typeToConvert) =>
            Is(typeToConvert, typeof(ImmutableStack<>)) || Is(typeToConvert, typeof(IImmutableStack<>));

        public override JsonConverter? CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
            (JsonConverter?)Activator.CreateInstance(
                typeof(TopFirst<,>).MakeGenericType(typeToConvert, typeToConvert.GenericTypeArguments[0]));
    }

    private sealed class TopFirst<TStack, TItem> : JsonConverter<TStack>
        where TStack : IImmutableStack<TItem>
    {
        public override TStack Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            if (reader.TokenType != JsonTokenType.StartArray)
            {
                throw new JsonException();
            }

            var bottomFirst = new Stack<TItem>();
            while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
            {
                bottomFirst.Push(JsonSerializer.Deserialize<TItem>(ref reader, options)!);
            }

            return (TStack)(object)ImmutableStack.CreateRange(bottomFirst);
        }

        public override void Write(Utf8JsonWriter writer, TStack value, JsonSerializerOptions options)
        {
            writer.WriteStartArray();
            foreach (var item in value)
            {
                JsonSerializer.Serialize(writer, item, options);
            }

            writer.WriteEndArray();
        }
    }
}
