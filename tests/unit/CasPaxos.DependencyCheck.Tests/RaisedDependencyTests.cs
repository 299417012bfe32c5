using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Emit;

namespace CasPaxos.DependencyCheck.Tests;

/// <summary>A library of the application was built for version 8 of a driver, which our package raises to 10.</summary>
public sealed class RaisedDependencyTests
{
    private const string Before =
        """
        public class Removed;
        public class Moved { public void Open() { } public void Close() { } }
        public class Kept<T>
        {
            public class Inner { public int Size; public int Count; }
            public Kept() { }
            public Kept(int size) { }
            public T[] Read<TKey>(in TKey key, Inner inner) => [];
            public void Write(string text) { }
        }
        """;

    private const string After =
        """
        public class Base<T> { public void Open() { } }
        public class Moved : Base<int>;
        public class Kept<T>
        {
            public class Inner { public int Size; public long Count; }
            public T[] Read<TKey>(in TKey key, Inner inner) => [];
            public void Write(string text, bool flush = false) { }
        }
        """;

    private static readonly MetadataReference Core = MetadataReference.CreateFromFile(typeof(object).Assembly.Location);
    private static readonly MetadataReference Old = Emit(Compile("Driver", 8, $"namespace Data; {Before}"));
    private static readonly MetadataReference New = Emit(Compile("Driver", 10, $"namespace Data; {After}"));
    private static readonly MetadataReference Ours = Emit(Use("CasPaxos.Postgres", "new Data.Moved()", New));

    [Theory]
    [InlineData("new Data.Removed()", "Data.Removed")]
    [InlineData("new Data.Moved().Close()", "Data.Moved.Close")]
    [InlineData("new Data.Kept<int>(1)", "Data.Kept`1.ctor")]
    [InlineData("new Data.Kept<int>().Write(\"a\")", "Data.Kept`1.Write")]
    [InlineData("new Data.Kept<int>.Inner().Count = 1", "Data.Kept`1+Inner.Count")]
    public void A_library_that_uses_what_is_gone_gets_a_warning_with_the_remedy(string use, string missing)
    {
        var warning = Assert.Single(Check(Ours, New, Emit(Use("Mapper", use, Old))));

        Assert.Equal(("CASPAXOS002", DiagnosticSeverity.Warning), (warning.Id, warning.Severity));
        Assert.StartsWith(
            $"Mapper was built for Driver 8.0.0, but CasPaxos.Postgres raises that to 10.0.0, which lacks {missing}.",
            warning.GetMessage());
        Assert.Contains("Update Mapper to a version for Driver 10.0.0.", warning.GetMessage());
    }

    [Theory]
    [InlineData("new Data.Moved().Open()")]
    [InlineData("new Data.Kept<int>().Read(\"a\", new() { Size = 1 })")]
    public void An_older_library_that_fits_gets_none(string use) =>
        Assert.Empty(Check(Ours, New, Emit(Use("Mapper", use, Old))));

    [Fact]
    public void Only_what_our_packages_bring_is_checked_also_through_other_packages()
    {
        var mapper = Emit(Use("Mapper", "new Data.Removed()", Old));
        var between = Emit(Use("Between", "new Data.Moved()", New));
        var ours = Emit(Use("CasPaxos.Orleans.Queries", "new Between.Code()", between));

        Assert.Empty(Check(New, between, mapper));
        Assert.Contains("CasPaxos.Orleans.Queries raises", $"{Assert.Single(Check(ours, between, New, mapper))}");
    }

    [Fact]
    public void A_type_that_has_moved_to_another_assembly_is_not_gone()
    {
        const string Forward = "[assembly: System.Runtime.CompilerServices.TypeForwardedTo(typeof(Data.Removed))]";
        var home = Emit(Compile("Home", 1, "namespace Data; public class Removed;"));
        var forwarding = Emit(Compile("Driver", 10, $"{Forward} namespace Data; {After}", home));

        Assert.Empty(Check(Ours, forwarding, home, Emit(Use("Mapper", "new Data.Removed()", Old))));
    }

    [Fact]
    public void A_project_is_judged_by_its_code_although_the_compiler_gets_its_reference_assembly()
    {
        var folder = Directory.CreateTempSubdirectory("caspaxos-raised-");
        try
        {
            var project = Use("Mapper", "new Data.Removed()", Old);
            var reference = Path.Combine(folder.CreateSubdirectory("ref").FullName, "Mapper.dll");
            using (var file = File.Create(reference))
            {
                Assert.True(project.Emit(file, options: new EmitOptions(metadataOnly: true)).Success);
            }

            Assert.Empty(Check(Ours, New, MetadataReference.CreateFromFile(reference)));
            Assert.True(project.Emit(Path.Combine(folder.FullName, "Mapper.dll")).Success);
            Assert.Single(Check(Ours, New, MetadataReference.CreateFromFile(reference)));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public void All_our_packages_together_cause_no_warning() => Assert.Empty(Check(
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Select(path => MetadataReference.CreateFromFile(path)),
    ]));

    private static Diagnostic[] Check(params MetadataReference[] references) =>
    [
        .. CSharpGeneratorDriver.Create(new RaisedDependencyCheck())
            .RunGenerators(Compile("Application", 1, "", references)).GetRunResult().Diagnostics,
    ];

    private static CSharpCompilation Use(string name, string statement, MetadataReference dependency) =>
        Compile(name, 1, $"namespace {name}; public class Code {{ void Run() => {statement}; }}", dependency);

    private static CSharpCompilation Compile(
        string name, int version, string code, params MetadataReference[] references) => CSharpCompilation.Create(
        name,
        [
            CSharpSyntaxTree.ParseText($"[assembly: System.Reflection.AssemblyVersion(\"{version}.0.0.0\")]"),
            CSharpSyntaxTree.ParseText(code),
        ],
        [Core, .. references],
        new(OutputKind.DynamicallyLinkedLibrary));

    private static PortableExecutableReference Emit(CSharpCompilation library)
    {
        using var bytes = new MemoryStream();
        var result = library.Emit(bytes);
        Assert.True(result.Success, string.Join('\n', result.Diagnostics));
        return MetadataReference.CreateFromImage(bytes.ToArray());
    }
}
