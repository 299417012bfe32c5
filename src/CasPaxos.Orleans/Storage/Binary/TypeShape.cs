using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.Serializers;

namespace CasPaxos.Orleans.Storage;

/// <summary>What Orleans' binary serializer stores of a type, and of the types that its members declare.</summary>
internal sealed class TypeShape
{
    /// <summary>A generic type can declare ever larger ones.</summary>
    private const int TypesMax = 1000;

    private readonly Serializer _serializer;
    private readonly OrderedDictionary<Type, ShapeType> _types = [];

    /// <summary>A type whose codec does not simply write each of its members that has an id.</summary>
    private string? _irregular;

    public TypeShape(Type type, Serializer serializer)
    {
        _serializer = serializer;
        var wellKnown = serializer.SessionPool.CodecProvider.Services
            .GetRequiredService<IOptions<TypeManifestOptions>>().Value.WellKnownTypeIds
            .Where(static one => !IsOfFramework(one.Value) && !one.Value.ContainsGenericParameters).ToList();
        Root = Declare(type);
        for (var i = 0; i < Math.Min(_types.Count, TypesMax); i++)
        {
            var (next, shape) = _types.GetAt(i);
            Describe(next, shape);
            foreach (var (id, derived) in wellKnown.Where(one => one.Value != next && one.Value.IsAssignableTo(next)))
            {
                shape.Derived[id] = Declare(derived);
            }
        }

        if (_types.Count > TypesMax)
        {
            _irregular = type.Name;
        }

        HasNumberedParameters = GeneratedMembers.HasNumberedParameters(type);
        Line = Encoding.UTF8.GetBytes(ShapeLine.Write(Root));
    }

    public ShapeType Root { get; }

    public bool HasNumberedParameters { get; }

    /// <summary>The type's line in a <see cref="StoredShape"/>.</summary>
    public byte[] Line { get; }

    public static bool IsOfFramework(Type type) => StateLayout.IsLibrary(type)
        || type.IsAssignableTo(typeof(GrainReference))
        || ProductOf(type) == ProductOf(typeof(GrainId));

    /// <summary>Names a member or a type that the serializer may not store; null if it stores all.</summary>
    public string? FindDoubt(UnstoredMembers unstored) =>
        unstored.Find([.. _types.Keys.Where(static one => !one.IsEnum && !one.IsAbstract)]) ?? _irregular;

    /// <summary>The name of an application's assembly may begin with "Orleans." too.</summary>
    private static string? ProductOf(Type type) =>
        type.Assembly.GetCustomAttribute<AssemblyProductAttribute>()?.Product;

    private static bool IsGenerated(Type? codec) => codec?.Namespace?.Split('.')[0] == "OrleansCodeGen";

    private static Type? SurrogateOf(Type? codec) => codec is { GenericTypeArguments: [_, var surrogate, _] }
        && codec.GetGenericTypeDefinition() is var definition
        && (definition == typeof(SurrogateCodec<,,>) || definition == typeof(ValueTypeSurrogateCodec<,,>))
            ? surrogate
            : null;

    private static string FrameworkNameOf(Type type) =>
        type.IsSZArray && type != typeof(byte[]) ? WireCollection.List : WireCollection.CommonName(type.Name);

    private static void DescribeEnum(Type type, ShapeType shape)
    {
        shape.Become(type.GetEnumUnderlyingType().Name);
        foreach (var constant in type.GetFields(BindingFlags.Public | BindingFlags.Static)
            .OrderBy(static one => one.MetadataToken))
        {
            shape.Constants[constant.Name] =
                (Int128)Convert.ToDecimal(constant.GetRawConstantValue(), CultureInfo.InvariantCulture);
        }
    }

    private static object CreateEmpty(Type type)
    {
        var empty = RuntimeHelpers.GetUninitializedObject(type);
#pragma warning disable CA1816 // A finalizer that misses the work of its constructor could end the process.
        GC.SuppressFinalize(empty);
#pragma warning restore CA1816
        return empty;
    }

