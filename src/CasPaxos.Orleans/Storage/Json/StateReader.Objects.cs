using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text.Json;
using Newtonsoft.Json;

namespace CasPaxos.Orleans.Storage;

internal sealed partial class StateReader
{
    private object ReadObject(JsonElement json, JsonHead head, ObjectShape shape, JsonPlace place, object? existing)
    {
        var stored = new JsonElement[shape.Members.Length];
        var others = Sort(json, head, shape, stored);

        // Code of the application may change one member while it sets another.
        var scalars = shape.HasDoubt ? new List<(JsonMember Member, object? Value)>() : null;
        var isConstructed = existing is null && shape.HasParameters;
        var target = existing ?? Create(head, shape, place, stored, scalars);
        Register(head, target);
        shapes.Run(shape.Contract.OnDeserializingCallbacks, target);
        for (var index = 0; index < stored.Length; index++)
        {
            var member = shape.Members[index];
            if (stored[index].ValueKind == JsonValueKind.Undefined)
            {
                ReadAbsent(target, member, shape);
                ReadFromGetter(target, member, shape, stored, others);
            }
            else if (!isConstructed || member.Parameter is null)
            {
                _path.Add(member.Name);
                ReadMember(target, member, stored[index], place.Enter(member.Place), scalars);
                _path.RemoveAt(_path.Count - 1);
            }
        }

        scalars?.ForEach(one => Restore(target, one.Member, one.Value));
        others?.ForEach(one => ReadOther(target, shape, one));
        shapes.Run(shape.Contract.OnDeserializedCallbacks, target);
        return target;
    }

    /// <summary>Gives each member its stored value, and returns the properties that belong to none.</summary>
    private static List<JsonProperty>? Sort(
        JsonElement json, JsonHead head, ObjectShape shape, JsonElement[] stored)
    {
        var others = default(List<JsonProperty>);
        var skipped = 0;
        var next = 0;
        foreach (var property in json.EnumerateObject())
        {
            if (skipped++ < head.Count)
            {
                continue;
            }

            var isNext = next < stored.Length
                && JsonMarshal.GetRawUtf8PropertyName(property).SequenceEqual(shape.Members[next].Utf8Name);
            if ((isNext ? next : shape.IndexOf(ScalarText.NameOf(property))) is >= 0 and var index)
            {
                // The name of the field wins. Only an older class writes it, and carries the other one along.
                var isOutdated = stored[index].ValueKind != JsonValueKind.Undefined
                    && property.NameEquals(shape.Members[index].Utf8Name);
                stored[index] = isOutdated ? stored[index] : property.Value;
                next = index + 1;
            }
            else
            {
                (others ??= []).Add(property);
            }
        }

        return others;
    }

    private static void Restore(object target, JsonMember member, object? value)
    {
        if (value is null or ValueType or string && member is { Field: { } field, Set: not null }
            && field.FieldType == (member.Parameter?.Place ?? member.Place).Declared)
        {
            field.SetValue(target, value);
        }
    }

    private static bool Populates(JsonMember member) =>
        member.Property.DefaultValueHandling?.HasFlag(DefaultValueHandling.Populate) == true;

    /// <summary>Returns the value of <c>[DefaultValue]</c>, which may have another type than the member.</summary>
    private static object? DefaultOf(JsonMember member) => member.Property.DefaultValue is { } value
        ? Newtonsoft.Json.Linq.JToken.FromObject(value).ToObject(member.Place.Declared)
        : member.Default;

    private static void ReadAbsent(object target, JsonMember member, ObjectShape shape)
    {
        var property = member.Property;
        if ((property.IsRequiredSpecified ? property.Required : shape.Contract.ItemRequired)
            is Required.Always or Required.AllowNull && !member.IsHidden)
        {
            throw new JsonSerializationException($"Required property '{member.Name}' not found in JSON.");
        }

        if (Populates(member) && member.Parameter is null)
        {
            member.Set?.Invoke(target, DefaultOf(member));
        }
    }

    /// <summary>Returns the value of a member; null if its getter throws.</summary>
    public static object? TryGet(object target, JsonMember member)
    {
        try
        {
            return member.Get?.Invoke(target);
        }
        catch (JsonSerializationException)
        {
            return null; // The getter needs a value that is not set yet, or not stored.
        }
    }

    /// <summary>A private field has the name of its getter while that returns it as it is, and else its own.</summary>
    private void ReadFromGetter(
        object target,
        JsonMember member,
        ObjectShape shape,
        JsonElement[] stored,
        List<JsonProperty>? others)
    {
        if (!member.IsHidden || member.Parameter is not null)
        {
            return;
        }

        var view = Array.FindIndex(shape.Members, one => one.IsComputed
            && GeneratedMembers.AreAlike(one.Name, member.Name)
            && one.Place.Shape is CollectionShape shown && member.Place.Shape is CollectionShape own
            && shown.Item.Declared == own.Item.Declared && shown.Keys?.Place.Declared == own.Keys?.Place.Declared);
        var json = view >= 0 ? stored[view]
            : others?.Find(one => GeneratedMembers.AreAlike(ScalarText.NameOf(one), member.Name)).Value ?? default;
        if (json.ValueKind != JsonValueKind.Undefined)
        {
            var place = view >= 0 ? member.Place with { Names = TypeNameHandling.None } : member.Place;
            ReadMember(target, member, json, place, scalars: null);
        }
    }

