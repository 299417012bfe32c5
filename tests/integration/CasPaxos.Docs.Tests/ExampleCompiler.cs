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

    /// <summary>All assemblies of this test: the libraries, Orleans and .NET. Shared, so each is read once.</summary>
    private static readonly MetadataReference[] Assemblies =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Select(file => MetadataReference.CreateFromFile(file)),
    ];

    /// <summary>Returns the errors and warnings.</summary>
    public static IEnumerable<string> Errors(string example)
    {
        var options = new CSharpParseOptions(LanguageVersion.Preview);
        return CSharpCompilation
            .Create(
                "Example",
                [CSharpSyntaxTree.ParseText(GlobalUsings, options), CSharpSyntaxTree.ParseText(example, options)],
                Assemblies,
                new CSharpCompilationOptions(
                    OutputKind.ConsoleApplication, nullableContextOptions: NullableContextOptions.Enable))
            .GetDiagnostics()
            .Where(diagnostic => diagnostic.Severity >= DiagnosticSeverity.Warning)
            .Select(diagnostic => diagnostic.ToString());
    }
}