    private static T? Try<T>(Func<T?> ask)
        where T : class
    {
        try
        {
            return ask();
        }
#pragma warning disable CA1031 // The constructor of a codec and a property of an empty object may throw anything.
        catch (Exception)
#pragma warning restore CA1031
        {
            return null;
        }
    }

    private ShapeType Declare(Type type)
    {
        _types.TryAdd(type, new() { Runtime = type });
        return _types[type];
    }

    private Type? CodecOf(Type type) => Try(() => _serializer.SessionPool.CodecProvider.TryGetCodec(type)?.GetType());

    private void Describe(Type type, ShapeType shape)
    {
        var codec = CodecOf(type);
        if (Nullable.GetUnderlyingType(type) is { } underlying)
        {
            shape.Kind = ShapeKind.Nullable;
            shape.Arguments = [Declare(underlying)];
        }
        else if (type.IsEnum)
        {
            DescribeEnum(type, shape);
        }
        else if (type == typeof(object) || codec?.IsAssignableTo(typeof(AbstractTypeSerializer)) == true)
        {
            shape.Kind = ShapeKind.Abstract;
        }
        else if (type.IsAssignableTo(type.IsInterface ? typeof(IAddressable) : typeof(GrainReference)))
        {
            shape.Become(nameof(GrainReference));
        }
        else if ((IsGenerated(codec) && type != typeof(GrainId)) || SurrogateOf(codec) is not null)
        {
            DescribeMembers(type, shape);
        }
        else if (IsOfFramework(type) && (codec is null || IsOfFramework(codec)))
        {
            var arguments = type.IsArray ? [type.GetElementType()!] : type.GenericTypeArguments;
            shape.Become(FrameworkNameOf(type), Array.ConvertAll(arguments, Declare));
        }
        else
        {
            _irregular ??= type.Name;
        }
    }

    private void DescribeMembers(Type type, ShapeType shape)
    {
        var isRegular = true;
        shape.Kind = ShapeKind.Members;
        foreach (var level in GeneratedMembers.LevelsOf(type))
        {
            var codec = CodecOf(level);
            if (SurrogateOf(codec) is { } surrogate)
            {
                isRegular = false;
                shape.Groups = ListGroups(surrogate);
                shape.BaseCollection = null;
            }
            else if (IsGenerated(codec) || level.IsDefined(typeof(SerializerTransparentAttribute), inherit: false))
            {
                shape.Groups.AddRange(ListGroups(level));
            }
            else
            {
                // Another codec writes this base type and all above it. It is usually that of a collection.
                shape.Groups = [[]];
                shape.BaseCollection = Declare(level);
            }
        }

        var isConfirmed = Confirm(type, shape) || IsOfFramework(type);
        if (!isConfirmed || !isRegular)
        {
            _irregular ??= type.Name;
        }
    }

    private List<List<ShapeMember>> ListGroups(Type level) => GeneratedMembers.ListGroups(level)
        .ConvertAll(group => group.ConvertAll(one => new ShapeMember(one.Id, one.Name, Declare(one.Type))));

    /// <summary>
    /// Asks the serializer itself, because its rules are those of a source generator that can change. Fields that were
    /// not expected enter the shape without a name.
    /// </summary>
    /// <returns>True if it writes exactly the expected members.</returns>
    private bool Confirm(Type type, ShapeType shape)
    {
        var written = Try(() => WireField.Parse(_serializer.SerializeToArray(CreateEmpty(type))).Groups);
        if (written is null)
        {
            return false;
        }

        var isExact = written.Count == shape.Groups.Count;
        if (!isExact)
        {
            shape.Groups = [.. written.Select(static _ => new List<ShapeMember>())];
        }

        foreach (var (fields, members) in written.Zip(shape.Groups).Skip(shape.BaseCollection is null ? 0 : 1))
        {
            var ids = fields.ConvertAll(static one => one.Id);
            var expected = members.ConvertAll(static one => one.Id);
            isExact &= ids.SequenceEqual(expected);
            members.AddRange(ids.Except(expected).Select(ShapeMember.Unnamed));
        }

        return isExact;
    }
}
