using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.Loader;
using System.Text;
using CasPaxos.Coordination;
using CasPaxos.Logs;
using CasPaxos.Registers;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace CasPaxos.Simulation;

/// <summary>
/// Compiles the core and the engine with the patches of a mutant. The assembly exists only in memory. So the shipped
/// code needs no switches for the tests, and the tests use its real source.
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

    /// <summary>Mutants are compiled without source generators. Reflection writes the same JSON.</summary>
    private const string GeneratedJson =
        """
        using System.Text.Json.Serialization.Metadata;
        namespace CasPaxos;
        internal static class GeneratedJson { public static readonly DefaultJsonTypeInfoResolver Default = new(); }
        """;

    private static readonly CSharpParseOptions Language = new(LanguageVersion.CSharp14);
    private static readonly SortedDictionary<string, string> Sources = ReadSources();
    private static readonly ConcurrentDictionary<string, CSharpCompilation> Libraries = new();
    private static readonly Lazy<CSharpCompilation> Engine = new(() => Compile("core/", "listing/", "engine/"));
    private static readonly Lazy<CSharpCompilation> Model = new(() => Compile("core/", "model/", "engine/Describe.cs"));

    /// <summary>The code of parts with its simulation. This assembly's name lets it see internals.</summary>
    private static readonly Lazy<CSharpCompilation> Uploads = new(() =>
        Compile("roots/", "uploads/", "engine/EventQueue.cs", "engine/SimulationRandom.cs")
            .WithAssemblyName(typeof(MutantCompiler).Assembly.GetName().Name)
            .AddReferences(
                MetadataReference.CreateFromFile(typeof(Ballot).Assembly.Location),
                MetadataReference.CreateFromFile(typeof(IRegisterClient).Assembly.Location)));

    /// <summary>The code that lets a store serve, with the simulation of copies. It uses internals too.</summary>
    private static readonly Lazy<CSharpCompilation> Copies = new(() =>
        Compile("slots/", "engine/SimulationRandom.cs")
        .WithAssemblyName(typeof(MutantCompiler).Assembly.GetName().Name)
        .AddReferences(
            MetadataReference.CreateFromFile(typeof(Ballot).Assembly.Location),
            MetadataReference.CreateFromFile(typeof(IRegisterClient).Assembly.Location)));

    /// <summary>The code of streams with its simulation. This assembly's name lets it see internals.</summary>
    private static readonly Lazy<CSharpCompilation> Queues = new(() => Compile(
            "streams/",
            "queues/",
            "uploads/RegisterStore.cs",
            "uploads/SimulatedProcess.cs",
            "engine/EventQueue.cs",
            "engine/SimulationRandom.cs")
        .WithAssemblyName(typeof(MutantCompiler).Assembly.GetName().Name)
        .AddReferences(new[] { typeof(Ballot), typeof(IRegisterClient), typeof(Coordinator), typeof(LogClient) }
            .Select(static type => MetadataReference.CreateFromFile(type.Assembly.Location))));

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

    /// <summary>Loads the broken assembly in its own context, with the engine or the exhaustive model.</summary>
    /// <remarks>
    /// The context is never unloaded. The assemblies are small, and the runtime has crashed when some were unloaded
    /// while others ran.
    /// </remarks>
    /// <exception cref="InvalidOperationException">
    /// A patch does not fit, or the patched source does not compile.
    /// </exception>
    public static Assembly Load(Mutant mutant, bool forModel = false) =>
        forModel || mutant.Patches.Any(static patch => patch.File.Split('/')[0] is "engine" or "listing")
            ? Load(mutant, (forModel ? Model : Engine).Value, new AssemblyLoadContext(mutant.Name))
            : mutant.Patches[0].File.StartsWith("roots/", StringComparison.Ordinal)
            ? Load(mutant, Uploads.Value, new AssemblyLoadContext(mutant.Name))
            : mutant.Patches[0].File.StartsWith("streams/", StringComparison.Ordinal)
            ? Load(mutant, Queues.Value, new AssemblyLoadContext(mutant.Name))
            : mutant.Patches[0].File.StartsWith("slots/", StringComparison.Ordinal)
            ? Load(mutant, Copies.Value, new AssemblyLoadContext(mutant.Name))
            : LoadBelowSimulator(mutant);

    /// <summary>Breaks one library, and returns a new copy of this assembly that uses it.</summary>
    private static Assembly LoadBelowSimulator(Mutant mutant)
    {
        var (context, simulator) = (new AssemblyLoadContext(mutant.Name), typeof(MutantCompiler).Assembly);
        Assembly[] layers =
        [
            typeof(Ballot).Assembly, typeof(IRegisterClient).Assembly, typeof(Coordinator).Assembly,
            typeof(LogClient).Assembly, simulator,
        ];
        var folder = mutant.Patches[0].File.Split('/')[0];
        var broken = folder switch { "core" => 0, "logs" => 3, _ => 2 };
        var identity = $"""
            [assembly: System.Reflection.AssemblyVersion("{layers[broken].GetName().Version}")]
            [assembly: System.Runtime.CompilerServices.InternalsVisibleTo("{simulator.GetName().Name}")]
            [assembly: System.Runtime.CompilerServices.InternalsVisibleTo("{layers[1].GetName().Name}")]
            """;
        var library = Libraries.GetOrAdd(folder, _ => Compile($"{folder}/")
            .WithAssemblyName(layers[broken].GetName().Name)
            .AddSyntaxTrees(Parse("identity.cs", identity))
            .AddReferences(layers[..broken].Select(static below => MetadataReference.CreateFromFile(below.Location))));
        Load(mutant, library, context);
        return Array.ConvertAll(layers[(broken + 1)..], above => context.LoadFromAssemblyPath(above.Location))[^1];
    }

    private static Assembly Load(Mutant mutant, CSharpCompilation compilation, AssemblyLoadContext context)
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

    private static CSharpCompilation Compile(params string[] prefixes)
    {
        var trees = new List<SyntaxTree> { Parse("usings.cs", ImplicitUsings) };
        foreach (var (file, source) in Sources)
        {
            if (Array.Exists(prefixes, prefix => file.StartsWith(prefix, StringComparison.Ordinal)))
            {
                trees.Add(Parse(file, source));
            }
        }

        var options = new CSharpCompilationOptions(
            OutputKind.DynamicallyLinkedLibrary,
            optimizationLevel: OptimizationLevel.Release,
            nullableContextOptions: NullableContextOptions.Enable,
            concurrentBuild: false);
        return CSharpCompilation.Create("Mutant", trees, References(), options);
    }

    private static SyntaxTree Parse(string file, string source) =>
        CSharpSyntaxTree.ParseText(source, Language, path: file, encoding: Encoding.UTF8);

    /// <summary>
    /// The framework and the checker. The core and this assembly are compiled with the patches instead.
    /// </summary>
    private static IEnumerable<MetadataReference> References()
    {
        var framework = Path.GetDirectoryName(typeof(object).Assembly.Location)!;
        var trusted = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator);
        return trusted
            .Where(path => Path.GetDirectoryName(path) == framework)
            .Append(typeof(Checker.History).Assembly.Location)
            .Select(path => MetadataReference.CreateFromFile(path));
    }

    private static SortedDictionary<string, string> ReadSources()
    {
        var sources = new SortedDictionary<string, string>(StringComparer.Ordinal);
        var assembly = typeof(MutantCompiler).Assembly;
        foreach (var name in assembly.GetManifestResourceNames())
        {
            if (name.EndsWith(".cs", StringComparison.Ordinal))
            {
                using var reader = new StreamReader(assembly.GetManifestResourceStream(name)!);
                sources.Add(name, reader.ReadToEnd().ReplaceLineEndings("\n"));
            }
        }

        sources["core/GeneratedJson.cs"] = GeneratedJson;
        return sources;
    }
}
