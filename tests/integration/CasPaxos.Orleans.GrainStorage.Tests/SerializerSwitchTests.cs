using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>
/// Storages of one silo share their registers, like the silos before and after a change of the setting.
/// </summary>
[Collection(SharedDatabasesTests.Name)]
public sealed class SerializerSwitchTests(SharedDatabases databases)
{
    [Fact]
    public async Task States_are_converted_at_their_next_write_in_both_directions_and_never_lose_a_member()
    {
        SharedDatabases.Need();
        await using var cluster = await StorageCluster.StartAsync(databases.ConnectionStrings, 1, service: true);
        var services = cluster.Silo;
        var json = services.GetRequiredService<IGrainStorage>();
        var binary = CasPaxosGrainStorageFactory.Create(
            services, "binary", new() { BinaryGrainTypes = { nameof(ListenerGrain) } });
        var (grain, other) = (GrainId.Create("listener", "1"), GrainId.Create("other", "1"));
        var lines = Enumerable.Range(0, 20_000).Select(i => new Posting($"line {i}", i, default)).ToList();

        await json.WriteStateAsync("s", grain, new GrainState<Invoice>(new() { Lines = lines }));
        var packedJson = await ReadStoredAsync(grain);
        await RewriteAsync<Invoice>(binary, grain);
        await binary.WriteStateAsync("s", other, new GrainState<Invoice>(new()));
        var (packedBinary, small) = (await ReadStoredAsync(grain), await ReadStoredAsync(other));
        var listed = await services.GetRequiredService<IGrainStateLister>()
            .ListAsync<Invoice>(new GrainStateQuery(grain.Type, "s")).SingleAsync();
        var back = await RewriteAsync<Invoice>(json, grain);

        byte[][] stored = [packedJson, packedBinary, small, await ReadStoredAsync(grain)];
        Assert.Equal(["0208", "020C", "0100", "0208"], stored.Select(value => Convert.ToHexString(value[..2])));
        Assert.InRange(packedJson.Length, 1, GrainStateRecord.Parse(new("k"), packedJson).Length / 10);
        Assert.Equal([lines, lines], [listed.State.Lines, back.Lines]);

        var (forgetful, secret) = (GrainId.Create("listener", "2"), GrainId.Create("listener", "3"));
        await json.WriteStateAsync("s", forgetful, new GrainState<Forgetful>(new() { Note = "kept" }));
        await binary.WriteStateAsync("s", secret, new GrainState<NotForJson>(new() { Note = "kept" }));
        var there = await Assert.ThrowsAsync<ArgumentException>(() => RewriteAsync<Forgetful>(binary, forgetful));
        var home = await Assert.ThrowsAsync<ArgumentException>(() => RewriteAsync<NotForJson>(json, secret));

        Assert.Contains("Forgetful.Note", there.Message, StringComparison.Ordinal);
        Assert.Contains("NotForJson.Note", home.Message, StringComparison.Ordinal);
        Assert.Equal("kept", (await RewriteAsync<Forgetful>(json, forgetful)).Note);
        Assert.Equal("kept", (await RewriteAsync<NotForJson>(binary, secret)).Note);

        async Task<byte[]> ReadStoredAsync(GrainId id) => ((Outcome.Applied)await services
            .GetRequiredService<IRegisterClient>()
            .GetAsync(GrainStateKey.Of("grains", cluster.ServiceId, id, "s").Register))
            .Current.Payload.ToArray();
    }

    [Fact]
    public async Task References_to_grains_are_shown_and_read_with_both_formats_of_shapes()
    {
        SharedDatabases.Need();
        await using var cluster = await StorageCluster.StartAsync(databases.ConnectionStrings, 1, service: false);
        var build = new BinaryBuild(services: cluster.Silo);
        var grains = Enumerable.Range(0, 4).Select(i => cluster.Client.GetGrain<IBankGrain>(i)).ToList();
        var state = (grains[0], (object)grains[1], (GrainReference)grains[2], new Holder<IBankGrain>(grains[3]));

        GrainStateRecord[] records = [build.Write(state), build.Write(state, format: 1)];

        Assert.All(records, record => Assert.Equal(state, build.Read(state.GetType(), record)));
        Assert.All(records, record => Assert.Empty(build.Inspector.Inspect(state.GetType(), record.Payload)));
        Assert.Equal(5, BinaryBuild.TextOf(records[0]).Split("""{"Id":{"Type":"bank","Key":""").Length);
    }

    [Fact]
    public async Task A_limit_applies_to_the_unpacked_size()
    {
        SharedDatabases.Need();
        await using var cluster = await StorageCluster.StartAsync(
            databases.ConnectionStrings, 1, service: false, configure: options => options.ValueBytesMax = 8192);
        var storage = cluster.Silo.GetRequiredService<IGrainStorage>();
        var state = new GrainState<string>(new string('x', 8000));
        var grain = Storages.NewGrain();
        await storage.WriteStateAsync("s", grain, state);
        state.State = new string('x', 9000);

        var refusal = await Assert.ThrowsAsync<ArgumentException>(() => storage.WriteStateAsync("s", grain, state));

        Assert.Contains("8192", refusal.Message, StringComparison.Ordinal);
    }

    private static async Task<T> RewriteAsync<T>(IGrainStorage storage, GrainId grain)
    {
        var state = new GrainState<T>();
        await storage.ReadStateAsync("s", grain, state);
        await storage.WriteStateAsync("s", grain, state);
        return state.State!;
    }
}

[GenerateSerializer]
public sealed class NotForJson
{
    [Id(0), Newtonsoft.Json.JsonIgnore]
    public string? Note { get; set; }
}
