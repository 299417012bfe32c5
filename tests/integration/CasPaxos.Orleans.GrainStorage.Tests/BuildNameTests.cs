using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Simulation;
using CasPaxos.Testing;
using Orleans.EventSourcing;
using Orleans.EventSourcing.LogStorage;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

public interface IHistoryGrain<T> : IGrainWithStringKey
{
    Task<int> AddAsync(T change);
}

/// <summary>Builds of an application give one state names that differ in assembly versions.</summary>
public sealed class BuildNameTests
{
    /// <summary>Each digit is a build, and a minus marks a clear. This build is 5.</summary>
    private static readonly Dictionary<string, string> Choices = new()
    {
        [""] = "5",
        ["1"] = "1",
        ["7"] = "7",
        ["1 2 5"] = "5",
        ["1 -5"] = "5",
        ["2 1"] = "1 2",
        ["-1"] = "1",
        ["-2 -1"] = "2",
        ["-1 2"] = "2",
        ["1 -2"] = "1 2",
    };

    private readonly RegisterClient _registers = new MemoryCluster().Client();

    [Fact]
    public void The_own_key_wins_and_else_the_only_one_that_may_be_the_latest() =>
        Assert.Equal(Choices, Choices.Keys.ToDictionary(found => found, found => Choose(typeof(BuildNames), found)));

    [Theory]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    [InlineData("names-ignore-own-clear", "one => one.State == own", "one => one.State == own && !one.IsCleared")]
    [InlineData("names-ignore-later-clear", "IsOlder(one.State, state.State)", "true")]
    [InlineData("names-take-first-of-several", ": names;", ": names[..1];")]
    public void A_mutant_chooses_another_key(string name, string text, string broken)
    {
        var mutant = new Mutant(name, "An outdated state is used.", new Patch("names/BuildNames.cs", text, broken));

        var names = MutantCompiler.Build(mutant, typeof(BuildNames));

        Assert.Contains(Choices, choice => Choose(names, choice.Key) != choice.Value);
    }

    [Fact]
    public void Only_the_versions_of_assemblies_are_ignored()
    {
        Assert.False(BuildNames.HasVersions("settings, Version=1.0.0.0"));
        Assert.Equal(
            "System.Collections.Generic.List`1[[System.Lazy`1[[System.Int32, System.Private.CoreLib]]]]",
            BuildNames.WithoutVersions(typeof(List<Lazy<int>>).FullName!));
    }

    [Theory]
    [InlineData(1, 1, 10_000)]
    [InlineData(2000, 1, 10_000)]
    [InlineData(0, 1, 10_000)]
    [InlineData(0, 10_000, 1)]
    public async Task Two_builds_share_one_register_and_its_etag(int letters, int first, int second)
    {
        // Without a length, only the longer name is hashed.
        var fitting = RegisterKey.BytesMax + 1 - KeyOf(GrainId.Create("test", "x"), Name(1)).Register.Text.Length;
        var grain = GrainId.Create("test", new string('x', letters > 0 ? letters : fitting));
        var earlier = Storages.Make(_registers);
        var later = Storages.Make(_registers);
        var unaware = await ReadAsync(later, second, grain);
        var written = Storages.NewState("first");
        await earlier.WriteStateAsync(Name(first), grain, written);

        await Assert.ThrowsAsync<InconsistentStateException>(() => later.WriteStateAsync(Name(second), grain, unaware));
        var found = await ReadAsync(later, second, grain);
        Assert.Equal("first", found.State!.Text);
        found.State.Text = "second";
        await later.WriteStateAsync(Name(second), grain, found);

        await Assert.ThrowsAsync<InconsistentStateException>(
            () => earlier.WriteStateAsync(Name(first), grain, written));
        Assert.Equal("second", (await ReadAsync(earlier, first, grain)).State!.Text);
        Assert.Single((await _registers.ListAsync(new("grains/"))).Registers);
    }

