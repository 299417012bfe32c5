using CasPaxos.Simulation;

namespace CasPaxos.Sqlite.Tests;

/// <summary>Neither packing nor scrubbing changes a row (rule 53).</summary>
public sealed class PageSimulationTests
{
    private const string Scrubber = "PageScrubber.cs";

    private static readonly Mutant[] All =
    [
        new(
            "pack-leaves-pointer",
            "A large row moves, but its register points to the former place.",
            new Patch("LargeTablePacker.cs", "SET value = {target} WHERE", "SET value = {id} WHERE")),
        new(
            "purge-cuts-last-page",
            "The last bytes of a row are taken for unused ones.",
            new Patch(Scrubber, "sizeof(uint) + (int)rest", "(int)rest")),
        new(
            "purge-erases-free-blocks",
            "The list of the gaps in a page is overwritten with the gaps.",
            new Patch(Scrubber, "used.Add((block, sizeof(uint)));", "")),
        new(
            "purge-erases-free-list",
            "The pages that list the free pages are overwritten with them.",
            new Patch(Scrubber, "Free when isUnused =>", "Free when number > 0 =>")),
        new(
            "purge-skips-free-pages",
            "Free pages keep their bytes.",
            new Patch(Scrubber, "isUnused => [],", "isUnused => [(0, Usable)],")),
    ];

    public static TheoryData<string> Mutants => [.. All.Select(static mutant => mutant.Name)];

    [Fact]
    public async Task A_seed_has_no_violation() => Assert.Null(await PageRun.RunAsync(0));

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Many_seeds_have_no_violation() => Assert.Null(await SearchAsync(PageRun.RunAsync));

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task A_mutant_is_caught(string name) => Assert.NotNull(await SearchAsync(
        MutantCompiler.Build(All.Single(one => one.Name == name), typeof(PageRun))
            .GetMethod(nameof(PageRun.RunAsync))!.CreateDelegate<Func<int, Task<string?>>>()));

    private static async Task<string?> SearchAsync(Func<int, Task<string?>> run)
    {
        for (var seed = 0; seed < 50; seed++)
        {
            if (await run(seed) is { } violation)
            {
                return $"Seed {seed}: {violation}";
            }
        }

        return null;
    }
}
