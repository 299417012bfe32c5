using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using System.Runtime.Loader;
using CasPaxos.Testing;

namespace CasPaxos.Simulation;

/// <summary>
/// Runs the tests of CasPaxos.Tests on a broken core. They deliver each message by hand, so they reach in a moment what
/// a seed finds only by chance.
/// </summary>
internal static class Scripts
{
    private static readonly string Folder = Checkout.PathOf("tests/unit/CasPaxos.Tests/bin/Release/net11.0");

    /// <summary>Related mutants follow each other, so a class that has caught one is tried first.</summary>
    private static readonly ConcurrentDictionary<string, int> Catches = [];

    /// <summary>Returns the first test that fails; null if all pass.</summary>
    public static string? FindFailure(Mutant mutant)
    {
        // Otherwise the suite gives this process another culture when it is loaded.
        var culture = CultureInfo.CurrentCulture.Name;
        Environment.SetEnvironmentVariable("CASPAXOS_CULTURE", culture.Length > 0 ? culture : "invariant");
        var context = new AssemblyLoadContext(mutant.Name);
        context.Resolving += static (_, name) => Assembly.LoadFrom(Path.Combine(Folder, $"{name.Name}.dll"));
        MutantLoader.LoadLibrary(mutant, context);
        var subject = Path.GetFileNameWithoutExtension(mutant.Patches[0].File);
        var tests =
            from type in context.LoadFromAssemblyPath(Path.Combine(Folder, "CasPaxos.Tests.dll")).ExportedTypes
            orderby type.Name.StartsWith(subject, StringComparison.Ordinal) descending,
                Catches.GetValueOrDefault(type.Name) descending, type.Name
            from method in type.GetMethods()
            from arguments in ListCases(method)
            select (type, method, arguments);
        foreach (var (type, method, arguments) in tests)
        {
            try
            {
                method.Invoke(Activator.CreateInstance(type), arguments);
            }
            catch (TargetInvocationException failure)
                when (failure.InnerException is not (IOException or TypeLoadException or MemberAccessException))
            {
                Catches.AddOrUpdate(type.Name, 1, static (_, count) => count + 1);
                return $"{type.Name}.{method.Name}";
            }
            catch (Exception unfit) when (unfit is ArgumentException or TargetParameterCountException)
            {
                // Only xunit can convert the arguments of this case.
            }
        }

        return null;
    }

    /// <summary>Returns the arguments of a fact, or of each inline case of a theory.</summary>
    private static IEnumerable<object?[]> ListCases(MethodInfo method)
    {
        var missing = method.GetParameters().Select(static _ => Type.Missing).ToArray();
        foreach (var attribute in method.GetCustomAttributes().Where(
            static one => one.GetType().Name is "FactAttribute" or "InlineDataAttribute"))
        {
            var given = (object?[]?)attribute.GetType().GetProperty("Data")?.GetValue(attribute) ?? [];
            yield return [.. given, .. missing.Skip(given.Length)];
        }
    }
}
