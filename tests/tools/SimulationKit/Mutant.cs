namespace CasPaxos.Simulation;

/// <summary>One replacement in one source file.</summary>
/// <param name="File">The name of the file, after that of its group, such as <c>core/</c>.</param>
/// <param name="Old">
/// The text to replace. It must occur exactly once: a mutant that no longer fits the code is an error, not a survivor.
/// </param>
/// <param name="New">The new text.</param>
internal sealed record Patch(string File, string Old, string New)
{
    /// <summary>Returns the changed text of the file.</summary>
    /// <exception cref="InvalidOperationException">The patch does not fit.</exception>
    public string ApplyTo(string source, string mutant) => source.Split(Old) switch
    {
        [var before, var after] => before + New + after,
        var pieces => throw new InvalidOperationException(
            $"Mutant {mutant}: '{Old}' must stand exactly once in '{File}', and does "
            + $"{(pieces.Length < 2 ? "not" : "more often")}. The code has changed; the mutant must follow."),
    };
}

/// <summary>One way to break the protocol, or the host around it.</summary>
/// <param name="Name">The name for the command line.</param>
/// <param name="Sentence">What the broken code does.</param>
/// <param name="Patches">The changes of the source.</param>
internal sealed record Mutant(string Name, string Sentence, params Patch[] Patches)
{
    /// <summary>
    /// The first seed of the search, for a mutant that few seeds catch. It lies shortly before a seed that caught the
    /// mutant. If the simulator changes, the search finds another seed from there on.
    /// </summary>
    public long From { get; init; }
}
