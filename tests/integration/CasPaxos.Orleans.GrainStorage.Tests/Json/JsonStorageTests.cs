using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Newtonsoft.Json.Converters;
using Orleans.Serialization;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>What the storage does with the default serializer, and with one of the application.</summary>
public sealed class JsonStorageTests : IDisposable
{
    private readonly RecordingLogger _log = new();
    private readonly IRegisterClient _registers = new MemoryCluster().Client();
    private readonly GrainId _grain = Storages.NewGrain();
    private readonly List<IHost> _hosts = [];

    [Fact]
    public async Task A_refused_write_names_the_member_and_changes_nothing()
    {
        var storage = Open();
        var state = new GrainState<Box<object>>(new() { Value = "sound" });
        await storage.WriteStateAsync("state", _grain, state);

        state.State!.Value = new Unlisted();
        var failure = await Assert.ThrowsAsync<ArgumentException>(
            () => storage.WriteStateAsync("state", _grain, state));

        Assert.Contains("Box<Object>.Value cannot be stored", failure.Message);
        Assert.Equal("sound", (await ReadAsync<Box<object>>(storage)).State!.Value);
    }

    [Fact]
    public async Task A_grain_that_has_arrived_without_a_read_keeps_unknown_members()
    {
        await StoreAsync("""{"Floor":1,"Phone":"47"}""");
        var read = await ReadAsync<Address>(Open());

        await Open().WriteStateAsync("state", _grain, new GrainState<Address>(new() { Floor = 2 }, read.ETag!));

        Assert.EndsWith("""Floor":2,"Phone":"47"}""", await LoadAsync());
        Assert.Contains(4030, _log.Ids);
    }

    [Fact]
    public async Task A_clear_ends_unknown_members()
    {
        await StoreAsync("""{"Phone":"47"}""");
        var storage = Open();
        var state = await ReadAsync<Address>(storage);

        await storage.ClearStateAsync("state", _grain, state);
        await storage.WriteStateAsync("state", _grain, state);

        Assert.DoesNotContain("Phone", await LoadAsync());
    }

    [Fact]
    public async Task A_switch_to_the_binary_serializer_does_not_drop_an_unknown_member()
    {
        await StoreAsync("""{"Phone":"47"}""");
        var storage = Open(serializer: StateSerializer.Binary);
        var state = await ReadAsync<TestState>(storage);

        var failure = await Assert.ThrowsAsync<ArgumentException>(
            () => storage.WriteStateAsync("state", _grain, state));

        Assert.Contains("[RemovedMembers(\"Phone\")]", failure.Message);
    }

    [Fact]
    public async Task Settings_of_the_application_are_used_as_they_are_and_a_loss_is_named()
    {
        var storage = Open(WithConverter);
        var state = new Box<Stack<DayOfWeek>> { Value = new([DayOfWeek.Monday, DayOfWeek.Friday]) };

        await storage.WriteStateAsync("state", _grain, new GrainState<Box<Stack<DayOfWeek>>>(state));

        var own = _hosts[0].Services.GetRequiredService<IGrainStorageSerializer>();
        Assert.Equal($"{own.Serialize(state)}", await LoadAsync());
        Assert.Contains(4016, _log.Ids);
    }

    [Fact]
    public async Task Each_write_that_such_settings_cannot_read_fails()
    {
        var storage = Open(WithConverter);
        var state = new GrainState<Box<IReadOnlyList<int>>>(new() { Value = new List<int> { 1 } });
        await storage.WriteStateAsync("state", _grain, state);

        state.State!.Value = [.. state.State.Value!, 2];
        await Assert.ThrowsAsync<ArgumentException>(() => storage.WriteStateAsync("state", _grain, state));
        var again = await Assert.ThrowsAsync<ArgumentException>(() => storage.WriteStateAsync("state", _grain, state));

        Assert.Contains("ToList()", again.Message);
        Assert.Equal([1], (await ReadAsync<Box<IReadOnlyList<int>>>(storage)).State!.Value!);
    }

    [Fact]
    public async Task A_plain_class_is_written_without_a_read()
    {
        var storage = Open();
        await storage.WriteStateAsync("state", Storages.NewGrain(), new GrainState<Passed<Counted>>(new(new())));
        var before = Counted.Instances;

        await storage.WriteStateAsync("state", _grain, new GrainState<Passed<Counted>>(new(new())));

        Assert.Equal(before + 1, Counted.Instances);
    }

    public void Dispose()
    {
        _hosts.ForEach(host => host.Dispose());
        _log.Dispose();
    }

    internal static CasPaxosGrainStorage Open(
        IServiceProvider services, IRegisterClient registers, CasPaxosGrainStorageOptions options)
    {
        options.GrainStorageSerializer ??= services.GetRequiredService<IGrainStorageSerializer>();
        options.Timeout = Storages.Ample;
        return ActivatorUtilities.CreateInstance<CasPaxosGrainStorage>(
            services, "test", Storages.ServiceName, options, registers, new StateCodec(options, registers, services));
    }

    internal static async Task StoreAsync(IRegisterClient registers, GrainId grain, string json) =>
        Assert.IsType<Outcome.Applied>(
            await registers.PutAsync(KeyOf(grain).Register, JsonBuild.RecordOf(json).Encode(packs: false)));

    internal static async Task<string> LoadAsync(IRegisterClient registers, GrainId grain)
    {
        var found = Assert.IsType<Outcome.Applied>(await registers.GetAsync(KeyOf(grain).Register));
        return BinaryBuild.TextOf(GrainStateRecord.Decode(KeyOf(grain), found.Current.Payload));
    }

    private static GrainStateKey KeyOf(GrainId grain) =>
        GrainStateKey.Of("grains", Storages.ServiceName, grain, "state");

    private static void WithConverter(OrleansJsonSerializerOptions options) =>
        options.JsonSerializerSettings.Converters.Add(new StringEnumConverter());

    private CasPaxosGrainStorage Open(
        Action<OrleansJsonSerializerOptions>? settings = null, StateSerializer serializer = StateSerializer.Default)
    {
        _hosts.Add(JsonBuild.NewHost(builder =>
        {
            builder.Logging.AddProvider(_log);
            builder.Services.Configure(settings ?? (_ => { }));
        }));
        return Open(_hosts[^1].Services, _registers, new() { Serializer = serializer });
    }

    private async Task<GrainState<T>> ReadAsync<T>(CasPaxosGrainStorage storage)
    {
        var state = new GrainState<T>();
        await storage.ReadStateAsync("state", _grain, state);
        return state;
    }

    private Task StoreAsync(string json) => StoreAsync(_registers, _grain, json);

    private Task<string> LoadAsync() => LoadAsync(_registers, _grain);

    private sealed class Counted
    {
        public Counted() => Instances++;

        public static int Instances { get; private set; }

        public List<int> Items { get; private set; } = [];
    }
}
