using CasPaxos.Orleans.Moving;
using CasPaxos.Orleans.Storage;
using CasPaxos.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Storage;
using static CasPaxos.Orleans.MovePhase;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>A move to another serializer keeps every field of a state, or refuses the state and does not end.</summary>
public sealed class MoveSerializerTests : IDisposable
{
    private readonly RecordingLogger _events = new();
    private readonly MoveCluster _cluster;
    private readonly GrainId _grain = Storages.NewGrain();

    public MoveSerializerTests() => _cluster = new(_events);

    public void Dispose()
    {
        _cluster.Dispose();
        _events.Dispose();
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task A_job_refuses_a_state_that_would_lose_a_field_and_copies_the_others(bool isShown, bool isComplete)
    {
        (_cluster.Old.Shown, _cluster.Old.IsComplete) = (isShown ? Serializers.Binary : null, isComplete);
        var empty = Storages.NewGrain();
        await PayAsync(_cluster.Old, _grain, 100);
        await _cluster.Old.WriteStateAsync("money", empty, new GrainState<Wallet>(new() { Owner = "ada" }));
        var moving = await RollAsync(Serializers.Json(), Prepare, Move);

        await AssertFailsAsync<AggregateException>("Wallet._balance", () => CopyAsync(moving, _grain, empty));

        Assert.Equal("ada", (await ReadAsync(moving.Storage, empty)).State!.Owner);
        await AssertFailsAsync<OrleansConfigurationException>("'job'", () => RollAsync(Serializers.Json(), Done));
    }

    [Theory]
    [InlineData(Move)]
    [InlineData(Prepare)] // The way back.
    public async Task A_refused_read_keeps_the_move_from_ending_until_the_state_is_copied(MovePhase phase)
    {
        await PayAsync(_cluster.Old, _grain, 100);
        var moving = await RollAsync(Serializers.Json(), Prepare, Move, phase);

        await AssertFailsAsync<OrleansException>("Wallet._balance", () => ReadAsync(moving.Storage, _grain));

        await CopyAsync(moving, Storages.NewGrain());
        await moving.ConfirmEmptyAsync();
        await AssertFailsAsync<OrleansConfigurationException>($"{_grain}", () => RollAsync(Serializers.Json(), Done));
        await ReadAsync((await RollAsync(Serializers.Binary, Move)).Storage, _grain);
        Assert.Equal(100, (await ReadAsync((await RollAsync(Serializers.Binary, Done)).Storage, _grain)).State!.Get());
        Assert.Contains(4685, _events.Ids);
    }

    [Fact]
    public async Task A_serializer_that_reads_both_forms_ends_a_move_that_has_begun_with_JSON()
    {
        var early = Storages.NewGrain();
        await _cluster.Old.WriteStateAsync("money", early, new GrainState<Wallet>(new() { Owner = "ada" }));
        await PayAsync(_cluster.Old, _grain, 100);
        await CopyAsync(await RollAsync(Serializers.Json(), Prepare, Move), early);

        await CopyAsync(await RollAsync(new BothForms(), Move), early, _grain);

        var done = (await RollAsync(new BothForms(), Done)).Storage;
        Assert.Equal("ada", (await ReadAsync(done, early)).State!.Owner);
        Assert.Equal(100, (await ReadAsync(done, _grain)).State!.Get());
    }

    [Fact]
    public async Task Many_refusals_keep_the_record_small_and_one_job_ends_them()
    {
        var grains = Enumerable.Range(0, RefusedStates.NamedMax + 20).Select(_ => Storages.NewGrain()).ToArray();
        await Task.WhenAll(grains.Select(grain => PayAsync(_cluster.Old, grain, 1)));
        var moving = await RollAsync(Serializers.Json(), Prepare, Move);
        foreach (var grain in grains)
        {
            await Assert.ThrowsAsync<OrleansException>(() => ReadAsync(moving.Storage, grain));
        }

        Assert.Equal(RefusedStates.NamedMax + 1, (await moving.RecordAsync()).Copies.Count);
        await CopyAsync(await RollAsync(Serializers.Binary, Move), grains);

        Assert.Equal(["job"], (await (await RollAsync(Serializers.Binary, Done)).RecordAsync()).Copies.Keys);
    }

    [Fact]
    public async Task A_refusal_beside_a_silo_in_Done_lets_no_further_one_start()
    {
        await PayAsync(_cluster.Old, _grain, 100);
        var moving = await RollAsync(Serializers.Json(), Prepare, Move);
        await moving.CopyNothingAsync();
        await _cluster.StartAsync(Done);

        await Assert.ThrowsAsync<OrleansException>(() => ReadAsync(moving.Storage, _grain));

        await AssertFailsAsync<OrleansConfigurationException>("4685", () => RollAsync(Serializers.Json(), Done));
        await AssertFailsAsync<OrleansConfigurationException>("4685", () => RollAsync(Serializers.Json(), None));
    }

    [Fact]
    public async Task A_write_that_would_lose_a_field_is_refused_and_changes_nothing()
    {
        var moving = await RollAsync(Serializers.Json(), Prepare, Move);
        await PayAsync(moving.Storage, _grain, 0);
        var before = (await ReadAsync(moving.Storage, _grain)).ETag;

        await AssertFailsAsync<OrleansException>("Wallet._balance", () => PayAsync(moving.Storage, _grain, 5));

        Assert.Equal(before, (await ReadAsync(moving.Storage, _grain)).ETag);
        await CopyAsync(moving, _grain);
        await AssertFailsAsync<OrleansConfigurationException>("forget", () => RollAsync(Serializers.Json(), Done));
    }

    [Fact]
    public async Task An_activation_from_before_the_switch_does_not_copy_its_state_with_a_loss()
    {
        await PayAsync(_cluster.Old, _grain, 100);
        var prepared = await RollAsync(Serializers.Json(), Prepare);
        var state = await ReadAsync(prepared.Storage, _grain);
        Assert.Contains(4684, _events.Ids);
        await _cluster.StartAsync(Move);

        await AssertFailsAsync<OrleansException>(
            "stays in the source", () => prepared.Storage.WriteStateAsync("money", _grain, state));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task Fields_that_the_source_has_not_kept_either_refuse_nothing(bool isShown, bool isJson)
    {
        var source = isJson ? Serializers.Json() : Serializers.Binary;
        (_cluster.Old.Serializer, _cluster.Old.Shown) = (() => source, isShown ? source : null);
        await _cluster.Old.WriteStateAsync("label", _grain, new GrainState<Label>(new() { Text = "a" }));
        var (moving, state) = (await RollAsync(Serializers.Json(), Prepare, Move), new GrainState<Label>(new()));

        await moving.Storage.ReadStateAsync("label", _grain, state);
        state.State!.Text += state.State.Shout();
        await moving.Storage.WriteStateAsync("label", _grain, state);

        await moving.Storage.ReadStateAsync("label", _grain, state);
        Assert.Equal("aA", state.State!.Text);
        Assert.Empty((await moving.RecordAsync()).Copies);
    }

    [Fact]
    public async Task A_late_write_to_the_source_excuses_no_field()
    {
        await PayAsync(_cluster.Old, _grain, 100);
        var moving = await RollAsync(Serializers.Json(), Prepare, Move);
        _cluster.Old.Once("after read", () => PayAsync(_cluster.Old, _grain, 1));

        await Assert.ThrowsAsync<InconsistentStateException>(() => ReadAsync(moving.Storage, _grain));

        await AssertFailsAsync<OrleansException>("Wallet._balance", () => ReadAsync(moving.Storage, _grain));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_record_tells_an_import_whether_payloads_can_be_copied_as_they_are(bool isJson)
    {
        _cluster.Old.Shown = Serializers.Json();
        var silo = await RollAsync(isJson ? Serializers.Json() : Serializers.Binary, Prepare);

        await silo.Parts.Watch.LookAsync(default);

        Assert.Equal(!isJson, (await silo.RecordAsync()).Converts);
    }

    private static async Task<GrainState<Wallet>> ReadAsync(IGrainStorage storage, GrainId grain)
    {
        var state = new GrainState<Wallet>(new());
        await storage.ReadStateAsync("money", grain, state);
        return state;
    }

    private static async Task PayAsync(IGrainStorage storage, GrainId grain, int amount)
    {
        var state = await ReadAsync(storage, grain);
        state.State!.Add(amount);
        await storage.WriteStateAsync("money", grain, state);
    }

    private static Task<GrainStateCopyResult> CopyAsync(MoveSilo silo, params GrainId[] grains) =>
        new GrainStateMover(_ => silo.Parts, NullLogger.Instance)
            .CopyAsync<Wallet>("job", "money", grains.ToAsyncEnumerable());

    private static async Task AssertFailsAsync<T>(string reason, Func<Task> step)
        where T : Exception =>
        Assert.Contains(reason, (await Assert.ThrowsAsync<T>(step)).Message, StringComparison.Ordinal);

    private async Task<MoveSilo> RollAsync(IGrainStorageSerializer serializer, params MovePhase[] phases)
    {
        MoveSilo? silo = null;
        foreach (var phase in phases)
        {
            _cluster.LeaveAll();
            silo = await _cluster.StartAsync(phase, options => options.GrainStorageSerializer = serializer);
        }

        return silo!;
    }

    /// <summary>JSON loses its balance.</summary>
    [GenerateSerializer]
    public sealed class Wallet
    {
        [Id(0)]
        private int _balance;

        [Id(1)]
        public string? Owner { get; set; }

        public void Add(int amount) => _balance += amount;

        public int Get() => _balance;
    }

    /// <summary>Has a cache that JSON fills as it writes, and a value that differs in each instance.</summary>
    [GenerateSerializer]
    public sealed class Label
    {
        [NonSerialized]
        private readonly Guid _instance = Guid.NewGuid();

        [NonSerialized]
        private string? _upper;

        [Id(0)]
        public string Text { get; set; } = "";

        public int Length => Shout().Length;

        public string Shout() => _upper ??= Text.ToUpperInvariant();

        public override string ToString() => $"{_instance}";
    }

    /// <summary>The serializer that docs/reference/moving.md recommends.</summary>
    private sealed class BothForms : IGrainStorageSerializer
    {
        public BinaryData Serialize<T>(T? input) => Serializers.Binary.Serialize(input);

        public T? Deserialize<T>(BinaryData input) =>
            (input.ToMemory().Span is [(byte)'{' or (byte)'[', ..] ? Serializers.Json() : Serializers.Binary)
            .Deserialize<T>(input);
    }
}
