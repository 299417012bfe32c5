using CasPaxos.Journals.Tests.Simulated;
using CasPaxos.Logs;
using CasPaxos.Simulation;

namespace CasPaxos.Journals.Tests;

/// <summary>A value that its serializer cannot read replaces neither a register's value nor a log's commands.</summary>
public sealed class UnreadableTests
{
    [Fact]
    public void Values_that_cannot_be_read_again_destroy_nothing() => Assert.All(
        SeedLoop.Require(UnreadableRun.Run, first: 0, count: 20), static one => Assert.True(one.Refusals > 0));

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("register-skips-read-back", "Register.cs", "RequireReadable(payload);", "has lost its value")]
    [InlineData(
        "snapshot-skips-read-back",
        "ReplicatedStateMachine.cs",
        "_ = _options.StateSerializer.Deserialize(data);",
        "no new replica can start")]
    public void A_mutant_that_does_not_read_back_is_caught(string name, string file, string check, string violation)
    {
        var mutant = new Mutant(name, "A value is stored without being read back.", new Patch(file, check, ""));

        var broken = MutantCompiler.Build(mutant, typeof(UnreadableRun), typeof(Log).Assembly);

        Assert.EndsWith(violation, SeedLoop.Hunt(broken, first: 0, count: 20).Violation, StringComparison.Ordinal);
    }
}
