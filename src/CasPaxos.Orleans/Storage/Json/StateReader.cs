using System.Runtime.CompilerServices;
using System.Text.Json;
using Newtonsoft.Json;
using Newtonsoft.Json.Linq;
using Newtonsoft.Json.Serialization;
using JsonSerializer = Newtonsoft.Json.JsonSerializer;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Reads one state from the JSON of Orleans or of <see cref="StateWriter"/>. A stored member gets its stored value, and
/// an absent one keeps its initial value. Pure, as far as the state's constructors and setters are.
/// </summary>
internal sealed partial class StateReader(JsonShapes shapes, JsonPayload payload) : IReferenceResolver
{
    /// <summary>By id. An object is null while its constructor waits for its arguments.</summary>
    private readonly Dictionary<string, object?> _objects = [];

    private readonly List<string> _path = [];

    /// <summary>The initial objects that were filled. A constructor may put one object into two members.</summary>
    private HashSet<object>? _filled;

    private JsonSerializer? _serializer;

    /// <summary>True if the read fails for a value that no version of the application could have read.</summary>
    private bool _wasNeverReadable;

    public bool HasUnknownMembers { get; private set; }

    public IReadOnlyDictionary<string, object?> Objects => _objects;

    /// <exception cref="JsonSerializationException">It cannot be read as this type.</exception>
    public object? Read(Type declared)
    {
        try
        {
            return Read(payload.Root, shapes.PlaceOf(declared), member: null, existing: null);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            var path = string.Concat(_path.Select(static step => step is "[0]" ? step : $".{step}")).TrimStart('.');
            var where = MemberLoss.Join(MemberLoss.NameOf(declared), path).Replace("[0]", "[]");
            throw new JsonSerializationException($"{where} cannot be read. {failure.Message}", path, 0, 0, failure);
        }
    }

    object IReferenceResolver.ResolveReference(object context, string reference) =>
        Resolve(reference, shapes.PlaceOf(typeof(object)))!;

    void IReferenceResolver.AddReference(object context, string reference, object value) => _objects[reference] = value;

    string IReferenceResolver.GetReference(object context, object value) => throw new NotSupportedException();

    bool IReferenceResolver.IsReferenced(object context, object value) => false;

    /// <summary>The class of a collection expression, an iterator or a query, which Orleans has stored.</summary>
    private static bool IsHiddenCollection(string name) => name.StartsWith('<')
        || name.StartsWith("System.Linq.", StringComparison.Ordinal) || name.Contains("+<", StringComparison.Ordinal);

    /// <param name="json">Any value.</param>
    /// <param name="place">Where it is.</param>
    /// <param name="member">Null unless the value is directly in a member.</param>
    /// <param name="existing">The object that the member has already, if that may be filled.</param>
    private object? Read(JsonElement json, JsonPlace place, JsonMember? member, object? existing)
    {
        var declared = place.Shape;
        if (place.Converter is not null)
        {
            var isNull = json.ValueKind == JsonValueKind.Null && !place.Declared.IsValueType;
            return isNull && JsonShapes.IsTrusted(place.Converter) ? null : ReadForeign(json, place, existing);
        }

        if (declared is ForeignShape && declared.Type.IsAssignableTo(typeof(JToken)) && declared.Type != typeof(JRaw))
        {
            return ScalarText.ReadToken(json) is var token && declared.Type.IsInstanceOfType(token)
                ? token
                : ReadForeign(json, place, existing: null);
        }

        return json.ValueKind switch
        {
            JsonValueKind.Object or JsonValueKind.Array => ReadContainer(json, place, member, existing),
            JsonValueKind.Null when !place.Declared.IsValueType => null,
            _ => ScalarText.TryRead(json, declared.Type) ?? ReadForeign(json, place, existing: null),
        };
    }

    private object? ReadContainer(JsonElement json, JsonPlace place, JsonMember? member, object? existing)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        var head = JsonHead.Of(json);
        if (head.Reference is { } reference)
        {
            return Resolve(reference, place);
        }

        if (head.Id is { } id && _objects.TryGetValue(id, out var known))
        {
            return known;
        }

        if (head.Original is { } original && payload.Find(original) is not null)
        {
            return Resolve(original, place);
        }

