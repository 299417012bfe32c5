using System.Reflection;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>Shows whether a state has changed. It needs no serializer, and calls no getter of the state.</summary>
internal static class StateHash
{
    /// <summary>Returns a hash of all fields, at any depth. It is valid only in this process.</summary>
    public static int Of(object state)
    {
        var hash = default(HashCode);
        var seen = new HashSet<object>(ReferenceEqualityComparer.Instance);
        var pending = new Stack<object?>([state]);
        while (pending.TryPop(out var value))
        {
            if (value is byte[] bytes)
            {
                hash.AddBytes(bytes);
            }
            else if (value is null or string or GrainReference or Delegate or MemberInfo or Pointer
                || value.GetType().IsPrimitive)
            {
                hash.Add(value);
            }
            else if (value is ValueType || seen.Add(value))
            {
                PushParts(value, pending);
                hash.Add((value.GetType(), pending.Count));
            }
        }

        return hash.ToHashCode();
    }

    private static void PushParts(object value, Stack<object?> pending)
    {
        var layout = StateLayout.Of(value.GetType());
        foreach (var field in layout.Fields)
        {
            pending.Push(field.GetValue(value));
        }

        if (layout.ItemType is not null && layout.ItemsOf(value) is { } items)
        {
            foreach (var item in items)
            {
                pending.Push(item);
            }
        }
    }
}
