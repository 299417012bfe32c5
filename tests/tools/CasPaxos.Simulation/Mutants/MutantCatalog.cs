using System.Diagnostics;
using CasPaxos.Testing;

namespace CasPaxos.Simulation;

/// <summary>All mutants.</summary>
internal static class MutantCatalog
{
    public static readonly Mutant[] All =
    [
        .. AcceptorMutants.All, .. ProposerMutants.All, .. RecordMutants.All, .. SealMutants.All,
        .. CeilingMutants.All, .. ConfigurationMutants.All, .. WeightMutants.All, .. ChainMutants.Scripted,
        .. Feature.All.SelectMany(static feature => feature.Mutants),
    ];

    /// <summary>The mutant with a name; null if there is none.</summary>
    public static Mutant? Find(string name) =>
        Array.Find(All, mutant => string.Equals(mutant.Name, name, StringComparison.Ordinal));

    /// <summary>Returns the mutants that a commit lacks, or that patch a file which has changed since.</summary>
    /// <remarks>A patch names no folder, so a change of another file with the same name counts too.</remarks>
    public static Mutant[] SelectChanged(Mutant[] mutants, string commit)
    {
        var changed = RunGit("diff", "--name-only", "--end-of-options", commit, "--").Select(Path.GetFileName);
        var known = RunGit("grep", "-hoE", "\"[a-z-]+\"", commit, "--", "tests/tools/CasPaxos.Simulation/Mutants");
        return Array.FindAll(mutants, mutant => !known.Contains($"\"{mutant.Name}\"")
            || mutant.Patches.Select(static patch => Path.GetFileName(patch.File)).Intersect(changed).Any());
    }

    private static string[] RunGit(params string[] arguments)
    {
        using var git = Process.Start(new ProcessStartInfo("git", ["-C", Checkout.Root, .. arguments])
        {
            RedirectStandardOutput = true,
        })!;
        var lines = git.StandardOutput.ReadToEnd().Split('\n');
        git.WaitForExit();
        return git.ExitCode == 0 ? lines : throw new InvalidOperationException(
            $"'git {string.Join(' ', arguments)}' has failed. Name a commit that this clone has, or omit --changed.");
    }
}
