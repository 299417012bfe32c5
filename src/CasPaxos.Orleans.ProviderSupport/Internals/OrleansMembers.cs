using System.Collections.Concurrent;
using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;

namespace CasPaxos.Orleans;

/// <summary>
/// Finds the public types and members of Orleans that these libraries use, and that the loaded Orleans lacks. The
/// runtime would notice each only when its caller first runs, which may be during a failover. It reads the references
/// that the compiler has written, so there is no list to keep.
/// </summary>
internal static class OrleansMembers
{
    private static readonly ConcurrentDictionary<Assembly, Use[]> Uses = [];
    private static readonly ConcurrentDictionary<Type, HashSet<string>> Offers = [];

    /// <summary>Checks the loaded libraries. An assembly of Orleans that the application lacks is not in use.</summary>
    /// <param name="orleans">The loaded Orleans.</param>
    /// <param name="isChecked">Chooses among the names of Orleans' assemblies.</param>
    /// <returns>The first few that are missing; null if none is.</returns>
    public static string? FindMissing(LoadedOrleans orleans, Func<string, bool> isChecked)
    {
        List<string> missing =
        [
            .. from library in orleans.Libraries.SelectMany(ListUses).Distinct().GroupBy(static use => use.Assembly)
               where isChecked(library.Key) && orleans.Has(library.Key)
               from uses in library.GroupBy(static use => use.Type)
               from one in Compare(uses, orleans.Find(library.Key, uses.Key))
               select one,
        ];
        return missing is [] ? null
            : string.Join("; ", missing.Take(10)) + (missing.Count > 10 ? $"; and {missing.Count - 10} more" : "");
    }

    /// <summary>Lists what a library uses of Orleans.</summary>
    public static Use[] ListUses(Assembly library) => Uses.GetOrAdd(library, static library =>
        MetadataOf(library) is { } reader ? [.. ReadUses(reader).OfType<Use>()] : []);

    private static IEnumerable<string> Compare(IGrouping<string, Use> uses, Type? type) => type is null
        ? [uses.Key]
        : uses.Where(use => use.Member is { } member && !Has(type, member))
            .Select(static use => $"{use.Type}.{use.Member}");

    /// <summary>The runtime also finds a member that has moved to a base class.</summary>
    private static bool Has(Type? type, string member) =>
        type is not null && (Offers.GetOrAdd(type, ReadOffers).Contains(member) || Has(type.BaseType, member));

    private static IEnumerable<Use?> ReadUses(MetadataReader reader)
    {
        var types = reader.TypeReferences.ToDictionary(static one => (EntityHandle)one, one => UseOf(reader, one));
        return types.Values.Concat(reader.MemberReferences.Select(reader.GetMemberReference).Select(member =>
            types.GetValueOrDefault(DefinitionOf(reader, member.Parent)) is { } type
                ? type with { Member = Describe(reader, member) }
                : null));
    }

    private static Use? UseOf(MetadataReader reader, TypeReferenceHandle type)
    {
        EntityHandle scope = type;
        while (scope.Kind == HandleKind.TypeReference)
        {
            scope = reader.GetTypeReference((TypeReferenceHandle)scope).ResolutionScope;
        }

        return scope.Kind == HandleKind.AssemblyReference
            && reader.GetString(reader.GetAssemblyReference((AssemblyReferenceHandle)scope).Name) is var assembly
            && assembly.StartsWith("Orleans.", StringComparison.Ordinal)
            ? new(assembly, SignatureText.NameOf(reader, type), Member: null)
            : null;
    }

    /// <summary>The members of a generic type are named by its definition.</summary>
    private static EntityHandle DefinitionOf(MetadataReader reader, EntityHandle type)
    {
        if (type.Kind != HandleKind.TypeSpecification)
        {
            return type;
        }

        var signature = reader.GetBlobReader(reader.GetTypeSpecification((TypeSpecificationHandle)type).Signature);
        return signature.ReadSignatureTypeCode() == SignatureTypeCode.GenericTypeInstance
            && signature.ReadSignatureTypeCode() == SignatureTypeCode.TypeHandle
            ? signature.ReadTypeHandle()
            : default;
    }

    private static string Describe(MetadataReader reader, MemberReference member)
    {
        var (name, text) = (reader.GetString(member.Name), SignatureText.Instance);
        return member.GetKind() == MemberReferenceKind.Method
            ? SignatureText.Of(name, member.DecodeMethodSignature(text, null))
            : $"{name}: {member.DecodeFieldSignature(text, null)}";
    }

    private static HashSet<string> ReadOffers(Type type)
    {
        var (reader, text) = (MetadataOf(type.Assembly)!, SignatureText.Instance);
        var definition = reader.GetTypeDefinition(MetadataTokens.TypeDefinitionHandle(type.MetadataToken));
        return
        [
            .. from method in definition.GetMethods().Select(reader.GetMethodDefinition)
               where (method.Attributes & MethodAttributes.MemberAccessMask) >= MethodAttributes.Family
               select SignatureText.Of(reader.GetString(method.Name), method.DecodeSignature(text, null)),
            .. from one in definition.GetFields().Select(reader.GetFieldDefinition)
               where (one.Attributes & FieldAttributes.FieldAccessMask) >= FieldAttributes.Family
               select $"{reader.GetString(one.Name)}: {one.DecodeSignature(text, null)}",
        ];
    }

    /// <summary>The memory lives as long as the assembly. This also works in a single-file application.</summary>
    private static unsafe MetadataReader? MetadataOf(Assembly assembly) =>
        assembly.TryGetRawMetadata(out var bytes, out var length) ? new MetadataReader(bytes, length) : null;

    /// <summary>A type of Orleans, or with a signature one of its members.</summary>
    internal sealed record Use(string Assembly, string Type, string? Member);
}
