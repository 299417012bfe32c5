using CasPaxos.Orleans.Storage;
using CasPaxos.Simulation;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>
/// Each seed moves a random state to a serializer that may change one of its values. The state must arrive whole, or be
/// refused with the name of that field and stay in the source.
/// </summary>
public sealed class MoveProofTests(ITestOutputHelper output)
{
    private const int Seeds = 100;

    public static TheoryData<string> Mutants => [.. MoveMutants.All.Select(static mutant => mutant.Name)];

    [Fact]
    public async Task A_random_state_moves_whole_or_is_refused_with_its_field() =>
        Assert.Null(await FindViolationAsync(typeof(StorageParts)));

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task A_mutant_of_the_proof_is_caught(string name)
    {
        var parts = MutantCompiler.Build(MoveMutants.All.Single(mutant => mutant.Name == name), typeof(StorageParts));

        var violation = await FindViolationAsync(parts);

        Assert.Contains("was lost", violation, StringComparison.Ordinal);
        output.WriteLine($"{violation}");
    }

    private static async Task<string?> FindViolationAsync(Type parts)
    {
        using var cluster = new MoveCluster();
        var serializer = new ChangingSerializer();
        await cluster.StartAsync(MovePhase.Prepare, options => options.GrainStorageSerializer = serializer);
        cluster.LeaveAll();
        var silo = await cluster.StartAsync(MovePhase.Move, options => options.GrainStorageSerializer = serializer);
        var moving = await cluster.RebuildAsync(silo, parts);
        for (var seed = 0; seed < Seeds; seed++)
        {
            if (await RunAsync(seed, cluster.Old, moving, serializer) is { } violation)
            {
                return $"Seed {seed}: {violation}";
            }
        }

        return null;
    }

    private static async Task<string?> RunAsync(
        int seed, OldStorage source, IGrainStorage moving, ChangingSerializer serializer)
    {
        var (maker, grain, isCopy) = (new RandomStates(seed), Storages.NewGrain(), seed % 2 == 0);
        var state = maker.Make();
        var changed = seed % 5 == 4 ? -1 : new Random(~seed).Next(maker.Fields.Count);
        serializer.Written = new RandomStates(seed, changed).Make();
        if (isCopy)
        {
            await source.WriteStateAsync("part", grain, new GrainState<Part>(state));
        }

        try
        {
            var stored = await ReadAsync(moving, grain);
            stored.State = state;
            await (isCopy ? Task.CompletedTask : moving.WriteStateAsync("part", grain, stored));
        }
        catch (OrleansException refusal)
        {
            var isKept = !isCopy || StateGraph.FindDifference(state, (await ReadAsync(source, grain)).State) is null;
            return isKept && changed >= 0 && refusal.Message.Contains(maker.Fields[changed], StringComparison.Ordinal)
                ? null
                : $"The refusal is wrong. {refusal.Message}";
        }

        return changed >= 0
            ? $"{maker.Fields[changed]} was lost."
            : StateGraph.FindDifference(state, (await ReadAsync(moving, grain)).State);
    }

    private static async Task<GrainState<Part>> ReadAsync(IGrainStorage storage, GrainId grain)
    {
        var state = new GrainState<Part>(new());
        await storage.ReadStateAsync("part", grain, state);
        return state;
    }

    /// <summary>Writes a given state in the place of each one that is not empty.</summary>
    private sealed class ChangingSerializer : IGrainStorageSerializer
    {
        public Part? Written { get; set; }

        public BinaryData Serialize<T>(T? input) =>
            input is Part { Real: > 0 } ? Serializers.Binary.Serialize(Written) : Serializers.Binary.Serialize(input);

        public T? Deserialize<T>(BinaryData input) => Serializers.Binary.Deserialize<T>(input);
    }
}
