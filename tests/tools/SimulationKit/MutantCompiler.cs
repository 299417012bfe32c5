using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.Loader;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace CasPaxos.Simulation;

/// <summary>
/// Compiles the source files that this assembly embeds, with the patches of a mutant. The result exists only in memory.
/// So the shipped code needs no switches for the tests, and the tests use its real source.
/// </summary>
internal static class MutantCompiler
{
    private const string ImplicitUsings =
        """
        global using System;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Threading;
        global using System.Threading.Tasks;
        """;

    private static readonly Assembly Own = typeof(MutantCompiler).Assembly;
    private static readonly SortedDictionary<string, string> Sources = ReadSources();
    private static readonly ConcurrentDictionary<string, CSharpCompilation> Folders = [];
    private static readonly ConcurrentDictionary<(string Folder, Type Type), CSharpCompilation> Prepared = [];
    private static readonly CSharpParseOptions Syntax = new(LanguageVersion.Latest, DocumentationMode.None);

    /// <summary>The paths of the framework and of all libraries that this process can load.</summary>
    public static string[] Libraries =>
        ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator);

    /// <summary>
    /// Compiles the embedded files in the folder of the mutant's first patch, or those without a folder. Returns the
    /// broken copy of a type.
    /// </summary>
    /// <param name="mutant">The mutant.</param>
    /// <param name="type">A type whose source is embedded.</param>
    /// <param name="replaced">The libraries whose whole source is embedded.</param>
    public static Type Build(Mutant mutant, Type type, params Assembly[] replaced) =>
        Build(mutant, type, new AssemblyLoadContext(mutant.Name), replaced);

    /// <summary>Does the same in a context, which may hold broken copies of the libraries below.</summary>
    public static Type Build(Mutant mutant, Type type, AssemblyLoadContext context, params Assembly[] replaced)
    {
        var folder = mutant.Patches is [var first, ..] ? FolderOf(first.File) : "";
        var compilation = Prepared.GetOrAdd((folder, type), _ =>
        {
            var whole = Folders.GetOrAdd(folder, CompileFolder);

            // Several simulations share a folder. Callers that name a product's type find further ones beside it.
            return whole
                .RemoveSyntaxTrees(type.Assembly == Own ? SourceGraph.ListUnneeded(whole.SyntaxTrees, type.Name) : [])
                .RemoveReferences(whole.References.Where(
                    reference => Array.Exists(replaced, library => library.Location == reference.Display)));
        });
        return Load(mutant, compilation, context).GetType(type.FullName!)!;
    }

    /// <summary>Returns the files that the patches change, with the patches applied.</summary>
    /// <exception cref="InvalidOperationException">A patch does not fit.</exception>
    public static IReadOnlyDictionary<string, string> Apply(Mutant mutant)
    {
        var changed = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var patch in mutant.Patches)
        {
            var source = changed.GetValueOrDefault(patch.File) ?? Sources.GetValueOrDefault(patch.File)
                ?? throw new InvalidOperationException($"Mutant {mutant.Name}: there is no file '{patch.File}'.");
            changed[patch.File] = patch.ApplyTo(source, mutant.Name);
        }

        return changed;
    }

    /// <summary>Prepares the unchanged files whose names begin with one of the prefixes.</summary>
    public static CSharpCompilation Prepare(IEnumerable<string> libraries, params string[] prefixes) =>
        CSharpCompilation.Create(
            "Mutant",
            Sources.Where(file => prefixes.Any(prefix => file.Key.StartsWith(prefix, StringComparison.Ordinal)))
                .Select(static file => Parse(file.Key, file.Value)).Prepend(Parse("usings.cs", ImplicitUsings)),
            libraries.Select(static path => MetadataReference.CreateFromFile(path)),
            new CSharpCompilationOptions(
                OutputKind.DynamicallyLinkedLibrary,
                optimizationLevel: OptimizationLevel.Release,
                nullableContextOptions: NullableContextOptions.Annotations, // Nobody reads the warnings.
                warningLevel: 0,
                concurrentBuild: false));

    /// <exception cref="InvalidOperationException">A patch does not fit, or the result does not compile.</exception>
    public static Assembly Load(Mutant mutant, CSharpCompilation compilation, AssemblyLoadContext context)
    {
        foreach (var (file, source) in Apply(mutant))
        {
            var old = compilation.SyntaxTrees.First(tree => tree.FilePath == file);
            compilation = compilation.ReplaceSyntaxTree(old, Parse(file, source));
        }

        using var image = new MemoryStream();
        var result = compilation.Emit(image);
        if (!result.Success)
        {
            var errors = result.Diagnostics.Where(diagnostic => diagnostic.Severity == DiagnosticSeverity.Error);
            throw new InvalidOperationException(
                $"Mutant {mutant.Name} does not compile: {string.Join("; ", errors.Take(3))}");
        }

        image.Position = 0;
        return context.LoadFromStream(image);
    }

    public static SyntaxTree Parse(string file, string source) =>
        CSharpSyntaxTree.ParseText(source, Syntax, file, Encoding.UTF8);

    private static string FolderOf(string file) => file[..(file.IndexOf('/', StringComparison.Ordinal) + 1)];

    /// <summary>It has the name of this assembly, so it sees the same internals of the libraries below.</summary>
    private static CSharpCompilation CompileFolder(string folder)
    {
        string[] files = [.. Sources.Keys.Where(file => FolderOf(file) == folder)];
        var compilation = Prepare(Libraries.Except([Own.Location]), files).WithAssemblyName(Own.GetName().Name);
        return Libraries.Any(static path => Path.GetFileName(path) == "Orleans.Core.Abstractions.dll")
            ? compilation.AddSyntaxTrees(Parse("orleans.cs", "global using Orleans; global using Orleans.Runtime;"))
            : compilation;
    }

    /// <summary>No source generator runs here, so a constructor takes the arguments of the attribute.</summary>
    private static string WithoutGeneratedRegex(string source) => Regex.Replace(
        source,
        @"\[GeneratedRegex\((.*?)\)\]\s*(\w+ static) partial (Regex \w+\(\));",
        "$2 $3 => new($1);",
        RegexOptions.Singleline);

    private static SortedDictionary<string, string> ReadSources()
    {
        var sources = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var name in Own.GetManifestResourceNames().Where(static name => Path.GetExtension(name) == ".cs"))
        {
            using var reader = new StreamReader(Own.GetManifestResourceStream(name)!);
            sources.Add(name, WithoutGeneratedRegex(reader.ReadToEnd().ReplaceLineEndings("\n")));
        }

        // No source generator runs here. So the methods that log do nothing, unless the simulation implements them.
        const string LogMethod = @"partial (void Log\w+\([^)]*\))";
        if (!sources.Values.Any(static source => Regex.IsMatch(source, LogMethod + "[^;]")))
        {
            foreach (var (name, source) in sources.ToList())
            {
                sources[name] = Regex.Replace(source, LogMethod + ";", "$1 { }");
            }
        }

        return sources;
    }
}
