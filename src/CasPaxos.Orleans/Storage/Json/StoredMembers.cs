using System.Collections;
using System.Reflection;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using static CasPaxos.Orleans.Storage.GeneratedMembers;

namespace CasPaxos.Orleans.Storage;

/// <summary>
/// Chooses the stored members of a class: those that Orleans' serializer writes, under the same names, and then those
/// with an <c>[Id]</c>. A read restores each that holds data, whatever its accessors allow.
/// </summary>
internal sealed class StoredMembers
{
    private readonly JsonObjectContract _contract;
    private readonly JsonShapes _shapes;
    private readonly Type _type;
    private readonly ConstructorInfo? _constructor;
    private readonly List<JsonMember> _members = [];

    private StoredMembers(JsonObjectContract contract, JsonShapes shapes)
    {
        _contract = contract;
        _shapes = shapes;
        _type = contract.UnderlyingType;
        if (contract.OverrideCreator is not null || contract.DefaultCreator is null)
        {
            var parameters = contract.CreatorParameters.Select(static one => one.PropertyType!).ToArray();
            _constructor = parameters is [] ? null : _type.GetConstructor(Declared, parameters);
        }
    }

    /// <returns>Null for a class of .NET that has more in it than a read would restore.</returns>
    public static ObjectShape? Describe(JsonObjectContract contract, JsonShapes shapes) =>
        new StoredMembers(contract, shapes).Describe();

    /// <summary>True for a field that must come back: it is public, or meant to be stored, and no cache.</summary>
    public static bool HoldsData(FieldInfo field) =>
        StateLayout.IsDeclared(field) && !ReadBackCheck.IsIgnored(field);

    private static bool IsOfApplication(Type type) => !StateLayout.IsLibrary(type) && !StateLayout.IsOfOrleans(type);

    private static bool HasId(MemberInfo member) => member.IsDefined(typeof(IdAttribute));

    private static object? TryGet(Func<object?> get)
    {
        try
        {
            return get();
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            return null; // Constructors and computed properties need not work without values.
        }
    }

    private static bool SharesPart(object one, object other) => StateGraph.ObjectsOf(one)
        .Intersect(StateGraph.ObjectsOf(other), ReferenceEqualityComparer.Instance)
        .Any(static part => part is IEnumerable || IsOfApplication(part!.GetType()));

    private ObjectShape? Describe()
    {
        _members.AddRange(_contract.Properties.Where(static one => !one.Ignored).Select(one => Describe(
            one,
            one.DeclaringType!.GetMember(one.UnderlyingName!, Declared | BindingFlags.Static)[0],
            isHidden: false)));
        if (_contract.MemberSerialization == MemberSerialization.OptOut)
        {
            AddHiddenMembers();
        }

        AddParameters();
        KeepOneSetterForEachField();
        FieldInfo[] unstored =
            [.. LevelsOf(_type).SelectMany(static level => level.GetFields(Declared)).Where(one => !IsStored(one))];
        if (unstored is not [] && StateLayout.IsLibrary(_type))
        {
            return null;
        }

        var creator = ChooseCreator();
        FindInitialValues(creator);
        _members.ForEach(member => member.MayShowField = unstored is not []);
        var hasCode = _members.Exists(static one => (one.HasCode && !one.IsComputed) || one.Name.StartsWith('$'))
            || (_constructor is not null && !MethodCode.OnlyStoresArguments(_constructor));

        // A computed member comes last, because its getter needs the others, and may return their objects.
        var ordered = _members.OrderBy(static one => one.Parameter is not null ? 0 : one.IsComputed ? 2 : 1);
        return new(_contract, [.. ordered], _shapes)
        {
            Creator = creator,
            UnstoredFields = unstored,
            HasParameters = _constructor is not null,
            HasDoubt = hasCode && IsOfApplication(_type),
        };
    }

    private JsonMember Describe(JsonProperty property, MemberInfo info, bool isHidden)
    {
        var accessors = info as PropertyInfo;
        var field = info as FieldInfo ?? MethodCode.FieldReadBy(accessors!.GetMethod);
        var isOwn = IsOfApplication(info.DeclaringType!) && !ReadBackCheck.IsCache(info);
        var usesSetter = property.Writable && !isHidden;
        var usesField = !usesSetter && isOwn && field is { IsStatic: false } && (HoldsData(field) || HasId(info));
        property.NullValueHandling ??= _contract.ItemNullValueHandling;

        // The getter may have a wider type than the field.
        var declared = usesField ? field!.FieldType : property.PropertyType!;
        return new(property, PlaceOf(property) with { Declared = declared })
        {
            Label = $"{MemberLoss.NameOf(_type)}.{NameOf(info)}",
            Get = !property.Readable && !isHidden ? null
                : usesField ? field!.GetValue
                : property.ValueProvider!.GetValue,
            Set = usesSetter ? property.ValueProvider!.SetValue
                : usesField ? field!.SetValue
                : isOwn && accessors?.SetMethod is not null ? accessors.SetValue
                : null,
            Field = field,
            HasCode = !usesField && accessors?.SetMethod is { } setter
                && (field is null || MethodCode.FieldWrittenBy(setter)?.HasSameMetadataDefinitionAs(field) != true),
            IsHidden = isHidden,
            FollowsParameters = _constructor is not null,
            OmitsDefault = StateLayout.IsOfOrleans(_type),
        };
    }