    [Fact]
    public async Task A_clear_uncovers_no_earlier_state_and_deletes_a_lone_one()
    {
        var storage = Storages.Make(_registers, options => options.DeleteStateOnClear = true);
        var grain = Storages.NewGrain();
        var lone = Storages.NewGrain();
        await LeaveAsync(grain, Name(1), Storages.Serializer.Serialize(new TestState()));
        await LeaveAsync(grain, Name(2), Storages.Serializer.Serialize(new TestState()));
        await storage.WriteStateAsync(Name(1), lone, Storages.NewState());

        await storage.ClearStateAsync(Name(2), grain, await ReadAsync(storage, 2, grain));
        await storage.ClearStateAsync(Name(2), lone, await ReadAsync(storage, 2, lone));

        Assert.False((await ReadAsync(storage, 2, grain)).RecordExists);
        Assert.Equal(2, (await _registers.ListAsync(new("grains/"))).Registers.Count);
    }

    [Fact]
    public async Task A_journaled_grain_continues_one_earlier_log_reports_unused_ones_and_names_several()
    {
        using var log = new RecordingLogger();
        await using var silo = await TestSilo.StartAsync(new()
        {
            Store = new TestStore.Given(_registers),
            ServiceId = Storages.ServiceName,
            Log = log,
            Configure = static builder =>
                builder.AddLogStorageBasedLogConsistencyProviderAsDefault().AddCasPaxosGrainStorage("Default"),
        });
        var own = typeof(HistoryGrain<string>).FullName!;
        var record = silo.Get<IGrainStorageSerializer>()
            .Serialize(new LogStateWithMetaData<string> { Log = ["a", "b"] });
        var version = typeof(string).Assembly.GetName().Version!.Major;

        Assert.Equal(3, await AddAsync("one", 9));
        Assert.DoesNotContain(4019, log.Ids);
        Assert.Equal(3, await AddAsync("own", 9, version));
        Assert.Contains(4019, log.Ids);
        var refusal = await Assert.ThrowsAnyAsync<OrleansException>(() => AddAsync("several", 8, 9));
        Assert.Matches("Version=8.0.0.0.* and .*Version=9.0.0.0", refusal.Message);

        async Task<int> AddAsync(string key, params int[] builds)
        {
            var grain = silo.Client.GetGrain<IHistoryGrain<string>>(key);
            foreach (var build in builds)
            {
                var name = own.Replace($"={version}.", $"={build}.", StringComparison.Ordinal);
                await LeaveAsync(grain.GetGrainId(), name, record);
            }

            return await grain.AddAsync("c");
        }
    }

    /// <summary>A mutant has types of its own, so this calls it by reflection.</summary>
    private static string Choose(Type names, string found)
    {
        var builds = found.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var type = names.Assembly.GetType(typeof(BuildName).FullName!)!;
        var registers = Array.CreateInstance(type, builds.Length);
        foreach (var (index, build) in builds.Index())
        {
            registers.SetValue(Activator.CreateInstance(type, Name(build[^1] - '0'), build[0] == '-'), index);
        }

        var chosen = (List<string>)names.GetMethod(nameof(BuildNames.Choose))!.Invoke(null, [Name(5), registers])!;
        return string.Join(' ', chosen.Select(name => Enumerable.Range(0, 10).Single(build => Name(build) == name)));
    }

    private static string Name(int build) =>
        $"History`1[[Invoice, app, Version=1.{build}.0.0, Culture=neutral, PublicKeyToken=null]]";

    private static GrainStateKey KeyOf(GrainId grain, string state) =>
        GrainStateKey.Of("grains", Storages.ServiceName, grain, state);

    private static async Task<GrainState<TestState>> ReadAsync(IGrainStorage storage, int build, GrainId grain)
    {
        var state = Storages.NewState();
        await storage.ReadStateAsync(Name(build), grain, state);
        return state;
    }

    private async Task LeaveAsync(GrainId grain, string state, BinaryData payload) => await _registers.PutAsync(
        KeyOf(grain, state).Register, new GrainStateRecord(Cleared: false, FullName: null, payload).Encode());
}

public sealed class HistoryGrain<T> : JournaledGrain<TestState, T>, IHistoryGrain<T>
    where T : class
{
    public async Task<int> AddAsync(T change)
    {
        RaiseEvent(change);
        await ConfirmEvents();
        return Version;
    }

    protected override void TransitionState(TestState state, T @event) => state.Text = $"{@event}";
}
