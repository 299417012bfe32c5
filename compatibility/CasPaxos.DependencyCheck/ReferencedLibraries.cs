using System.Reflection.Metadata;
using CasPaxos.Orleans;
using Microsoft.CodeAnalysis;

namespace CasPaxos.DependencyCheck;

/// <summary>The assemblies that a compilation refers to.</summary>
internal sealed class ReferencedLibraries : IDisposable
{
    private readonly Dictionary<string, Library> _byName = [];
    private readonly List<Metadata> _opened = [];

    public ReferencedLibraries(IEnumerable<MetadataReference> references)
    {
        foreach (var reference in references.OfType<PortableExecutableReference>())
        {
            if (TryRead(() => OpenImplementation(reference.FilePath) ?? reference.GetMetadata()) is { } library)
            {
                _byName[library.Name] = library;
            }
        }
    }

    public IEnumerable<Library> All => _byName.Values.OrderBy(static one => one.Name, StringComparer.Ordinal);

    public Library? Find(string name) => _byName.TryGetValue(name, out var library) ? library : null;

    public void Dispose() => _opened.ForEach(static one => one.Dispose());

    /// <summary>The reference assembly of a project, in obj/.../ref, does not show what its methods call.</summary>
    private static AssemblyMetadata? OpenImplementation(string? path)
    {
        var folder = Path.GetDirectoryName(path);
        try
        {
            return Path.GetFileName(folder) == "ref"
                ? AssemblyMetadata.CreateFromFile(Path.Combine(Path.GetDirectoryName(folder), Path.GetFileName(path)))
                : null;
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>The compiler itself reports a reference that cannot be read.</summary>
    private Library? TryRead(Func<Metadata> open)
    {
        try
        {
            _opened.Add(open()); // That of a reference is a copy, whose disposal leaves the compiler's alone.
            return _opened[_opened.Count - 1] is AssemblyMetadata assembly
                ? new(assembly.GetModules()[0].GetMetadataReader())
                : null;
        }
        catch (Exception failure) when (failure is IOException or BadImageFormatException or InvalidOperationException)
        {
            return null;
        }
    }
}

/// <summary>The metadata of one assembly.</summary>
internal sealed class Library(MetadataReader reader)
{
    /// <summary>.NET keeps what it has released, so a later version of these breaks nobody.</summary>
    private static readonly string[] Platform =
        ["System.", "Microsoft.Extensions.", "Microsoft.AspNetCore.", "Microsoft.Win32.", "netstandard.", "mscorlib."];

    public MetadataReader Reader => reader;

    public string Name { get; } = reader.GetString(reader.GetAssemblyDefinition().Name);

    public Version Version => reader.GetAssemblyDefinition().Version;

    public bool IsOurs => $"{Name}.".StartsWith("CasPaxos.", StringComparison.Ordinal);

    public bool IsOfPlatform => Platform.Any(prefix => $"{Name}.".StartsWith(prefix, StringComparison.Ordinal));

    public IEnumerable<(string Name, Version Version)> References => reader.AssemblyReferences
        .Select(reader.GetAssemblyReference).Select(one => (reader.GetString(one.Name), one.Version));

    /// <summary>By full name, with a plus before that of a nested type.</summary>
    public ILookup<string, TypeDefinition> Types => field ??= reader.TypeDefinitions.ToLookup(
        handle => SignatureText.NameOf(reader, handle), reader.GetTypeDefinition);

    /// <summary>True if a type, or the one that it is nested in, has moved to another assembly.</summary>
    public bool Forwards(string type) => reader.ExportedTypes.Select(reader.GetExportedType)
        .Any(one => $"{reader.GetString(one.Namespace)}.{reader.GetString(one.Name)}" == type.Split('+')[0]);
}
