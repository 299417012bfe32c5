using System.Globalization;
using System.Reflection;
using System.Runtime.Loader;
using CasPaxos.Orleans.Storage;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.Extensions.DependencyInjection;
using Newtonsoft.Json;
using Orleans.Serialization;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>Compiles random types with Orleans' own source generator. CASPAXOS_SEED sets the first seed.</summary>
[Trait("Category", "Slow")]
public sealed class GeneratedShapeTests
{
    private const string Usings =
        "using System; using System.Collections.Generic; using System.Collections.Immutable; using Orleans;\n";

    [Fact]
    public void After_any_change_of_a_type_and_its_rollback_the_values_are_right_or_refused()
    {
        var first = int.Parse(Environment.GetEnvironmentVariable("CASPAXOS_SEED") ?? "0", CultureInfo.InvariantCulture);
        var shapes = Enumerable.Range(first, 64).ToDictionary(seed => seed, seed => new GeneratedShape(seed));
        var assembly = Compile(shapes.Values.Select(one => Usings + one.Source), "GeneratedShapes", true);
        using var services = new ServiceCollection().AddLogging()
            .AddSerializer(serializer => serializer.AddAssembly(assembly)).BuildServiceProvider();
        var build = new BinaryBuild(services: services);

        Assert.All(shapes, one =>
        {
            var (seed, shape) = one;
            var (before, after) = (assembly.GetType($"old{seed}.T0")!, assembly.GetType($"new{seed}.T0")!);
            for (var format = 1; format <= 2; format++)
            {
                var failure = Record.Exception(() => Check(build, shape, before, after, format))
                    ?? Record.Exception(() => Check(build, shape, after, before, format));
                Assert.True(failure is null, $"CASPAXOS_SEED={seed}, format {format}: {failure}\n{shape.Source}");
            }
        });
    }

    private static void Check(BinaryBuild build, GeneratedShape shape, Type writer, Type reader, int format)
    {
        var (from, to) = ($"-{writer.Namespace![..3]}", $"-{reader.Namespace![..3]}");
        var state = writer.GetMethod("Make")!.Invoke(null, null)!;
        var stored = build.Write(state, format);
        Assert.Equal(LeavesOf(state), LeavesOf(BinaryBuild.TextOf(build.Write(state))));
        Assert.Empty(build.Inspector.Inspect(writer, stored.Payload, stored.Shape));

        var record = BinaryBuild.Rename(stored, from, to);
        var problems = build.Inspector.Inspect(reader, record.Payload, record.Shape);
        if (problems.Any(one => one.Kind == MemberProblemKind.Unreadable))
        {
            var refusal = Assert.Throws<InvalidDataException>(() => build.Read(reader, record));
            Assert.False(shape.IsHarmless, refusal.Message);
            Assert.Matches(@"T\d\.M\d\d", refusal.Message);
            return;
        }

        var read = build.Read(reader, record);
        var known = LeavesOf(state).Where(leaf => !problems.Any(
            dropped => leaf.Contains(dropped.Member, StringComparison.Ordinal)));
        Assert.Subset(LeavesOf(read).ToHashSet(), known.ToHashSet());
        Assert.InRange(problems.Count, 0, shape.IsHarmless && shape.Change != GeneratedShape.Edit.Rename ? 1 : 0);
        if (shape.IsHarmless)
        {
            var back = build.Read(writer, BinaryBuild.Rename(build.Rewrite(read), to, from));
            Assert.Equal(LeavesOf(state), LeavesOf(back));
        }
    }

    private static List<string> LeavesOf(object state) => BinaryTextTests.LeavesOf(
        (state as string ?? JsonConvert.SerializeObject(state)).Replace("Renamed", "", StringComparison.Ordinal));

    internal static Assembly Compile(IEnumerable<string> sources, string name, bool hasSerializers)
    {
        var libraries = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(path => Path.GetFileName(path).Split('.')
                is ["System", ..] or ["Microsoft", "Extensions", ..] or ["Orleans", "Serialization", ..]);

        // A concurrent build would occupy the thread pool, and the tests beside this one would time out.
        var compilation = CSharpCompilation.Create(
            name,
            sources.Select(source => CSharpSyntaxTree.ParseText(source)),
            libraries.Select(path => MetadataReference.CreateFromFile(path)),
            new(OutputKind.DynamicallyLinkedLibrary, concurrentBuild: false));
        var generators = Assembly.LoadFile(Path.Combine(AppContext.BaseDirectory, "Orleans.CodeGenerator.bin"))
            .GetExportedTypes().Where(type => hasSerializers && type.IsDefined(typeof(GeneratorAttribute)))
            .Select(type => (IIncrementalGenerator)Activator.CreateInstance(type)!).ToArray();
        CSharpGeneratorDriver.Create(generators)
            .RunGeneratorsAndUpdateCompilation(compilation, out var whole, out var remarks);

        using var image = new MemoryStream();
        Assert.Empty(remarks);
        Assert.Empty(whole.Emit(image).Diagnostics.Where(one => one.Severity == DiagnosticSeverity.Error));
        image.Position = 0;
        return AssemblyLoadContext.Default.LoadFromStream(image);
    }
}
