using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace CasPaxos.Orleans.Storage;

/// <summary>A member of an <see cref="ObjectShape"/>, or a parameter of its constructor.</summary>
internal sealed class JsonMember(JsonProperty property, JsonPlace place)
{
    /// <summary>Null unless the member is a struct that cannot be null.</summary>
    private readonly object? _default = place.Declared.IsValueType && Nullable.GetUnderlyingType(place.Declared) is null
        ? RuntimeHelpers.GetUninitializedObject(place.Declared)
        : null;

    public JsonProperty Property => property;

    public string Name => property.PropertyName!;

    public byte[] Utf8Name => field ??= Encoding.UTF8.GetBytes(Name);

    /// <summary>The name as JSON, with its colon.</summary>
    public string Prefix => field ??= $"{JsonConvert.ToString(Name)}:";

    /// <summary>A name that Orleans skips, for a null that it could not read.</summary>
    public string EmptyName => $"{Name} (empty)";

    /// <summary>The name for messages, with that of the class.</summary>
    public required string Label { get; init; }

    public JsonPlace Place => place;

    /// <summary>Null for a member that is never written.</summary>
    public Func<object, object?>? Get { get; init; }

    /// <summary>Null for a member that a read cannot assign.</summary>
    public Action<object, object?>? Set { get; set; }

    /// <summary>The field that the getter returns as it is, if there is one.</summary>
    public FieldInfo? Field { get; init; }

    /// <summary>True if an accessor does more than to move the value.</summary>
    public bool HasCode { get; init; }

    /// <summary>True if Orleans' serializer does not know the member.</summary>
    public bool IsHidden { get; init; }

    /// <summary>True if its class is created by a constructor with parameters.</summary>
    public bool FollowsParameters { get; init; }

    /// <summary>True for Orleans' own classes, whose stored form other code parses.</summary>
    public bool OmitsDefault { get; init; }

    /// <summary>The position and the place of its parameter in the constructor.</summary>
    public (int Position, JsonPlace Place)? Parameter { get; set; }

    /// <summary>Its value in a new object. Nothing may change it.</summary>
    public object? Initial { get; set; }

    /// <summary>True if all new objects refer to the same initial object, which a read must leave alone.</summary>
    public bool IsShared { get; set; }

    /// <summary>True if its initial object refers to such an object.</summary>
    public bool HasSharedPart { get; set; }

    /// <summary>True if the getter may return an object that only a field which is not stored refers to.</summary>
    public bool MayShowField { get; set; }

    public bool IsComputed => Set is null && Parameter is null;

    /// <summary>False if attributes or methods of the application choose what is stored.</summary>
    public bool IsCompared => !IsComputed && Get is not null && property is
    {
        ShouldSerialize: null, GetIsSpecified: null, TypeNameHandling: null, ItemTypeNameHandling: null,
        NullValueHandling: not NullValueHandling.Ignore, DefaultValueHandling: null or DefaultValueHandling.Include,
    };

    /// <summary>
    /// True for a struct whose default may be no valid value, such as a <c>GrainId</c> or an <c>ImmutableArray</c>.
    /// That default is stored like null.
    /// </summary>
    public bool IsOpaque => _default is not null && (_default is char || !ScalarText.Has(place.Declared))
        && (place.Converter is not null || place.Shape is not ObjectShape { HasParameters: false, HasDoubt: false });

    public bool HasOwnConverter => place.Converter is { } converter && !JsonShapes.IsTrusted(converter);

    public object? Default => _default;

    public bool IsDefault(object? value) => value is null || RuntimeHelpers.Equals(value, _default);

    /// <summary>True if the application or Orleans has asked to leave this value out.</summary>
    public bool Omits(object? value) => value is null
        ? OmitsDefault || property.NullValueHandling == NullValueHandling.Ignore
            || (OmitsByAttribute && property.DefaultValue is null)
        : (OmitsDefault || OmitsByAttribute) && value.Equals(property.DefaultValue ?? _default);

    /// <summary>True if Orleans' own read would fill an object in this member, and create none.</summary>
    public bool IsFilledByOrleans(object value) => !IsHidden && !FollowsParameters
        && (IsComputed ? CanFill(value) : Initial?.GetType() == value.GetType() && CanFill(Initial));

    /// <summary>True if Orleans' own read does not look at the stored value.</summary>
    public bool IsSkippedByOrleans(object value) => IsHidden
        ? Parameter is null
        : !FollowsParameters && !property.Writable && !CanFill(IsComputed ? value : Initial);

    /// <summary>True if a read fills the object that the constructor has made, which others may refer to.</summary>
    public bool IsReused => !IsShared && !HasSharedPart
        && property.ObjectCreationHandling != ObjectCreationHandling.Replace
        && (IsComputed ? MayShowField
            : FollowsParameters ? Initial is IEnumerable || (!property.Writable && place.Shape is CollectionShape)
            : Initial is not null);

    public bool CanFill(object? value) => value is not (null or ValueType) && place.Shapes.Of(value.GetType()) switch
    {
        ScalarShape => false,
        CollectionShape collection => collection.Items.CanFill(value),
        ObjectShape or ForeignShape => true,
    };

    private bool OmitsByAttribute => property.DefaultValueHandling?.HasFlag(DefaultValueHandling.Ignore) == true;
}
