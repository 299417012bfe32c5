using System.Globalization;
using System.Reflection;
using System.Text.RegularExpressions;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>
/// Writes random classes through the default storage, and reads them in new activations (rules J1 to J3).
/// CASPAXOS_SEED sets the first seed.
/// </summary>
public sealed class GeneratedStateTests
{
    private readonly IRegisterClient _registers = new MemoryCluster().Client();

    [Fact]
    public Task A_state_comes_back_also_after_a_write_of_an_older_class_but_not_with_Orleans_serializer() =>
        CheckAllAsync(seeds: 12);

    [Fact]
    [Trait("Category", "Slow")]
    public Task The_same_holds_for_many_classes() => CheckAllAsync(seeds: 150);

    private async Task CheckAllAsync(int seeds)
    {
        var first = int.Parse(Environment.GetEnvironmentVariable("CASPAXOS_SEED") ?? "0", CultureInfo.InvariantCulture);
        var states = Enumerable.Range(first, seeds).ToDictionary(seed => seed, seed => new GeneratedState(seed));
        var assembly = GeneratedShapeTests.Compile(
            states.Values.Select(one => one.Source), $"GeneratedStates{seeds}", hasSerializers: false);
        using var host = JsonBuild.NewHost(builder => builder.Services.AddSerializer(
            serializer => serializer.Configure(options => options.AddAllowedAssembly(assembly))));
        var orleans = host.Services.GetRequiredService<IGrainStorageSerializer>();
        var ours = JsonStorageTests.Open(host.Services, _registers, new());

        // A serializer that is not the silo's is used as it is, and so as release 0.8 uses the default one.
        var former = new JsonGrainStorageSerializer(host.Services.GetRequiredService<OrleansJsonSerializer>());
        var control = JsonStorageTests.Open(host.Services, _registers, new() { GrainStorageSerializer = former });
        var lost = 0;
        foreach (var (seed, state) in states)
        {
            var check = GetType().GetMethod(nameof(CheckAsync), BindingFlags.NonPublic | BindingFlags.Instance)!
                .MakeGenericMethod(assembly.GetType($"new{seed}.T0")!, assembly.GetType($"old{seed}.T0")!);

            var failure = await Record.ExceptionAsync(() => (Task)check.Invoke(this, [ours, orleans])!);
            lost += await Record.ExceptionAsync(() => (Task)check.Invoke(this, [control, orleans])!) is null ? 0 : 1;

            Assert.True(failure is null, $"CASPAXOS_SEED={seed}: {failure}\n{state.Source}");
        }

        Assert.True(2 * lost > states.Count, $"Orleans' serializer has lost only {lost} states.");
    }

    private static async Task<GrainState<T>> ActivateAsync<T>(IGrainStorage storage, GrainId grain)
    {
        var state = new GrainState<T>();
        await storage.ReadStateAsync("state", grain, state);
        return state;
    }

    /// <summary>Each value that Orleans gets right is right for us too.</summary>
    private static void AssertNoWorse(object written, object? byOrleans, object? ours)
    {
        var wrong = ValuesOf(written).Intersect(ValuesOf(byOrleans)).Except(ValuesOf(ours)).ToList();
        Assert.True(wrong is [], $"Only Orleans has {string.Join(", ", wrong)}.");

        // Orleans stores no comparer, no type of a boxed number, and no scale of 0.
        static HashSet<string> ValuesOf(object? state) =>
        [
            .. Leaves.Of(state).Select(
                one => Regex.Replace($"{one.Key} {one.Value}", @" items.*|UInt32|Int64|\.0$", "")),
        ];
    }

    private async Task CheckAsync<TNew, TOld>(IGrainStorage storage, IGrainStorageSerializer orleans)
    {
        var grain = Storages.NewGrain();
        var state = (TNew)typeof(TNew).GetMethod("Make")!.Invoke(null, null)!;

        await storage.WriteStateAsync("state", grain, new GrainState<TNew>(state));
        Assert.Equal(Leaves.Of(state), Leaves.Of((await ActivateAsync<TNew>(storage, grain)).State));
        orleans.Deserialize<TNew>(new(await LoadAsync(grain)));

        await RenameAsync(grain, typeof(TNew), typeof(TOld));
        await storage.WriteStateAsync("state", grain, await ActivateAsync<TOld>(storage, grain));
        orleans.Deserialize<TOld>(new(await LoadAsync(grain)));
        await RenameAsync(grain, typeof(TOld), typeof(TNew));
        Assert.Equal(Leaves.Of(state), Leaves.Of((await ActivateAsync<TNew>(storage, grain)).State));

        // Release 0.8 reads and writes in between, unless it cannot write or read that itself.
        var seen = orleans.Deserialize<TNew>(new(await LoadAsync(grain)));
        var again = default(TNew);
        if (Record.Exception(() => again = orleans.Deserialize<TNew>(orleans.Serialize(seen))) is null)
        {
            await StoreAsync(grain, $"{orleans.Serialize(seen)}");
            AssertNoWorse(seen!, again, (await ActivateAsync<TNew>(storage, grain)).State);
        }
    }

    private async Task RenameAsync(GrainId grain, Type from, Type to) => await StoreAsync(
        grain, (await LoadAsync(grain)).Replace($"{from.Namespace}.", $"{to.Namespace}.", StringComparison.Ordinal));

    private Task<string> LoadAsync(GrainId grain) => JsonStorageTests.LoadAsync(_registers, grain);

    private Task StoreAsync(GrainId grain, string json) => JsonStorageTests.StoreAsync(_registers, grain, json);
}