    private object Create(
        JsonHead head, ObjectShape shape, JsonPlace place, JsonElement[] stored, List<(JsonMember, object?)>? scalars)
    {
        if (!shape.HasParameters)
        {
            return shape.Creator?.Invoke([]) ?? RuntimeHelpers.GetUninitializedObject(shape.Type);
        }

        Register(head, null);
        var arguments = new object?[shape.Contract.CreatorParameters.Count];
        for (var index = 0; index < stored.Length && shape.Members[index].Parameter is var (position, own); index++)
        {
            var member = shape.Members[index];
            _path.Add(member.Name);
            if (stored[index].ValueKind == JsonValueKind.Undefined)
            {
                arguments[position] = Populates(member) ? DefaultOf(member) : null;
            }
            else
            {
                arguments[position] = stored[index].ValueKind == JsonValueKind.Null
                    ? ReadEmpty(stored[index], member)
                    : Read(stored[index], place.Enter(own), member, existing: null);
                scalars?.Add((member, arguments[position]));
            }

            _path.RemoveAt(_path.Count - 1);
        }

        // A constructor that refuses an argument which is never stored has never been able to make this object.
        _wasNeverReadable = Array.Exists(shape.Members, static one => one is { Parameter: not null, Get: null });
        var created = shape.Creator!(arguments);
        _wasNeverReadable = false;
        return created;
    }

    private void ReadMember(
        object target, JsonMember member, JsonElement json, JsonPlace place, List<(JsonMember, object?)>? scalars)
    {
        var existing = member.IsReused && (place.Converter is not null
            || json.ValueKind is JsonValueKind.Object or JsonValueKind.Array) ? TryGet(target, member) : null;
        existing = member.CanFill(existing) && (!member.IsComputed || IsBehindField(target, existing!))
            ? existing
            : null;

        // Null is no number, so the member was nullable when it was stored.
        var isNull = json.ValueKind == JsonValueKind.Null;
        var isAbsent = isNull && (member.Property.NullValueHandling == NullValueHandling.Ignore
            || (member.Default is not null && place.Shape is ScalarShape && !member.IsOpaque));
        if (isAbsent || (member.Set is null && (existing is null || _filled?.Contains(existing) == true)))
        {
            return;
        }

        var depth = _path.Count;
        object? value;
        try
        {
            value = isNull ? ReadEmpty(json, member) : Read(json, place, member, existing);
        }
        catch (Exception) when (_wasNeverReadable
            && member is { IsHidden: false, FollowsParameters: false, Property.Writable: false })
        {
            // Orleans has stored it in a member that it skips, so the application has always started without it.
            _wasNeverReadable = false;
            _path.RemoveRange(depth, _path.Count - depth);
            return;
        }

        scalars?.Add((member, value));

        // A getter may return a new collection each time.
        if (existing is null || !ReferenceEquals(value, existing)
            || (member.HasCode && !ReferenceEquals(TryGet(target, member), existing)))
        {
            Assign(target, member, value);
        }

        member.Property.SetIsSpecified?.Invoke(target, true);
    }

    /// <summary>True if a getter has returned an object that only a field which is not stored leads to.</summary>
    private bool IsBehindField(object target, object value) =>
        ((ObjectShape)shapes.Of(target.GetType())).UnstoredFields
        .Select(field => field.GetValue(target)).OfType<object>()
        .SelectMany(held => StateLayout.Of(held.GetType()).Fields.Select(field => field.GetValue(held)).Append(held))
        .Contains(value, ReferenceEqualityComparer.Instance);

    private void Assign(object target, JsonMember member, object? value)
    {
        // Orleans never passes a default, so a setter with code need not expect one.
        if (member.HasCode && member.IsDefault(value))
        {
            if (member.Field is { } field && field.FieldType == member.Place.Declared)
            {
                field.SetValue(target, value);
                return;
            }

            if (member.Get is null || member.IsDefault(TryGet(target, member)))
            {
                return;
            }
        }

        // The application may compare a static object, such as a status, by its identity.
        var isInitial = member.IsShared && value is not null && shapes.Of(value.GetType()) is ObjectShape
            && StateGraph.FindDifference(member.Initial!, value) is null;
        member.Set?.Invoke(target, isInitial ? member.Initial : value);
    }

    /// <summary>A converter of the application may write null for a value, and need not take one.</summary>
    private object? ReadEmpty(JsonElement json, JsonMember member)
    {
        try
        {
            return (member.HasOwnConverter ? ReadForeign(json, member.Place, existing: null) : null) ?? member.Default;
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            return member.Default;
        }
    }

    private void ReadOther(object target, ObjectShape shape, JsonProperty property)
    {
        var name = ScalarText.NameOf(property);
        HasUnknownMembers |= shape.IsUnknown(name);
        if (shape.Contract.ExtensionDataSetter is { } add)
        {
            var type = shape.Contract.ExtensionDataValueType ?? typeof(object);
            add(target, name, Read(property.Value, shapes.PlaceOf(type), member: null, existing: null));
        }
    }
}
