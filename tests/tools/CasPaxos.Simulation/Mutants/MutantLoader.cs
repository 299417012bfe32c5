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
    private static readonly Lazy<CSharpCompilation> Model = new(() =>
        Compile("core/", "model/", "client/AssertionWatch.cs"));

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

    /// <summary>Loads the broken assembly in its own context, with its simulation or the exhaustive model.</summary>
    /// <remarks>
    /// The context is never unloaded. The assemblies are small, and the runtime has crashed when some were unloaded
    /// while others ran.
    /// </remarks>
    /// <exception cref="InvalidOperationException">
    /// A patch does not fit, or the patched source does not compile.
    /// </exception>
    public static Assembly Load(Mutant mutant, bool forModel = false)
    {
        var context = new AssemblyLoadContext(mutant.Name);
        return mutant.Patches[0].File.Split('/')[0] switch
        {
            _ when forModel => MutantCompiler.Load(mutant, Model.Value, context),
            "roots" => MutantCompiler.Load(mutant, Uploads.Value, context),
            "streams" => MutantCompiler.Load(mutant, Queues.Value, context),
            "evictions" => MutantCompiler.Load(mutant, Evictions.Value, context),
            "stores" => MutantCompiler.Build(mutant, typeof(Clients.ClientRun), context).Assembly,
            _ when mutant.Patches.Any(IsOfClient) => LoadClient(mutant, context),
            _ => LoadBelowSimulator(mutant, context),
        };
    }

    private static bool IsOfClient(Patch patch) => patch.File.StartsWith("client/", StringComparison.Ordinal);

    /// <summary>Breaks the register client with its simulation, and the core below them if a patch names it.</summary>
    private static Assembly LoadClient(Mutant mutant, AssemblyLoadContext context)
    {
        var patches = mutant.Patches.ToLookup(IsOfClient);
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
    public static int LoadLibrary(Mutant mutant, AssemblyLoadContext context)
    {
        var folder = mutant.Patches[0].File.Split('/')[0];
        var broken = folder switch { "core" => 0, "logs" => 3, _ => 2 };
        var identity = $"""
            [assembly: System.Reflection.AssemblyVersion("{Layers[broken].GetName().Version}")]
            [assembly: System.Runtime.CompilerServices.InternalsVisibleTo("{Layers[^1].GetName().Name}")]
            [assembly: System.Runtime.CompilerServices.InternalsVisibleTo("{Layers[1].GetName().Name}")]
            [assembly: System.Runtime.CompilerServices.InternalsVisibleTo("CasPaxos.Tests")]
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
