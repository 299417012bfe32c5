using System.Reflection;
using System.Runtime.Loader;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace CasPaxos.Simulation;

/// <summary>
/// Compiles the source files that this assembly embeds, with the patches of a mutant. The result has the name of this
/// assembly, so it sees the same internals of the libraries below.
/// </summary>
internal static class MutantBuilder
{
    private const string Usings =
        """
        global using System;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Threading;
        global using System.Threading.Tasks;
        """;

    private const string OrleansUsings = "global using Orleans; global using Orleans.Runtime;";

    private static readonly CSharpCompilation Unchanged = Compile();

    /// <summary>Returns the broken copy of a type.</summary>
    /// <param name="mutant">The mutant.</param>
    /// <param name="type">A type whose source is embedded.</param>
    /// <param name="replaced">The libraries whose whole source is embedded.</param>
    public static Type Build(Mutant mutant, Type type, params Assembly[] replaced)
    {
        var compilation = Unchanged.RemoveReferences(Unchanged.References.Where(
            reference => Array.Exists(replaced, library => library.Location == reference.Display)));
        foreach (var patch in mutant.Patches)
        {
            var tree = compilation.SyntaxTrees.Single(one => one.FilePath == patch.File);
            compilation = compilation.ReplaceSyntaxTree(tree, Parse(patch.File, patch.ApplyTo($"{tree}", mutant.Name)));
        }

        using var image = new MemoryStream();
        Assert.Empty(compilation.Emit(image).Diagnostics.Where(one => one.Severity == DiagnosticSeverity.Error));
        image.Position = 0;
        return new AssemblyLoadContext(mutant.Name).LoadFromStream(image).GetType(type.FullName!)!;
    }

    private static CSharpCompilation Compile()
    {
        var own = typeof(MutantBuilder).Assembly;
        var trees = own.GetManifestResourceNames().Select(name =>
        {
            using var reader = new StreamReader(own.GetManifestResourceStream(name)!);

            // No source generator runs here, so the methods that log do nothing.
            return Parse(name, Regex.Replace(reader.ReadToEnd(), @"partial (void Log\w+\([^)]*\));", "$1 { }"));
        });
        var libraries = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Except([own.Location]).ToList();
        var hasOrleans = libraries.Any(static path => Path.GetFileName(path) == "Orleans.Core.Abstractions.dll");
        return CSharpCompilation.Create(
            own.GetName().Name,
            trees.Append(Parse("usings", hasOrleans ? Usings + OrleansUsings : Usings)),
            libraries.Select(static path => MetadataReference.CreateFromFile(path)),
            new(OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable));
    }

    private static SyntaxTree Parse(string file, string source) =>
        CSharpSyntaxTree.ParseText(source, new CSharpParseOptions(LanguageVersion.Preview), file);
}
