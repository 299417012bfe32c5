using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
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
    public static int Written { get; private set; }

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
