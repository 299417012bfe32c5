using System.Collections;
using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using Newtonsoft.Json;
using Newtonsoft.Json.Linq;
using Newtonsoft.Json.Serialization;

namespace CasPaxos.Orleans.Storage;

/// <summary>Turns the keys of a dictionary into the names of JSON, as Newtonsoft does, and back.</summary>
internal sealed class KeyText
{
    private readonly JsonShapes _shapes;
    private readonly Type _dictionary;
    private readonly ConcurrentDictionary<object, string> _constants = [];

    public KeyText(Type type, JsonShapes shapes)
    {
        _shapes = shapes;
        _dictionary = typeof(Dictionary<,>).MakeGenericType(type, typeof(int));
        Place = new(type, shapes);
        IsExact = ScalarText.Has(type) && type != typeof(byte[]);
        IsText = IsExact || type == typeof(object) || type == typeof(Version)
            || shapes.ResolveContract(type) is JsonPrimitiveContract or JsonStringContract
            || type.GetMethods(BindingFlags.Public | BindingFlags.Static).Any(one => one.ReturnType == type
                && one.Name is "op_Implicit" or "op_Explicit"
                && one.GetParameters()[0].ParameterType == typeof(string));
    }

    public JsonPlace Place { get; }

    /// <summary>False if no key can be made from its text. Converters have no say in keys.</summary>
    public bool IsText { get; }

    /// <summary>True if each key is known to come back from its text.</summary>
    public bool IsExact { get; }

    public string Write(object key) => key switch
    {
        string text when Place.Declared == typeof(string) => text,
        int or long or Guid when IsExact => FormattableString.Invariant($"{key}"),
        Enum => _constants.GetOrAdd(key, Convert),
        _ => Convert(key),
    };

    public object Read(string text)
    {
        var culture = CultureInfo.InvariantCulture;
        return Place.Declared == typeof(string) ? text
            : Place.Declared == typeof(int) && int.TryParse(text, culture, out var small) ? small
            : Place.Declared == typeof(long) && long.TryParse(text, culture, out var large) ? large
            : Place.Declared == typeof(Guid) && Guid.TryParse(text, out var id) ? id
            : Parse(text);
    }

    private object Parse(string text)
    {
        var json = $"{{{JsonConvert.ToString(text)}:0}}";
        return ((IDictionary)JsonConvert.DeserializeObject(json, _dictionary, _shapes.Settings)!).Keys.Cast<object>()
            .Single();
    }

    private string Convert(object key)
    {
        var one = (IDictionary)Activator.CreateInstance(_dictionary)!;
        one[key] = 0;
        return JObject.FromObject(one, new JsonSerializer()).Properties().Single().Name;
    }
}
