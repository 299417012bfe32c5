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

    /// <summary>Writes each stack from its bottom to its top.</summary>
    /// <param name="value">The value.</param>
    /// <param name="options">They need <see cref="Watch"/>.</param>
    /// <param name="read">Reads the value as the caller does, if the options alone do not.</param>
    /// <exception cref="NotSupportedException">The value has a stack, and its copy cannot be written.</exception>
    public static byte[] Serialize<T>(T value, JsonSerializerOptions options, Func<byte[], T?>? read = null)
    {
        var before = Written;
        var bytes = JsonSerializer.SerializeToUtf8Bytes(value, options);
        if (Written == before)
        {
            return bytes;
        }

        T? reversed;
        try
        {
            // A read reverses every stack, at any depth. So what it returns is written in the order that reads rightly.
            reversed = read is null ? JsonSerializer.Deserialize<T>(bytes, options) : read(bytes);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            return bytes; // The caller's own read reports this.
        }

        try
        {
            return JsonSerializer.SerializeToUtf8Bytes(reversed, options);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            throw new NotSupportedException(
                $"This {typeof(T)} is not written, because its stack would come back reversed. To keep the order, " +
                "JSON must be able to write a copy that it has read. Mark a property that fails on such a copy with " +
                $"[JsonIgnore], or use a list. The writer says: {failure.Message}",
                failure);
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
