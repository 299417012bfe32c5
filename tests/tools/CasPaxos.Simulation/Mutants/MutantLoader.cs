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

    private static readonly ConcurrentDictionary<string, CSharpCompilation> Libraries = new();
    private static readonly Lazy<CSharpCompilation> Engine = new(() =>
        Compile("core/", "listing/", "engine/", "kit/EventQueue.cs", "kit/SimulationRandom.cs"));

    private static readonly Lazy<CSharpCompilation> Model = new(() =>
        Compile("core/", "model/", "engine/Describe.cs", "engine/AssertionWatch.cs"));

    /// <summary>The code of parts with its simulation. This assembly's name lets it see internals.</summary>
    private static readonly Lazy<CSharpCompilation> Uploads = new(() =>
        Compile("roots/", "uploads/", "kit/")
            .WithAssemblyName(typeof(MutantLoader).Assembly.GetName().Name)
            .AddReferences(
                MetadataReference.CreateFromFile(typeof(Ballot).Assembly.Location),
                MetadataReference.CreateFromFile(typeof(IRegisterClient).Assembly.Location)));

    /// <summary>The code that lets a store serve, with the simulation of copies. It uses internals too.</summary>
    private static readonly Lazy<CSharpCompilation> Copies = new(() =>
        Compile("slots/", "kit/SimulationRandom.cs")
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
        forModel || mutant.Patches.Any(static patch => patch.File.Split('/')[0] is "engine" or "listing")
            ? MutantCompiler.Load(mutant, (forModel ? Model : Engine).Value, new AssemblyLoadContext(mutant.Name))
            : mutant.Patches[0].File.StartsWith("roots/", StringComparison.Ordinal)
            ? MutantCompiler.Load(mutant, Uploads.Value, new AssemblyLoadContext(mutant.Name))
            : mutant.Patches[0].File.StartsWith("streams/", StringComparison.Ordinal)
            ? MutantCompiler.Load(mutant, Queues.Value, new AssemblyLoadContext(mutant.Name))
            : mutant.Patches[0].File.StartsWith("slots/", StringComparison.Ordinal)
            ? MutantCompiler.Load(mutant, Copies.Value, new AssemblyLoadContext(mutant.Name))
            : mutant.Patches[0].File.StartsWith("evictions/", StringComparison.Ordinal)
            ? MutantCompiler.Load(mutant, Evictions.Value, new AssemblyLoadContext(mutant.Name))
            : mutant.Patches[0].File.StartsWith("client/", StringComparison.Ordinal)
            ? MutantCompiler.Build(mutant, typeof(Clients.ClientRun), typeof(RegisterClient).Assembly).Assembly
            : LoadBelowSimulator(mutant);

    /// <summary>Breaks one library, and returns a new copy of this assembly that uses it.</summary>
    private static Assembly LoadBelowSimulator(Mutant mutant)
    {
        var (context, simulator) = (new AssemblyLoadContext(mutant.Name), typeof(MutantLoader).Assembly);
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
            .AddSyntaxTrees(MutantCompiler.Parse("identity.cs", identity))
            .AddReferences(layers[..broken].Select(static below => MetadataReference.CreateFromFile(below.Location))));
        MutantCompiler.Load(mutant, library, context);
        return Array.ConvertAll(layers[(broken + 1)..], above => context.LoadFromAssemblyPath(above.Location))[^1];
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
