using CasPaxos.Queries.Tests.Simulated;
using CasPaxos.Simulation;

namespace CasPaxos.Queries.Tests;

/// <summary>A grain's events take effect once, and in order (rule Q10).</summary>
public sealed class EventSimulationTests
{
    private const int Seeds = 1000;

    [Fact]
    public void No_seed_has_a_violation() =>
        Assert.InRange(SeedLoop.Require(EventRun.Run, first: 0, Seeds).Average(static one => one.Checks), 5, 80);

    [Theory]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    [InlineData("rows-continue-by-index", "            root,\n", "root with { Id = new(id), ChunkId = new(era) },")]
    [InlineData("rows-skip-a-gap", "entry.Index == Reached.Position", "entry.Index >= Reached.Position")]
    [InlineData("new-mapping-drops-trimmed-rows", " || root.First > 0", "")]
    [InlineData("undo-drops-trimmed-rows", "root.First == 0", "root.First >= 0")]
    public void A_mutant_is_caught(string name, string text, string broken)
    {
        var mutant = new Mutant(name, "The cursor of events is broken.", new Patch("EventCursor.cs", text, broken));

        Assert.NotNull(SeedLoop.Hunt(MutantCompiler.Build(mutant, typeof(EventRun)), first: 0, Seeds).Violation);
    }
}
