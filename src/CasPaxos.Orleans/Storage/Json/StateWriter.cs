using System.Globalization;
using System.Text;
using Newtonsoft.Json;
using Newtonsoft.Json.Linq;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Writes one state in the JSON that Orleans reads, with all that <see cref="StateReader"/> needs to give it back. It
/// refuses a value that has no such form. Pure, as far as the state's getters are.
/// </summary>
/// <param name="shapes">The shapes of the silo.</param>
/// <param name="ids">Numbers the objects.</param>
internal sealed partial class StateWriter(JsonShapes shapes, ObjectIds ids)
{
    /// <summary>Orleans' serializer reads no deeper. A list with its type takes two levels.</summary>
    public const int DepthMax = 64;

    public const string TooDeep =
        "Its JSON is nested deeper than 64 levels, which Orleans cannot read. Keep the objects in a list, and let " +
        "them refer to each other by a key.";

    /// <summary>What Orleans' converters may add.</summary>
    private const int ConvertedDepth = 3;

    private readonly StringBuilder _json = new();

    /// <summary>The objects whose constructors wait for the value that is being written.</summary>
    private readonly List<object> _unconstructed = [];

    private JsonSerializer? _serializer;
    private Position _at;

    /// <summary>True if only a read can show whether the state comes back.</summary>
    public bool HasDoubt { get; private set; }

    /// <exception cref="InvalidDataException">A value cannot be stored.</exception>
    public byte[] Write(object? state, Type declared)
    {
        _at = new() { Type = state?.GetType() ?? declared };
        Write(state, shapes.PlaceOf(declared), member: null);
        return Encoding.UTF8.GetBytes(_json.ToString());
    }

    /// <param name="value">Any value.</param>
    /// <param name="place">Where it is.</param>
    /// <param name="member">Null unless the value is directly in a member.</param>
    private void Write(object? value, JsonPlace place, JsonMember? member)
    {
        value = value is JValue token and not JRaw && place.Declared == typeof(object) ? token.Value : value;
        if (value is null)
        {
            WriteNull(place);
            return;
        }

        var shape = value.GetType() == place.Shape.Type ? place.Shape : shapes.Of(value.GetType());
        switch (place.Converter is null ? shape : null)
        {
            case ScalarShape:
                WriteScalar(value, shape, place);
                break;
            case ObjectShape members:
                WriteObject(value, members, place, member);
                break;
            case CollectionShape collection:
                WriteCollection(value, collection, place, member);
                break;
            default:
                WriteForeign(value, shape, place);
                break;
        }
    }

    private void WriteNull(JsonPlace place)
    {
        if (!_at.IsSkipped && place.Converter is { } converter && StateLayout.IsOfOrleans(converter.GetType())
            && !shapes.CanOrleansRead("null", place.Declared))
        {
            throw Refusal($"Orleans cannot read a null {place.Declared.Name} in a collection. Remove that item.");
        }

        HasDoubt |= place.Converter is not null && !JsonShapes.IsTrusted(place.Converter);
        _json.Append("null");
    }

    private void WriteScalar(object value, JsonShape shape, JsonPlace place)
    {
        var isNamed = (value is byte[] || (shape != place.Shape && !ScalarText.NeedsNoType(value)))
            && place.WantsName(shape, TypeNameHandling.Objects);
        if (!isNamed)
        {
            ScalarText.Write(_json, value);
            return;
        }

        if (!shape.IsAllowed || (!_at.IsSkipped && value is DateOnly or TimeOnly))
        {
            throw Refusal(
                $"It holds a {shape.Type.Name} as {MemberLoss.NameOf(place.Declared)}, which Orleans cannot read. " +
                "Declare the member with that type, or store the value as a string.");
        }

        Open('{');
        WriteType(shape);
        ScalarText.Write(Separate().Append("\"$value\":"), value);
        Close('}');
    }

