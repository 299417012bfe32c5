using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Direct;
using CasPaxos.Queries.Tests.Simulated;
using CasPaxos.Simulation;
using Npgsql;

namespace CasPaxos.Queries.Tests;

/// <summary>Each guard of rule Q12 is needed.</summary>
[Collection(nameof(ShopFixture))]
[Trait("Category", "Slow")]
public sealed class MirrorMutantTests(ShopFixture fixture)
{
    private static readonly (string Violation, Mutant Mutant)[] All =
    [
        ("replaced", new("mirror-ignores-version", "A row is replaced at any version.", new Patch(
            "MirroredTable.cs", "t.version = n.version AND ", ""))),
        ("SameRow", new("mirror-shares-row", "Two states may have one place.", new Patch(
            "MirroredTable.cs", "{Match} OFFSET 0", "false"))),
        ("not whole", new("mirror-skips-audit", "Missing rows are not noticed.", new Patch(
            "MirrorTarget.cs", "return isEqual ?", "return isEqual || rows >= 0 ?"))),
        ("not whole", new("mirror-closes-with-failures", "Failed keys do not keep it open.", new Patch(
            "Mirror.cs", "if (FailedKeys > 0)", "if (FailedKeys < 0)"))),
        ("LateWrite", new("mirror-closes-under-load", "Further changes do not keep it open.", new Patch(
            "Mirror.cs", "if (Changes > before)", "if (Changes < before)"))),
    ];

    public static TheoryData<string> Mutants => [.. All.Select(static one => one.Mutant.Name)];

    [Fact]
    public async Task The_seeds_have_no_violation() =>
        Assert.Empty(await RunAsync(typeof(MirrorRun), seeds: 5 * MirrorRun.Mishaps));

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Release")]
    public async Task A_mutant_is_caught(string name)
    {
        var (expected, mutant) = All.Single(one => one.Mutant.Name == name);

        var violations = await RunAsync(MutantCompiler.Build(mutant, typeof(MirrorRun)), MirrorRun.Mishaps);

        Assert.Contains(violations, one => one.Contains(expected, StringComparison.Ordinal));
    }

    private async Task<List<string>> RunAsync(Type type, int seeds)
    {
        await using var database = NpgsqlDataSource.Create(fixture.Postgres.ConnectionString("shared"));
        var host = fixture.Shop.Get<RegisterHost>();
        var (cluster, found) = (new AdminCluster(host.Registers.Client, host.Use, _ => null, true), new List<string>());
        for (var seed = 0; seed < seeds; seed++)
        {
            var run = Activator.CreateInstance(type, cluster, database, ShopFixture.Limit);
            if (await (Task<string?>)type.GetMethod(nameof(MirrorRun.RunAsync))!.Invoke(run, [seed])! is { } violation)
            {
                found.Add($"Seed {seed}: {violation}");
            }
        }

        return found;
    }
}
