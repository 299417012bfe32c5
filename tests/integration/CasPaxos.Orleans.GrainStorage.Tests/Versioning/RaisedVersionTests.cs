using System.Text.Json.Serialization;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Simulation;
using Xunit.Sdk;

namespace CasPaxos.Orleans.GrainStorage.Tests.Versioning;

/// <summary>A write that raises a version is refused just if the next read would be wrong (rule V4).</summary>
public sealed class RaisedVersionTests
{
    private static readonly Build Upgrading = new(static services => services
        .AddCasPaxosStateUpgrade<Parcel, Carton>(Carton.From)
        .AddCasPaxosStateUpgrade<Parcel, UnreadableCarton>(static old => new(old.Weight)));

    private readonly RegisterClient _registers = new MemoryCluster().Client();

    [Fact]
    public Task Only_a_write_that_would_lose_a_value_is_refused() => RunAsync(typeof(CasPaxosGrainStorage));

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task The_mutant_that_trusts_an_upgrade_is_caught()
    {
        var mutant = new Mutant(
            "version-trusts-upgrade",
            "A write that raises the version is not read back.",
            new Patch("StateCodec.cs", "else if (raises)", "else if (raises && write.Version < 0)"));

        var broken = MutantCompiler.Build(mutant, typeof(CasPaxosGrainStorage));

        await Assert.ThrowsAsync<TrueException>(() => RunAsync(broken));
    }

    [Fact]
    public async Task A_state_that_could_not_be_read_again_does_not_replace_the_former_version()
    {
        var (grain, storage) = (await StoreAsync(12), Upgrading.Open(_registers));
        var state = new GrainState<UnreadableCarton>();
        await storage.ReadStateAsync("s", grain, state);

        var refusal = await Assert.ThrowsAsync<ArgumentException>(() => storage.WriteStateAsync("s", grain, state));

        Assert.Contains("could not be read again", refusal.Message, StringComparison.Ordinal);
        await Upgrading.Open(_registers).ReadStateAsync("s", grain, state);
        Assert.Equal(12, state.State!.Weight);
    }

    [Fact]
    public async Task A_new_state_replaces_nothing_and_is_written()
    {
        var state = new GrainState<Carton>(Carton.From(new() { Weight = 15 }));

        await Upgrading.Open(_registers).WriteStateAsync("s", Storages.NewGrain(), state);

        Assert.True(state.RecordExists);
    }

    /// <summary>The lowest four bits of a weight choose the members that JSON loses.</summary>
    private async Task RunAsync(Type storageClass)
    {
        string[] members = ["Carton._field", "Carton.Setter", "Carton.MayShip", "Carton._unmarked"];
        var storage = Upgrading.Open(_registers, storage: storageClass);
        for (var seed = 0; seed < 100; seed++)
        {
            var random = new Random(seed);
            var weight = (16L * random.Next(1, 1000)) + random.GetItems([0, 0, 1, 2, 4, 8, random.Next(16)], 1)[0];
            var (grain, state, next) = (await StoreAsync(weight), new GrainState<Carton>(), new GrainState<Carton>());
            var before = await StateVersionTests.ReadStoredAsync(_registers, grain);
            await storage.ReadStateAsync("s", grain, state);
            state.State!.Use(random);

            var refusal = await Record.ExceptionAsync(() => storage.WriteStateAsync("s", grain, state));

            await storage.ReadStateAsync("s", grain, next);
            var lost = members.Where((_, bit) => (weight & (1 << bit)) != 0).ToList();
            var isKept = (await StateVersionTests.ReadStoredAsync(_registers, grain)).SequenceEqual(before);
            Assert.True(
                next.State!.Tell() == weight && isKept == lost.Count > 0 && (refusal is null
                    ? !isKept
                    : lost.Exists(member => refusal.Message.Contains(member, StringComparison.Ordinal))),
                $"Seed {seed}: {weight} has become {next.State.Tell()}. {refusal?.Message}");
        }
    }

    private async Task<GrainId> StoreAsync(long weight)
    {
        var grain = Storages.NewGrain();
        await Build.Plain.Open(_registers)
            .WriteStateAsync("s", grain, new GrainState<Parcel>(new() { Weight = weight }));
        return grain;
    }
}

#pragma warning disable ORLEANS0004 // The members without an id are the mistakes that a write must find.
[GenerateSerializer]
#pragma warning restore ORLEANS0004
[StateVersion(2)]
internal sealed class Carton
{
    private readonly Guid _instance = Guid.NewGuid();

    [Id(0)]
    private long _field;

    private long _unmarked;
    private string? _cache;

    [Id(1)]
    public long Setter { get; private set; }

    [Id(2)]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] // That does not make it a cache.
    public bool MayShip { get; set; } = true;

    [Id(3)]
    public long Rest { get; set; }

    [Id(4)]
    public string? Note { get; set; } = "";

    [Id(5)]
    public List<string>? Labels { get; set; } = [];

    [Id(6)]
    public Dictionary<string, object> Extras { get; set; } = [];

    public static Carton From(Parcel old) => new()
    {
        _field = old.Weight & 1,
        Setter = old.Weight & 2,
        MayShip = (old.Weight & 4) == 0,
        _unmarked = old.Weight & 8,
        Rest = old.Weight & ~15,
        Note = null,
        Labels = null,
    };

    public long Tell() => _field + Setter + (MayShip ? 0 : 4) + _unmarked + Rest;

    /// <summary>Does what a grain may do before its write, and what no read needs to give back exactly.</summary>
    public void Use(Random random)
    {
        _cache ??= random.Next(2) == 0 ? $"{_instance}" : null;
        Extras = new(StringComparer.OrdinalIgnoreCase) { ["count"] = random.Next(3) };
    }
}

[GenerateSerializer]
[StateVersion(2)]
internal sealed class UnreadableCarton
{
    public UnreadableCarton(long weight) => Weight = weight;

    public UnreadableCarton(string weight)
        : this(weight.Length)
    {
    }

    [Id(0)]
    public long Weight { get; set; }
}
