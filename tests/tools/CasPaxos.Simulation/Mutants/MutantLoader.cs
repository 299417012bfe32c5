using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.Loader;
using CasPaxos.Coordination;
using CasPaxos.Logs;
using CasPaxos.Registers;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace CasPaxos.Simulation;

/// <summary>Chooses the part of the product and of the simulator that a mutant must compile again.</summary>
internal static class MutantLoader
{
    /// <summary>Mutants are compiled without source generators. Reflection writes the same JSON.</summary>
    private const string GeneratedJson =
        """
        using System.Text.Json.Serialization.Metadata;
        namespace CasPaxos;
        internal static class GeneratedJson { public static readonly DefaultJsonTypeInfoResolver Default = new(); }
        """;

    private static readonly Assembly[] Layers =
    [
        typeof(Ballot).Assembly, typeof(IRegisterClient).Assembly, typeof(Coordinator).Assembly,
        typeof(LogClient).Assembly, typeof(MutantLoader).Assembly,
    ];

    private static readonly ConcurrentDictionary<string, CSharpCompilation> Libraries = new();
    private static readonly Lazy<CSharpCompilation> Engine = new(() =>
        Compile("core/", "engine/", "kit/EventQueue.cs", "kit/SimulationRandom.cs"));

    private static readonly Lazy<CSharpCompilation> Model = new(() =>
        Compile("core/", "model/", "engine/Describe.cs", "engine/AssertionWatch.cs"));

    /// <summary>The code of parts with its simulation. This assembly's name lets it see internals.</summary>
    private static readonly Lazy<CSharpCompilation> Uploads = new(() =>
        Compile("roots/", "uploads/", "kit/")
            .WithAssemblyName(typeof(MutantLoader).Assembly.GetName().Name)
            .AddReferences(
                MetadataReference.CreateFromFile(typeof(Ballot).Assembly.Location),
                MetadataReference.CreateFromFile(typeof(IRegisterClient).Assembly.Location)));

    /// <summary>The code of streams with its simulation. This assembly's name lets it see internals.</summary>
    private static readonly Lazy<CSharpCompilation> Queues = new(() => Compile("streams/", "queues/", "kit/")
        .WithAssemblyName(typeof(MutantLoader).Assembly.GetName().Name)
        .AddReferences(new[] { typeof(Ballot), typeof(IRegisterClient), typeof(Coordinator), typeof(LogClient) }
            .Select(static type => MetadataReference.CreateFromFile(type.Assembly.Location))));

    /// <summary>The rules of evictions with their simulation, which uses internals of the core.</summary>
    private static readonly Lazy<CSharpCompilation> Evictions = new(() =>
        Compile("evictions/", "kit/SimulationRandom.cs")
            .WithAssemblyName(typeof(MutantLoader).Assembly.GetName().Name)
            .AddReferences(MetadataReference.CreateFromFile(typeof(Ballot).Assembly.Location)));

    /// <summary>Loads the broken assembly in its own context, with the engine or the exhaustive model.</summary>
    /// <remarks>
    /// The context is never unloaded. The assemblies are small, and the runtime has crashed when some were unloaded
    /// while others ran.
    /// </remarks>
    /// <exception cref="InvalidOperationException">
    /// A patch does not fit, or the patched source does not compile.
    /// </exception>
    public static Assembly Load(Mutant mutant, bool forModel = false) =>
        forModel || mutant.Patches.Any(static patch => patch.File.Split('/')[0] is "engine")
            ? MutantCompiler.Load(mutant, (forModel ? Model : Engine).Value, new AssemblyLoadContext(mutant.Name))
            : mutant.Patches[0].File.StartsWith("roots/", StringComparison.Ordinal)
            ? MutantCompiler.Load(mutant, Uploads.Value, new AssemblyLoadContext(mutant.Name))
            : mutant.Patches[0].File.StartsWith("streams/", StringComparison.Ordinal)
            ? MutantCompiler.Load(mutant, Queues.Value, new AssemblyLoadContext(mutant.Name))
            : mutant.Patches[0].File.StartsWith("evictions/", StringComparison.Ordinal)
            ? MutantCompiler.Load(mutant, Evictions.Value, new AssemblyLoadContext(mutant.Name))
            : mutant.Patches.Any(IsOfClient)
            ? LoadClient(mutant)
            : LoadBelowSimulator(mutant, new AssemblyLoadContext(mutant.Name));

    private static bool IsOfClient(Patch patch) => patch.File.StartsWith("client/", StringComparison.Ordinal);

    /// <summary>Breaks the register client with its simulation, and the core below them if a patch names it.</summary>
    private static Assembly LoadClient(Mutant mutant)
    {
        var (context, patches) = (new AssemblyLoadContext(mutant.Name), mutant.Patches.ToLookup(IsOfClient));
        if (patches[false].Any())
        {
            LoadLibrary(mutant with { Patches = [.. patches[false]] }, context);
        }

        var client = mutant with { Patches = [.. patches[true]] };
        return MutantCompiler.Build(client, typeof(Clients.ClientRun), context, Layers[1]).Assembly;
    }

    /// <summary>Breaks one library, and returns a new copy of this assembly that uses it.</summary>
    private static Assembly LoadBelowSimulator(Mutant mutant, AssemblyLoadContext context) => Array.ConvertAll(
        Layers[(LoadLibrary(mutant, context) + 1)..], above => context.LoadFromAssemblyPath(above.Location))[^1];

    /// <returns>The number of the broken library's layer.</returns>
    private static int LoadLibrary(Mutant mutant, AssemblyLoadContext context)
    {
        var folder = mutant.Patches[0].File.Split('/')[0];
        var broken = folder switch { "core" => 0, "logs" => 3, _ => 2 };
        var identity = $"""
            [assembly: System.Reflection.AssemblyVersion("{Layers[broken].GetName().Version}")]
            [assembly: System.Runtime.CompilerServices.InternalsVisibleTo("{Layers[^1].GetName().Name}")]
            [assembly: System.Runtime.CompilerServices.InternalsVisibleTo("{Layers[1].GetName().Name}")]
            """;
        var library = Libraries.GetOrAdd(folder, _ => Compile($"{folder}/")
            .WithAssemblyName(Layers[broken].GetName().Name)
            .AddSyntaxTrees(MutantCompiler.Parse("identity.cs", identity))
            .AddReferences(Layers[..broken].Select(static below => MetadataReference.CreateFromFile(below.Location))));
        MutantCompiler.Load(mutant, library, context);
        return broken;
    }

    /// <summary>It references only the framework and the checker, because the core may be compiled with it.</summary>
    private static CSharpCompilation Compile(params string[] prefixes)
    {
        var framework = Path.GetDirectoryName(typeof(object).Assembly.Location)!;
        var libraries = MutantCompiler.Libraries.Where(path => Path.GetDirectoryName(path) == framework);
        var compilation = MutantCompiler.Prepare(libraries.Append(typeof(Checker.History).Assembly.Location), prefixes);
        return compilation.SyntaxTrees.FirstOrDefault(one => one.FilePath == "core/GeneratedJson.cs") is { } json
            ? compilation.ReplaceSyntaxTree(json, MutantCompiler.Parse(json.FilePath, GeneratedJson))
            : compilation;
    }
}