    private void WriteObject(object value, ObjectShape shape, JsonPlace place, JsonMember? member)
    {
        if (TryWriteReference(value))
        {
            return;
        }

        if (shape.Creator is null && !_at.IsSkipped && member?.IsFilledByOrleans(value) != true)
        {
            throw Refusal(
                $"A read finds no constructor for {MemberLoss.NameOf(shape.Type)}. Give it one without parameters, " +
                "or mark one with [JsonConstructor].");
        }

        var isPair = shape.Contract.InternalConverter is not null && shape == place.Shape;
        var isNamed = place.WantsName(shape, TypeNameHandling.Objects)
            && (shape != place.Shape || (shape.IsAllowed && !isPair));
        if (isNamed && !shape.IsAllowed)
        {
            throw NotAllowed(shape);
        }

        HasDoubt |= shape.HasDoubt;
        shapes.Run(shape.Contract.OnSerializingCallbacks, value);
        Open('{');
        WriteId(isPair ? null : ids.Add(value, _at.IsSkipped));
        WriteType(isNamed ? shape : null);
        foreach (var one in shape.Members)
        {
            if (one.Get is not null && one.Property.ShouldSerialize?.Invoke(value) != false
                && one.Property.GetIsSpecified?.Invoke(value) != false)
            {
                WriteMember(value, one, place.Enter(one.Place));
            }
        }

        foreach (var (name, extra) in shape.Contract.ExtensionDataGetter?.Invoke(value) ?? [])
        {
            ScalarText.Write(Separate(), name);
            _json.Append(':');
            Write(extra, shapes.PlaceOf(shape.Contract.ExtensionDataValueType!), member: null);
        }

        Close('}');
        shapes.Run(shape.Contract.OnSerializedCallbacks, value);
    }

    private void WriteMember(object owner, JsonMember member, JsonPlace place)
    {
        if (member.IsComputed && !_at.IsComputed)
        {
            WriteComputed(owner, member, place);
            return;
        }

        if (member.Parameter is not null)
        {
            _unconstructed.Add(owner);
        }

        WriteValue(member.Get!(owner), member, place, isComputed: _at.IsComputed);
        if (member.Parameter is not null)
        {
            _unconstructed.RemoveAt(_unconstructed.Count - 1);
        }
    }

    /// <summary>Only queries and tools read such a member, so it is left out if it cannot be stored.</summary>
    private void WriteComputed(object owner, JsonMember member, JsonPlace place)
    {
        var before = (Length: _json.Length, Ids: ids.Last, At: _at, Open: _unconstructed.Count);
        var showsField = false;
        try
        {
            var value = member.Get!(owner);
            showsField = member.IsReused && member.CanFill(value);
            WriteValue(value, member, place, isComputed: !showsField);
        }
        catch (Exception failure) when (!showsField && failure is not OutOfMemoryException)
        {
            _json.Length = before.Length;
            _at = before.At;
            ids.RemoveAfter(before.Ids);
            _unconstructed.RemoveRange(before.Open, _unconstructed.Count - before.Open);
        }
    }

    private void WriteValue(object? value, JsonMember member, JsonPlace place, bool isComputed)
    {
        if (member.Omits(value))
        {
            return;
        }

        var outer = _at;
        _at.Member = member;
        if (value is null || (value is ValueType && member.IsDefault(value) && member.IsOpaque))
        {
            WriteEmpty(member);
        }
        else
        {
            _at.IsSkipped |= member.IsSkippedByOrleans(value);
            _at.IsComputed = isComputed;
            Separate().Append(member.Prefix);
            Write(value, place, member);
        }

        _at = outer;
    }

    /// <summary>Writes null, unless Orleans would hand it to a converter or a struct that cannot take it.</summary>
    private void WriteEmpty(JsonMember member)
    {
        if (member.Property.Required == Required.Always)
        {
            throw Refusal("It is required, but has no value. Give it one, or remove the attribute.");
        }

        var isParsed = member.FollowsParameters || member.Property.NullValueHandling == NullValueHandling.Include;
        var isOmitted = member.Property.Required == Required.DisallowNull
            || (isParsed && !member.IsHidden && (member.Place.Converter is not null || member.IsOpaque))
            || (member.Parameter is not null && (member.Parameter.Value.Place.Converter is not null || member.IsOpaque))
            || (member.HasOwnConverter && member.IsDefault(member.Initial));
        HasDoubt |= member.Parameter is null && (isOmitted || member.HasOwnConverter);
        if (!isOmitted)
        {
            Separate().Append(member.Prefix).Append("null");
        }
        else if (member is { Parameter: null, IsComputed: false } && !member.IsDefault(member.Initial))
        {
            ScalarText.Write(Separate(), member.EmptyName);
            _json.Append(":null");
        }
    }

