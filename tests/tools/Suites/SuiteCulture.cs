using System.Runtime.CompilerServices;
using CasPaxos.Testing.Cultures;

namespace CasPaxos.Testing.Suites;

/// <summary>Runs a suite in its culture and time zone from <c>tests/cultures.txt</c>.</summary>
internal static class SuiteCulture
{
    private const string Variable = "CASPAXOS_CULTURE";

#pragma warning disable CA2255 // xunit generates the entry point of most suites.
    [ModuleInitializer]
#pragma warning restore CA2255
    internal static void Apply()
    {
        var suite = typeof(SuiteCulture).Assembly.GetName().Name;
        ProcessCulture.Use(Environment.GetEnvironmentVariable(Variable) is [_, ..] chosen
            ? chosen
            : File.ReadLines(Path.Combine(AppContext.BaseDirectory, "cultures.txt"))
                .Select(static line => line.Split(' ', 2)).First(words => words[0] == suite || words[0] == "*")[1]);
    }
}
