using System.Reflection;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace CasPaxos.Docs.Tests;

/// <summary>Compiles an example as the only file of a new console project.</summary>
internal static class ExampleCompiler
{
    /// <summary>The usings that <c>ImplicitUsings</c> adds to a new project, with those of Orleans.</summary>
    private const string GlobalUsings =
        """
        global using System;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Net.Http;
        global using System.Threading;
        global using System.Threading.Tasks;
        global using Orleans;
        global using Orleans.Hosting;
        global using Orleans.Runtime;
        """;

    private static readonly CSharpParseOptions Language = new(LanguageVersion.Preview);

    /// <summary>The assemblies of this test that no package has. Orleans would load their grains too.</summary>
    private static readonly string[] NotPackages =
        ["caspaxos-silo", "caspaxos-cli", "CasPaxos.Testing", "CasPaxos.Orleans.Testing", "CasPaxos.Docs.Tests"];

    /// <summary>The libraries, Orleans and .NET. Shared, so each is read once.</summary>
    private static readonly MetadataReference[] Assemblies =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(file => !NotPackages.Contains(Path.GetFileNameWithoutExtension(file)))
            .Select(file => MetadataReference.CreateFromFile(file)),
    ];

    /// <summary>Returns the errors and warnings.</summary>
    public static IEnumerable<string> Errors(string example) => Compile(example)
        .GetDiagnostics()
        .Where(diagnostic => diagnostic.Severity >= DiagnosticSeverity.Warning)
        .Select(diagnostic => diagnostic.ToString());

    /// <summary>Writes the example's assembly, with the code that Orleans generates for grains and states.</summary>
    public static void Emit(string example, string path)
    {
        var generators = Assembly.LoadFrom(Path.Combine(AppContext.BaseDirectory, "Orleans.CodeGenerator.dll"))
            .GetExportedTypes().Where(type => type.IsDefined(typeof(GeneratorAttribute)))
            .Select(Activator.CreateInstance)
            .Select(one => (one as IIncrementalGenerator)?.AsSourceGenerator() ?? (ISourceGenerator)one!);
        CSharpGeneratorDriver.Create(generators, parseOptions: Language)
            .RunGeneratorsAndUpdateCompilation(Compile(example), out var whole, out var ofGenerators);
        Assert.Equal([], ofGenerators.Where(diagnostic => diagnostic.Severity >= DiagnosticSeverity.Warning));
        using var file = File.Create(path);
        Assert.Equal([], whole.Emit(file).Diagnostics.Where(one => one.Severity == DiagnosticSeverity.Error));
    }

    /// <summary>Writes an assembly that Orleans ignores, for a process that lacks some of these libraries.</summary>
    public static void EmitPlain(string source, string path) => Assert.True(Compile(source).Emit(path).Success);

    private static CSharpCompilation Compile(string example) => CSharpCompilation.Create(
        "Example",
        [CSharpSyntaxTree.ParseText(GlobalUsings, Language), CSharpSyntaxTree.ParseText(example, Language)],
        Assemblies,
        new CSharpCompilationOptions(
            OutputKind.ConsoleApplication,
            nullableContextOptions: NullableContextOptions.Enable,

            // As in the SDK, a library may be built for an earlier version of another one.
            specificDiagnosticOptions:
                [new("CS1701", ReportDiagnostic.Suppress), new("CS1702", ReportDiagnostic.Suppress)]));
}
