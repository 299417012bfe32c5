using System.Runtime.Loader;
using CasPaxos.Journals.Tests.Simulated;
using CasPaxos.Logs;
using CasPaxos.Simulation;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace CasPaxos.Journals.Tests;

/// <summary>
/// Compiles the simulation together with the patched source of the code that it runs. The result has the name of this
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
        global using Orleans;
        global using Orleans.Runtime;
        """;

    private static readonly CSharpCompilation Unchanged = Compile();

    /// <summary>Returns the broken copy of <see cref="JournalRun.Run(long)"/>.</summary>
    public static Func<long, (string? Violation, int, int, long)> Build(Mutant mutant)
    {
        var compilation = Unchanged;
        foreach (var patch in mutant.Patches)
        {
            var tree = compilation.SyntaxTrees.Single(one => one.FilePath == patch.File);
            var pieces = tree.ToString().Split(patch.Old);
            Assert.True(pieces.Length == 2, $"'{patch.Old}' must stand exactly once in {patch.File}.");
            compilation = compilation.ReplaceSyntaxTree(tree, Parse(patch.File, string.Join(patch.New, pieces)));
        }

        using var image = new MemoryStream();
        Assert.Empty(compilation.Emit(image).Diagnostics.Where(one => one.Severity == DiagnosticSeverity.Error));
        image.Position = 0;
        return new AssemblyLoadContext(mutant.Name).LoadFromStream(image).GetType(typeof(JournalRun).FullName!)!
            .GetMethod(nameof(JournalRun.Run))!.CreateDelegate<Func<long, (string?, int, int, long)>>();
    }

    private static CSharpCompilation Compile()
    {
        var own = typeof(MutantBuilder).Assembly;
        var trees = own.GetManifestResourceNames().Select(name =>
        {
            using var reader = new StreamReader(own.GetManifestResourceStream(name)!);
            return Parse(name, reader.ReadToEnd());
        });
        var libraries = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Except([own.Location, typeof(Log).Assembly.Location]);
        return CSharpCompilation.Create(
            own.GetName().Name,
            trees.Append(Parse("usings", Usings)),
            libraries.Select(static path => MetadataReference.CreateFromFile(path)),
            new(OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable));
    }

    private static SyntaxTree Parse(string file, string source) =>
        CSharpSyntaxTree.ParseText(source, new CSharpParseOptions(LanguageVersion.Preview), file);
}