    private JsonPlace PlaceOf(JsonProperty property) => new(property.PropertyType!, _shapes)
    {
        OwnConverter = property.Converter ?? _contract.ItemConverter,
        Names = property.TypeNameHandling ?? _contract.ItemTypeNameHandling ?? TypeNameHandling.All,
        ItemConverter = property.ItemConverter,
        ItemNames = property.ItemTypeNameHandling,
    };

    private bool IsStored(FieldInfo field) =>
        _members.Exists(one => !one.IsComputed && one.Field?.HasSameMetadataDefinitionAs(field) == true);

    /// <summary>A second getter of a field is computed. An older class may carry an outdated value of it.</summary>
    private void KeepOneSetterForEachField()
    {
        foreach (var twins in _members.Where(static one => one is { Field: not null, Set: not null })
            .GroupBy(static one => one.Field!.FieldHandle))
        {
            var ordered = twins.OrderBy(static one => one.Property.Writable || one.Parameter is not null ? 0
                : AreAlike(one.Name, NameOf(one.Field!)) ? 1
                : 2);
            foreach (var member in ordered.Skip(1).Where(static one => !one.Property.Writable))
            {
                member.Set = null;
            }
        }
    }

    private void AddHiddenMembers()
    {
        foreach (var level in LevelsOf(_type).Where(IsOfApplication))
        {
            var numbered = level.GetProperties(Declared).Where(static one => HasId(one) && one.CanRead).ToList();
            numbered.RemoveAll(one => _shapes.Describe(one).Ignored || ReadBackCheck.IsCache(one));
            foreach (var property in numbered.Where(static one => !one.GetMethod!.IsPublic))
            {
                if (!_contract.Properties.Any(one => one.UnderlyingName == property.Name))
                {
                    AddHidden(property);
                }
            }

            // For a property without a setter, Orleans' binary serializer stores the field of that name.
            foreach (var field in level.GetFields(Declared).Where(one => !IsStored(one) && !ReadBackCheck.IsCache(one)))
            {
                if (HasId(field) || numbered.Exists(one => !one.CanWrite && AreAlike(one.Name, NameOf(field))))
                {
                    AddHidden(field);
                }
            }
        }
    }

    private void AddHidden(MemberInfo info)
    {
        var property = _shapes.Describe(info);
        var parameter = _contract.CreatorParameters.FirstOrDefault(one => _constructor is not null
            && AreAlike(one.PropertyName!, NameOf(info)) && one.PropertyType == property.PropertyType);
        var name = parameter?.PropertyName ?? NameOf(info);

        // Orleans ignores the case of names, and would take this value for that of the other member.
        var isTaken = _contract.Properties.GetClosestMatchProperty(name) is not null
            || _members.Exists(one => one.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            || (parameter is null && _contract.CreatorParameters.GetClosestMatchProperty(name) is not null);
        property.PropertyName = isTaken ? $"{info.DeclaringType!.Name}.{NameOf(info)}" : name;
        if (Describe(property, info, isHidden: true) is { IsComputed: false } member)
        {
            _members.Add(member);
        }
    }

    private void AddParameters()
    {
        foreach (var (position, parameter) in _contract.CreatorParameters.Index().Where(_ => _constructor is not null))
        {
            var name = parameter.PropertyName!;
            var member = _members.Find(one => one.Name == name) ?? _members.Find(one => one.Parameter is null
                && (one.Name.Equals(name, StringComparison.OrdinalIgnoreCase)
                    || name.Equals(one.Property.UnderlyingName, StringComparison.OrdinalIgnoreCase)));
            if (member is null)
            {
                member = new(parameter, PlaceOf(parameter)) { Label = $"{MemberLoss.NameOf(_type)}.{name}" };
                _members.Add(member);
            }

            var isSame = member.Place.Declared == parameter.PropertyType && parameter.Converter is null;
            member.Parameter = (position, isSame ? member.Place : PlaceOf(parameter));
        }
    }

    private ObjectConstructor<object>? ChooseCreator()
    {
        if (_contract.OverrideCreator is not null || _constructor is null)
        {
            return _contract.OverrideCreator ?? (_contract.DefaultCreator is { } create ? _ => create() : null);
        }

        // For a missing argument, a struct gets its default.
        return arguments => _constructor.Invoke(BindingFlags.DoNotWrapExceptions, null, arguments, null);
    }

    /// <summary>Only two new objects show whether an initializer makes an object, or refers to a static one.</summary>
    private void FindInitialValues(ObjectConstructor<object>? creator)
    {
        var count = _constructor?.GetParameters().Length ?? 0;
        if (creator is null || TryGet(() => creator(new object?[count])) is not { } one
            || TryGet(() => creator(new object?[count])) is not { } other)
        {
            return;
        }

        var isAlwaysInitial = _type.GetConstructors(Declared).All(static any => any.GetParameters() is []);
        foreach (var member in _members.Where(static member => member.Get is not null))
        {
            member.Initial = TryGet(() => member.Get!(one));
            var twin = TryGet(() => member.Get!(other));
            member.IsShared = member.Initial is not (null or ValueType or string)
                && ReferenceEquals(member.Initial, twin);
            member.HasSharedPart = !member.IsComputed && member.Initial is not (null or IEnumerable)
                && twin is not null && TryGet(() => SharesPart(member.Initial, twin)) is true;

            // Such a member can never refer to another object, and a copy would not be the shared one.
            if (isAlwaysInitial && member is { IsShared: true, Property.Writable: false, Field.IsInitOnly: true })
            {
                member.Set = null;
            }
        }
    }
}
