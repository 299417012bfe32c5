using CasPaxos.Client.Tests.Forgetting;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Storage;
using CasPaxos.Roots;
using CasPaxos.Simulation;

namespace CasPaxos.Client.Tests;

/// <summary>Forgetting deletes exactly the data of one grain, whatever is lost or late (rule 52).</summary>
public sealed class ForgetSimulationTests(ITestOutputHelper output)
{
    private const int SearchMax = 3000;

    public static TheoryData<string> Mutants => [.. ForgetMutants.All.Select(static mutant => mutant.Name)];

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_grains_select_exactly_their_registers() =>
        A_register_is_selected_exactly_if_its_grain_has_written_it(seeds: 3000);

    [Theory]
    [InlineData(200)]
    public void A_register_is_selected_exactly_if_its_grain_has_written_it(int seeds)
    {
        var selected = 0;
        foreach (var seed in Enumerable.Range(0, seeds))
        {
            var random = new SimulationRandom(seed);
            var meant = Names.Any(random);
            meant = random.Chance(0.05) ? meant with { Service = new('x', 980) } : meant;
            var rule = new ForgetRule(new GrainKeys(meant.Service, meant.Grain), [], Guid.Empty, default);
            var own = StatesAndLogsOf(meant).Where(static spot => spot.Owner is not null).ToList();

            foreach (var spot in StatesAndLogsOf(Names.Near(meant, random)).Concat(own))
            {
                var isSelected = rule.Decide(spot.Key, spot.Encode("value")) is { IsDue: true };
                Assert.True(isSelected == (spot.Owner == meant), $"Seed {seed}: {spot.Key}");
                selected += isSelected ? 1 : 0;
            }
        }

        Assert.InRange(selected, 10 * seeds, int.MaxValue);

        // With a service of this length, only states can be stored.
        static IEnumerable<Spot> StatesAndLogsOf(Identity owner) => ForgetWorld.SpotsOf(owner)
            .Take(owner.Service.Length > 100 ? Names.Storages.Length * Names.States.Length : int.MaxValue);
    }

    [Theory]
    [InlineData("grains", "short", "Delete")]
    [InlineData("grains", "hashed", "Keep")]
    [InlineData("archive", "short", "Keep")]
    public void A_large_state_whose_parts_are_damaged_is_deleted_only_if_its_key_proves_it(
        string storage, string name, string action)
    {
        var grain = GrainId.Create("a", "b");
        var key = GrainStateKey.Of(storage, "shop", grain, name == "hashed" ? new('s', 2000) : name).Register;

        var change = new ForgetRule(new GrainKeys("shop", grain), [], Guid.Empty, default)
            .Decide(key, LargeValue.Encode(Manifest.Of(Guid.NewGuid(), 0, "lost"u8)));

        Assert.Equal(action, $"{change?.Action}");
    }

    [Theory]
    [InlineData(ExpiryMark.Format, "Delete")]
    [InlineData(ExpiryMark.Format + 1, "Keep")]
    public void A_state_with_a_mark_of_expiry_is_deleted_or_else_reported(byte format, string action)
    {
        var grain = GrainId.Create("a", "b");
        var state = new GrainStateRecord(Cleared: false, FullName: null, "{}"u8.ToArray()).Encode();
        var marked = new ExpiryMark(Storage: 1, AgeSeconds: 60, Stamp: 1).Attach(state).ToArray();
        marked[7] = format;

        var change = new ForgetRule(new GrainKeys("shop", grain), [], Guid.Empty, default)
            .Decide(GrainStateKey.Of("archive", "shop", grain, "state").Register, marked);

        Assert.Equal(action, $"{change?.Action}");
    }

    [Fact]
    public void A_few_seeds_have_no_violation() => Run(first: 0, count: 30);

    [Fact]
    [Trait("Category", "Slow")]
    public void Many_seeds_have_no_violation() => Run(first: 30, count: 3000);

    [Fact]
    [Trait("Category", "Slow")]
    public void A_seed_always_gives_the_same_execution() =>
        Assert.All(Enumerable.Range(0, 10), static seed => Assert.Equal(ForgetRun.Run(seed), ForgetRun.Run(seed)));

    [Fact]
    public void Every_patch_fits_the_code() =>
        Assert.All(ForgetMutants.All, static mutant => Assert.NotEmpty(MutantCompiler.Apply(mutant)));

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public void A_mutant_is_caught(string name)
    {
        var mutant = ForgetMutants.All.Single(one => one.Name == name);
        var broken = MutantCompiler.Build(mutant, typeof(ForgetRun));

        var (seed, violation) = SeedLoop.Hunt(broken, mutant.From, SearchMax);

        Assert.NotNull(violation);
        Assert.DoesNotContain("it has not ended", violation, StringComparison.Ordinal);
        Assert.Null(ForgetRun.Run(seed).Violation);
        output.WriteLine($"Seed {seed}: {violation}");
    }

    private static void Run(int first, int count)
    {
        var results = SeedLoop.Require(ForgetRun.Run, first, count);

        Assert.InRange(results.Sum(static one => one.Deleted), 3 * count, int.MaxValue);
        Assert.InRange(results.Sum(static one => one.Repeats), count / 4, int.MaxValue);
    }
}