    private void WriteForeign(object value, JsonShape shape, JsonPlace place)
    {
        if (value is GrainReference && place.Converter is null)
        {
            throw Refusal("Orleans cannot read a grain reference there. Declare it as IGrain, or as its interface.");
        }

        var isOfOrleans = _at.Member?.OmitsDefault == true && StateLayout.IsOfOrleans(shape.Type);
        HasDoubt |= _at.Depth > DepthMax - ConvertedDepth || !(isOfOrleans || JsonShapes.IsTrusted(place.Converter));

        // A read chooses among Orleans' converters by the declared type, so no other value may have their form.
        var serializer = _serializer ??= shapes.NewSerializer(ids);
        if (place.Converter is null && shapes.Settings.Converters.Contains((shape as ForeignShape)?.Converter!))
        {
            serializer = shapes.NewSerializer(ids);
            serializer.Converters.Clear();
        }

        serializer.PreserveReferencesHandling = shape is CollectionShape { Keys: not null, TakesId: false }
            ? PreserveReferencesHandling.None
            : shapes.Settings.PreserveReferencesHandling;
        serializer.TypeNameHandling = shape.IsAllowed || place.Converter is not null || place.Names == default
            ? place.Names
            : TypeNameHandling.Auto;
        using var writer = new JsonTextWriter(new StringWriter(_json, CultureInfo.InvariantCulture));

        // Newtonsoft would ask Orleans' converters about the value's own class, such as that of IPAddress.Loopback.
        if (place.Converter is { CanWrite: true } converter
            && (converter == place.OwnConverter || JsonShapes.IsTrusted(converter)))
        {
            converter.WriteJson(writer, value, serializer);
        }
        else
        {
            serializer.Serialize(writer, value, place.Declared);
        }
    }

    private bool TryWriteReference(object value)
    {
        if (ids.FindReference(value, _at.IsSkipped) is not { } id)
        {
            return false;
        }

        HasDoubt |= _unconstructed.Contains(value, ReferenceEqualityComparer.Instance);
        Open('{');
        _json.Append("\"$ref\":\"").Append(id).Append('"');
        Close('}');
        return true;
    }

    private void WriteId(string? id)
    {
        if (id is not null)
        {
            _json.Append("\"$id\":\"").Append(id).Append('"');
        }
    }

    private void WriteType(JsonShape? shape)
    {
        if (shape is not null)
        {
            Separate().Append("\"$type\":\"").Append(shape.Name).Append('"');
        }
    }

    private void Open(char bracket)
    {
        if (++_at.Depth > DepthMax)
        {
            throw Refusal(TooDeep);
        }

        _json.Append(bracket);
    }

    private void Close(char bracket)
    {
        _at.Depth--;
        _json.Append(bracket);
    }

    private StringBuilder Separate() => _json[^1] is '{' or '[' ? _json : _json.Append(',');

    private InvalidDataException NotAllowed(JsonShape shape) => Refusal(
        $"It holds a {MemberLoss.NameOf(shape.Type)}, which Orleans does not allow in JSON. Give that class " +
        "[GenerateSerializer], or allow it with AddAllowedType.");

    private InvalidDataException Refusal(string reason) =>
        new($"{_at.Member?.Label ?? MemberLoss.NameOf(_at.Type)} cannot be stored. {reason}");

    /// <summary>Where the writer is.</summary>
    private struct Position
    {
        /// <summary>The class of the state.</summary>
        public Type Type { get; init; }

        /// <summary>The innermost member.</summary>
        public JsonMember? Member { get; set; }

        public int Depth { get; set; }

        /// <summary>True within a value that Orleans' own read skips. It may have forms that only we read.</summary>
        public bool IsSkipped { get; set; }

        /// <summary>True within a value that no read of ours looks at.</summary>
        public bool IsComputed { get; set; }
    }
}
