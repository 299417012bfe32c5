using System.Text.RegularExpressions;

namespace CasPaxos.Orleans.Storage;

/// <summary>A register that some build of the application has made for a state.</summary>
/// <param name="State">The name that this build gave the state.</param>
/// <param name="IsCleared">True if it holds the marker of a clear.</param>
internal readonly record struct BuildName(string State, bool IsCleared);

/// <summary>
/// Chooses among the names that builds have given one state. Orleans' LogStorage and StateStorage providers name a
/// state after the grain's class, and the name of a generic class has the assembly versions of its arguments. Pure.
/// </summary>
internal static partial class BuildNames
{
    public static bool HasVersions(string state) =>
        state.Contains(", Version=", StringComparison.Ordinal) && AssemblyVersion().IsMatch(state);

    /// <summary>Returns what all names of a state have in common, also that in Orleans' ADO.NET table.</summary>
    public static string WithoutVersions(string state) =>
        AssemblyOfGeneric().Replace(AssemblyVersion().Replace(state, ""), "");

    /// <summary>Returns the one name to use, or else the several that may each have the latest state.</summary>
    /// <param name="own">The name in this build.</param>
    /// <param name="found">All registers of the state.</param>
    public static List<string> Choose(string own, IReadOnlyList<BuildName> found)
    {
        // This build's marker counts too. Otherwise a clear would bring an earlier state back.
        if (found is [] || found.Any(one => one.State == own))
        {
            return [own];
        }

        // A state replaces the marker of an older build. A newer marker may have cleared that state, or another one.
        var states = found.Where(static one => !one.IsCleared).ToList();
        var names = found.Where(one => !one.IsCleared || !states.Exists(state => IsOlder(one.State, state.State)))
            .Select(static one => one.State).Order(StringComparer.Ordinal).ToList();
        return states is [] ? [names.Aggregate(static (one, other) => IsOlder(other, one) ? one : other)] : names;
    }

    /// <summary>An imported name has no versions, and counts as the oldest.</summary>
    private static bool IsOlder(string state, string other) => HasVersions(other)
        && VersionsOf(state).Zip(VersionsOf(other)).All(static pair => pair.First <= pair.Second);

    private static IEnumerable<Version> VersionsOf(string state) =>
        AssemblyVersion().Matches(state).Select(static match => Version.Parse(match.Groups[1].ValueSpan));

    [GeneratedRegex(@", Version=([0-9]{1,5}(?:\.[0-9]{1,5}){3}), Culture=[\w-]+, PublicKeyToken=\w+")]
    private static partial Regex AssemblyVersion();

    [GeneratedRegex(@"(?<=\]\]), [^\[\],]+(?=\])")]
    private static partial Regex AssemblyOfGeneric();
}
