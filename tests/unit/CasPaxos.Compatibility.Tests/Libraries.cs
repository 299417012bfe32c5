using System.IO.Compression;
using CasPaxos.Usings;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace CasPaxos.Compatibility.Tests;

/// <summary>The libraries of one version, and a compiler for applications of them.</summary>
internal sealed class Libraries
{
    private static readonly ILookup<bool, MetadataReference> Loaded =
        ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
        .Where(path => !path.EndsWith(".Tests.dll", StringComparison.Ordinal))
        .ToLookup(
            path => Path.GetFileName(path).StartsWith("CasPaxos", StringComparison.Ordinal),
            MetadataReference (path) => MetadataReference.CreateFromFile(path));

    private readonly CSharpCompilation _empty;

    private Libraries(IReadOnlyList<MetadataReference> ours)
    {
        _empty = CSharpCompilation.Create(
            "Application",
            references: [.. Loaded[false], .. ours],
            options: new(OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable));
        Assemblies = [.. ours.Select(_empty.GetAssemblyOrModuleSymbol).Cast<IAssemblySymbol>()];
    }

    /// <summary>Has a folder for each release.</summary>
    public static string Released => Path.Combine(AppContext.BaseDirectory, "released");

    public static Libraries Today { get; } = new([.. Loaded[true]]);

    public IReadOnlyList<IAssemblySymbol> Assemblies { get; }

    /// <summary>The reference assemblies of a released commit.</summary>
    public static Libraries Of(string commit) =>
        new([.. Directory.GetFiles(Path.Combine(Released, commit)).Select(Read)]);

    /// <summary>Returns the warnings and errors of an application, without the usings of the package.</summary>
    public IReadOnlyList<Diagnostic> Compile(params string[] files) => Problems(Parse(files).GetDiagnostics());

    /// <summary>Compiles an application as it is compiled with the package.</summary>
    public (IReadOnlyList<Diagnostic> Problems, string Usings) CompileWithUsings(params string[] files)
    {
        var run = CSharpGeneratorDriver.Create(new AliasGenerator())
            .RunGeneratorsAndUpdateCompilation(Parse(files), out var compilation, out var reported).GetRunResult();
        Assert.Null(run.Results[0].Exception);
        return (Problems(reported.Concat(compilation.GetDiagnostics())), string.Concat(run.GeneratedTrees));
    }

    private CSharpCompilation Parse(string[] files) =>
        _empty.AddSyntaxTrees(files.Select(file => CSharpSyntaxTree.ParseText(file)));

    // CS1701 and CS1702 are about the versions of assemblies. The SDK suppresses them too.
    private static List<Diagnostic> Problems(IEnumerable<Diagnostic> all) =>
        [.. all.Where(one => one is { Severity: >= DiagnosticSeverity.Warning, Id: not ("CS1701" or "CS1702") })];

    private static MetadataReference Read(string package)
    {
        using var archive = ZipFile.OpenRead(package);
        using var library = archive.Entries.Single(static entry => Path.GetExtension(entry.Name) == ".dll").Open();
        using var bytes = new MemoryStream();
        library.CopyTo(bytes);
        return MetadataReference.CreateFromImage(bytes.ToArray());
    }
}
