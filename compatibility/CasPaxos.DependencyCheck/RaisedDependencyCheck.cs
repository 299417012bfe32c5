using System.Collections.Immutable;
using Microsoft.CodeAnalysis;

namespace CasPaxos.DependencyCheck;

/// <summary>
/// Warns if a library of the application uses something that is gone from the version of a dependency that our packages
/// require. NuGet raises such a dependency without a word, and the program fails only when it runs.
/// </summary>
/// <remarks>
/// Version numbers would not tell: most libraries for Npgsql 8 work with Npgsql 10. As a generator, this runs only
/// when the references change, and also in builds without analyzers.
/// </remarks>
[Generator(LanguageNames.CSharp)]
public sealed class RaisedDependencyCheck : IIncrementalGenerator
{
    private static readonly DiagnosticDescriptor Raised = new(
        "CASPAXOS002",
        "A library does not fit a dependency of CasPaxos",
        "{0} was built for {1} {2}, but {3} raises that to {4}, which lacks {5}. The code that uses this will fail " +
        "when it runs. Update {0} to a version for {1} {4}. If the application never runs that code, add " +
        "CASPAXOS002 to NoWarn.",
        "CasPaxos",
        DiagnosticSeverity.Warning,
        isEnabledByDefault: true);

    /// <inheritdoc/>
    public void Initialize(IncrementalGeneratorInitializationContext context) =>
        context.RegisterSourceOutput(context.MetadataReferencesProvider.Collect(), Check);

    private static void Check(SourceProductionContext context, ImmutableArray<MetadataReference> references)
    {
        using var libraries = new ReferencedLibraries(references);
        var brought = ListBrought(libraries);
        foreach (var user in libraries.All.Where(one => !one.IsOfPlatform && !brought.ContainsKey(one.Name)))
        {
            context.CancellationToken.ThrowIfCancellationRequested();
            var conflicts =
                from wanted in user.References
                let dependency = libraries.Find(wanted.Name)
                where brought.ContainsKey(wanted.Name) && !dependency!.IsOurs && wanted.Version < dependency.Version
                let missing = new MissingMembers(libraries, user, dependency!).FindFirst()
                where missing is not null
                select Diagnostic.Create(
                    Raised,
                    Location.None,
                    user.Name,
                    wanted.Name,
                    wanted.Version.ToString(3),
                    brought[wanted.Name],
                    dependency!.Version.ToString(3),
                    missing);

            // One update of the library mends all its conflicts.
            if (conflicts.FirstOrDefault() is { } conflict)
            {
                context.ReportDiagnostic(conflict);
            }
        }
    }

    /// <summary>Maps our libraries, and all that they need, to the one of ours that brings them.</summary>
    private static Dictionary<string, string> ListBrought(ReferencedLibraries libraries)
    {
        var pending = new Queue<Library>(libraries.All.Where(static one => one.IsOurs));
        var brought = pending.ToDictionary(static one => one.Name, static one => one.Name);
        while (pending.Count > 0)
        {
            var user = pending.Dequeue();
            foreach (var (name, _) in user.References)
            {
                if (libraries.Find(name) is { IsOfPlatform: false } needed && !brought.ContainsKey(name))
                {
                    brought[name] = brought[user.Name];
                    pending.Enqueue(needed);
                }
            }
        }

        return brought;
    }
}