        return ChooseShape(head, place, existing) switch
        {
            ObjectShape { Type: var type } when type == typeof(object) && head.Type is null =>
                ScalarText.ReadToken(head.Values ?? json),
            ObjectShape { Type.IsAbstract: false } shape when head.Values is null =>
                ReadObject(json, head, shape, place, MayFill(existing, shape, member) ? existing : null),
            CollectionShape shape when shape.Keys is not null || head.Values is not null =>
                ReadCollection(json, head, shape, place, member, existing),
            ScalarShape shape when head.Values is null && json.TryGetProperty("$value"u8, out var value) =>
                ScalarText.TryRead(value, shape.Type) ?? ReadForeign(value, shapes.PlaceOf(shape.Type), existing: null),
            _ => ReadForeign(json, place, existing: null),
        };
    }

    /// <summary>The object may be in a member that this build skips, such as a computed or an unknown one.</summary>
    private object? Resolve(string id, JsonPlace place) => _objects.TryGetValue(id, out var known)
        ? known
        : payload.Find(id) is { } json ? Read(json, place, member: null, existing: null) : null;

    private JsonShape ChooseShape(JsonHead head, JsonPlace place, object? existing)
    {
        var declared = place.Shape;
        if (head.Type is not { } stored || place.Names == TypeNameHandling.None)
        {
            var isUnknown = declared.Type.IsAbstract || place.Names == TypeNameHandling.None;
            return existing is not null && isUnknown && declared is ObjectShape
                ? shapes.Of(existing.GetType())
                : declared;
        }

        if (stored.ValueEquals(declared.Utf8Name))
        {
            return declared;
        }

        var name = stored.GetString()!;
        if (head.Values is not null && IsHiddenCollection(name))
        {
            return declared as CollectionShape ?? shapes.Of(typeof(List<object>));
        }

        JsonShape shape;
        try
        {
            shape = shapes.Bind(name);
        }
        catch (JsonSerializationException)
        {
            _wasNeverReadable = JsonContract.FindType(name) is not null;
            throw;
        }

        return shape.Type.IsAssignableTo(declared.Type) || shape.Type == Nullable.GetUnderlyingType(declared.Type)
            || Nullable.GetUnderlyingType(shape.Type) == declared.Type
                ? shape
                : throw new JsonSerializationException($"The stored type '{name}' is no {declared.Name}.");
    }

    private bool MayFill(object? existing, JsonShape shape, JsonMember? member)
    {
        if (existing is null || (existing.GetType() != shape.Type && (member!.Set is not null || shape is ObjectShape)))
        {
            return false;
        }

        // A constructor that gets stored values must run, because it may derive other fields from them.
        var isConstructed = shape is ObjectShape { HasParameters: true } members && member!.Set is not null
            && Array.TrueForAll(members.Members, static one => one.Parameter is null || one.Get is not null);
        return !isConstructed && (_filled ??= new(ReferenceEqualityComparer.Instance)).Add(existing);
    }

    private object? ReadCollection(
        JsonElement json, JsonHead head, CollectionShape shape, JsonPlace place, JsonMember? member, object? existing)
    {
        var fills = existing is not null && shape.Items.CanFill(existing)
            && (head.Comparer is null || member!.Set is null) && MayFill(existing, shape, member);
        var form = fills || shape.Items.CanCreate ? shape
            : (shape.IsOfLibrary ? shape.StandInFor(place.Declared) : null)
                ?? (place.Shape is CollectionShape { Items.CanCreate: true } declared ? declared : null);
        if (form is null)
        {
            return ReadForeign(json, place, existing: null);
        }

        var comparer = head.Comparer is { } name ? CollectionShape.FindComparer(name) : form.InitialComparerOf(member);
        var target = fills ? existing! : form.Items.Begin(comparer);
        if (fills)
        {
            form.Items.Clear(target);
        }

        Register(head, fills || form.Items.IsMutable ? target : null);
        _path.Add("[0]");
        ReadItems(json, head, form, place.Enter(form.Item), target);
        _path.RemoveAt(_path.Count - 1);
        return Register(head, fills ? target : form.Items.End(target, comparer));
    }

    private void ReadItems(JsonElement json, JsonHead head, CollectionShape form, JsonPlace item, object target)
    {
        if (head.Values is { } values)
        {
            foreach (var one in values.EnumerateArray())
            {
                var key = form.Keys is null ? null : Read(one.GetProperty("Key"u8), form.Keys.Place, null, null);
                form.Items.Add(target, key, Read(key is null ? one : one.GetProperty("Value"u8), item, null, null));
            }

            return;
        }

        foreach (var entry in json.EnumerateObject().Skip(head.Count))
        {
            if (!form.Keys!.IsText)
            {
                _wasNeverReadable = true;
                throw new JsonSerializationException($"No {form.Keys.Place.Declared.Name} can be read from a key.");
            }

            form.Items.Add(target, form.Keys.Read(ScalarText.NameOf(entry)), Read(entry.Value, item, null, null));
        }
    }

    private object? ReadForeign(JsonElement json, JsonPlace place, object? existing)
    {
        var serializer = _serializer ??= shapes.NewSerializer(this);
        var outer = serializer.TypeNameHandling;
        serializer.TypeNameHandling = place.Names;
        using var reader = new JsonTextReader(new StringReader(json.GetRawText()));
        var value = place.Converter is { CanRead: true } converter && reader.Read()
            ? converter.ReadJson(reader, place.Declared, existing, serializer)
            : serializer.Deserialize(reader, place.Declared);
        serializer.TypeNameHandling = outer;
        return value;
    }

    private object? Register(JsonHead head, object? value)
    {
        if (head.Id is { } id)
        {
            _objects[id] = value;
        }

        return value;
    }
}
