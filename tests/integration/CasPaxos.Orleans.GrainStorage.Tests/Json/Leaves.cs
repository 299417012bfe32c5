using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>Lists all values in the fields of a state, by their paths. It shares no code with the product.</summary>
internal static class Leaves
{
    public static SortedDictionary<string, string> Of(object? state)
    {
        var leaves = new SortedDictionary<string, string>(StringComparer.Ordinal);
        Add(leaves, "", state, new(ReferenceEqualityComparer.Instance));
        return leaves;
    }

    private static void Add(
        SortedDictionary<string, string> leaves, string path, object? value, Dictionary<object, string> seen)
    {
        var type = value?.GetType();
        var isOwn = type is { IsEnum: false, Name: not ['<', ..] } && (type.Assembly == typeof(Leaves).Assembly
            || type.Assembly.FullName!.StartsWith("GeneratedStates", StringComparison.Ordinal));
        if (isOwn && value is not ValueType && !seen.TryAdd(value!, path))
        {
            leaves[path] = $"the object at {seen[value!]}";
            return;
        }

        var isDefault = value is ValueType
            && RuntimeHelpers.Equals(value, RuntimeHelpers.GetUninitializedObject(type!));
        if (value is IEnumerable items and not (string or Newtonsoft.Json.Linq.JToken) && !isDefault)
        {
            var all = items.Cast<object?>().ToList();
            var comparer = (type!.GetProperty("Comparer") ?? type.GetProperty("KeyComparer"))?.GetValue(value);
            leaves[path] = $"{all.Count} items {(comparer is StringComparer or Descending ? comparer : "")}";
            all = value is IDictionary ? [.. all.OrderBy(one => $"{one}", StringComparer.Ordinal)] : all;
            all.Index().ToList().ForEach(one => Add(leaves, $"{path}[{one.Index}]", one.Item, seen));
        }
        else if (!isOwn && value is not ITuple && type?.Name is not "KeyValuePair`2")
        {
            leaves[path] = isDefault ? $"default {type}" : TextOf(value);
            return;
        }

        for (var level = type; level is not null && (isOwn || value is not IEnumerable); level = level.BaseType)
        {
            foreach (var field in level.Namespace == "System.Collections.Generic" && isOwn ? [] : level.GetFields(
                BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly))
            {
                Add(leaves, $"{path}/{level.Name}.{field.Name}", field.GetValue(value), seen);
            }
        }
    }

    private static string TextOf(object? value) => value switch
    {
        null => "null",
        string text => $"'{string.Concat(text.Select(one => one is >= ' ' and <= '~' ? $"{one}" : $"u{(int)one:x}"))}'",
        DateTime or DateTimeOffset or TimeOnly =>
            $"{value.GetType().Name} {((IFormattable)value).ToString("O", CultureInfo.InvariantCulture)}",
        IAddressable grain => $"{grain.GetGrainId()}",
        _ => $"{value.GetType().Name} {Convert.ToString(value, CultureInfo.InvariantCulture)}",
    };
}
