using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace CasPaxos.Registers;

/// <summary>Notices stacks. JSON writes them from the top, and pushes the items in that order when it reads.</summary>
internal static class JsonStacks
{
    private static readonly Type[] Kinds =
    [
        typeof(Stack), typeof(Stack<>), typeof(ConcurrentStack<>), typeof(ImmutableStack<>), typeof(IImmutableStack<>),
    ];

    /// <summary>Counts the stacks that this thread has written.</summary>
    [field: ThreadStatic]
    private static int Written { get; set; }

    /// <summary>Writes each stack from its bottom to its top. The options need <see cref="Watch"/>.</summary>
    public static byte[] Serialize<T>(T value, JsonSerializerOptions options)
    {
        var before = Written;
        var bytes = JsonSerializer.SerializeToUtf8Bytes(value, options);
        try
        {
            // A read reverses every stack, at any depth. So what it returns is written in the order that reads rightly.
            return Written == before
                ? bytes
                : JsonSerializer.SerializeToUtf8Bytes(JsonSerializer.Deserialize<T>(bytes, options), options);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            return bytes; // The caller's own read reports this.
        }
    }

    /// <summary>A stack with a converter of the application is no collection to JSON, and is left alone.</summary>
    public static void Watch(JsonTypeInfo info)
    {
        if (info.Kind is JsonTypeInfoKind.Enumerable && IsStack(info.Type))
        {
            info.OnSerializing += static _ => Written = unchecked(Written + 1);
        }
    }

    private static bool IsStack(Type? type) => type is not null
        && (Kinds.Contains(type.IsGenericType ? type.GetGenericTypeDefinition() : type) || IsStack(type.BaseType));
}
