using System.Reflection.Metadata;
using CasPaxos.Orleans;

namespace CasPaxos.DependencyCheck;

/// <summary>Finds the types, methods and fields that one library uses of another, and that the other lacks.</summary>
internal sealed class MissingMembers(ReferencedLibraries libraries, Library user, Library dependency)
{
    private readonly MetadataReader _uses = user.Reader;

    /// <summary>Names one of them; null if there is none.</summary>
    public string? FindFirst() => ListTypes().Concat(ListMembers()).FirstOrDefault();

    /// <summary>Returns the assembly and the name of a type, or of the definition of a generic one.</summary>
    private static (string? Assembly, string Name)? Locate(Library library, EntityHandle handle)
    {
        var reader = library.Reader;
        switch (handle.Kind)
        {
            case HandleKind.TypeDefinition when !handle.IsNil:
                return (library.Name, SignatureText.NameOf(reader, (TypeDefinitionHandle)handle));
            case HandleKind.TypeReference:
                var scope = reader.GetTypeReference((TypeReferenceHandle)handle).ResolutionScope;
                var assembly = scope.Kind == HandleKind.AssemblyReference
                    ? reader.GetString(reader.GetAssemblyReference((AssemblyReferenceHandle)scope).Name)
                    : Locate(library, scope)?.Assembly;
                return (assembly, SignatureText.NameOf(reader, (TypeReferenceHandle)handle));
            case HandleKind.TypeSpecification:
                var blob = reader.GetBlobReader(reader.GetTypeSpecification((TypeSpecificationHandle)handle).Signature);
                return blob.ReadSignatureTypeCode() == SignatureTypeCode.GenericTypeInstance
                    && blob.ReadSignatureTypeCode() == SignatureTypeCode.TypeHandle
                    ? Locate(library, blob.ReadTypeHandle())
                    : null;
            default:
                return null;
        }
    }

    private static IEnumerable<string> ListSignatures(MetadataReader reader, TypeDefinition type, string name) =>
        type.GetMethods().Select(reader.GetMethodDefinition).Where(one => reader.StringComparer.Equals(one.Name, name))
            .Select(static one => SignatureText.Of("", one.DecodeSignature(SignatureText.Instance, null)))
            .Concat(type.GetFields().Select(reader.GetFieldDefinition)
                .Where(one => reader.StringComparer.Equals(one.Name, name))
                .Select(static one => one.DecodeSignature(SignatureText.Instance, null)));

    private IEnumerable<string> ListTypes() =>
        from handle in _uses.TypeReferences
        let type = Locate(user, handle)!.Value
        where type.Assembly == dependency.Name
        where !dependency.Types.Contains(type.Name) && !dependency.Forwards(type.Name)
        select type.Name;

    private IEnumerable<string> ListMembers() =>
        from member in _uses.MemberReferences.Select(_uses.GetMemberReference)
        let owner = Locate(user, member.Parent)
        where owner?.Assembly == dependency.Name
        from type in dependency.Types[owner!.Value.Name]
        let name = _uses.GetString(member.Name)
        let signature = member.GetKind() == MemberReferenceKind.Method
            ? SignatureText.Of("", member.DecodeMethodSignature(SignatureText.Instance, null))
            : member.DecodeFieldSignature(SignatureText.Instance, null)
        where !ListSignatures(dependency.Reader, type, name).Contains(signature)
        where name == ".ctor" || !MayInherit(dependency, type, name)
        select $"{owner!.Value.Name}.{name.TrimStart('.')}";

    /// <summary>
    /// A member may have moved to a base class. There its name must do, because type arguments change its signature.
    /// </summary>
    private bool MayInherit(Library library, TypeDefinition type, string name) =>
        Locate(library, type.BaseType) is ({ } assembly, var baseName) && libraries.Find(assembly) is { } home
        && home.Types[baseName].Any(one => ListSignatures(home.Reader, one, name).Any() || MayInherit(home, one, name));
}
