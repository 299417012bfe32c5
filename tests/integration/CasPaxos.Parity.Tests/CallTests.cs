using CasPaxos.Testing;

namespace CasPaxos.Parity.Tests;

/// <summary>The kinds of calls, from an external client and from the client in a silo.</summary>
public abstract class CallTests(SharedCluster shared)
{
    public static TheoryData<Caller> Callers => [.. Enum.GetValues<Caller>()];

    [Theory]
    [MemberData(nameof(Callers))]
    public async Task Large_long_and_deep_arguments_arrive(Caller caller)
    {
        var desk = await DeskAsync(caller);
        var bytes = System.Security.Cryptography.RandomNumberGenerator.GetBytes(5_000_000);
        var objects = Enumerable.Range(0, 20_000).Select(number => new Balance { Amount = number }).ToList();
        var deep = Enumerable.Range(0, 100).Aggregate<int, object>("core", (inner, _) => new List<object> { inner });

        Assert.True((await desk.EchoAsync(bytes)).AsSpan().SequenceEqual(bytes));
        Assert.Equal(Enumerable.Range(0, 20_000), (await desk.EchoAsync(objects)).Select(each => each.Amount));
        Assert.Equal(100, DepthOf(await desk.EchoAsync(deep)));
    }

    [Theory]
    [MemberData(nameof(Callers))]
    public async Task The_request_context_arrives_and_an_exception_returns(Caller caller)
    {
        var desk = await DeskAsync(caller);
        var roles = Enumerable.Range(0, 500).Select(number => $"role {number}").ToList();
        RequestContext.Set("roles", roles);

        Assert.Equal(roles, await desk.ContextAsync("roles"));
        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => desk.FailAsync("closed"));
        Assert.Equal("closed", failure.Message);
    }

    [Theory]
    [MemberData(nameof(Callers))]
    public async Task A_one_way_call_writes_a_state(Caller caller)
    {
        var desk = await DeskAsync(caller);
        var note = (await shared.GetAsync()).Client.GetGrain<INoteGrain>(desk.GetPrimaryKeyString());

        await desk.PostAsync("posted");

        Assert.Equal((true, "posted"), await Eventually.ReachedAsync(note.ReadAsync, read => read.Exists));
    }

    [Theory]
    [MemberData(nameof(Callers))]
    public async Task A_stateless_worker_writes_a_state(Caller caller)
    {
        var grains = (await shared.GetAsync()).ClientOf(caller);
        var key = Cluster.NewKey();

        await grains.GetGrain<IClerkGrain>(0).FileAsync(key, "filed");

        Assert.Equal((true, "filed"), await grains.GetGrain<INoteGrain>(key).ReadAsync());
    }

    [Theory]
    [MemberData(nameof(Callers))]
    public async Task An_asynchronous_sequence_arrives_in_order(Caller caller)
    {
        var desk = await DeskAsync(caller);

        Assert.Equal(Enumerable.Range(0, 250), await desk.CountAsync(250).ToListAsync());
        Assert.Equal([0, 1], await desk.CountAsync(250).Take(2).ToListAsync());
    }

    [Theory]
    [MemberData(nameof(Callers))]
    public async Task A_cancellation_reaches_the_grain(Caller caller)
    {
        var desk = await DeskAsync(caller);
        using var ofCall = new CancellationTokenSource();
        using var ofSequence = new CancellationTokenSource();
        using var ofGrain = new GrainCancellationTokenSource();

        await CancelAsync(desk, desk.WaitAsync(ofCall.Token), ofCall.CancelAsync);
        await CancelAsync(desk, desk.CountAsync(0, ofSequence.Token).ToListAsync().AsTask(), ofSequence.CancelAsync);
        await CancelAsync(desk, desk.WaitWithGrainTokenAsync(ofGrain.Token), ofGrain.Cancel);
    }

    [Theory]
    [MemberData(nameof(Callers))]
    public async Task The_management_grain_lists_all_silos(Caller caller)
    {
        var cluster = await shared.GetAsync();

        var hosts = await cluster.ClientOf(caller).GetGrain<IManagementGrain>(0).GetHosts(onlyActive: true);

        Assert.Equal(cluster.Addresses.Order(), hosts.Keys.Order());
    }

    [Fact]
    public async Task The_grain_service_of_every_silo_writes_a_state()
    {
        var cluster = await shared.GetAsync();
        var key = Cluster.NewKey();

        await cluster.Client.GetGrain<IRoomGrain>(key).SignAsync([.. cluster.Addresses], key);

        foreach (var silo in cluster.Addresses)
        {
            Assert.Equal((true, $"{silo}"), await cluster.Client.GetGrain<INoteGrain>($"{key}{silo}").ReadAsync());
        }
    }

    private static int DepthOf(object value) => value is List<object> list ? 1 + DepthOf(list[0]) : 0;

    private static async Task CancelAsync(IDeskGrain desk, Task call, Func<Task> cancel)
    {
        await Eventually.ReachedAsync(desk.WaitingAsync, waiting => waiting == 1);
        await cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
        await Eventually.ReachedAsync(desk.WaitingAsync, waiting => waiting == 0);
    }

    /// <summary>Returns a grain that is not on the silo of the co-hosted client.</summary>
    private async Task<IDeskGrain> DeskAsync(Caller caller)
    {
        var cluster = await shared.GetAsync();
        return await cluster.PlaceAsync(cluster.ClientOf(caller).GetGrain<IDeskGrain>(Cluster.NewKey()), 1);
    }

    [Collection(nameof(Nodes))]
    public sealed class OnNodes(Nodes nodes) : CallTests(nodes);

    [Collection(nameof(Teams))]
    [Trait("Category", "Slow")]
    public sealed class OnTeams(Teams teams) : CallTests(teams);

    [Collection(nameof(Databases))]
    [Trait("Category", "Slow")]
    public sealed class OnDatabases(Databases databases) : CallTests(databases);

    [Collection(nameof(TextJsonNodes))]
    [Trait("Category", "Slow")]
    public sealed class WithTextJson(TextJsonNodes nodes) : CallTests(nodes);

    [Collection(nameof(BinaryNodes))]
    [Trait("Category", "Slow")]
    public sealed class WithBinary(BinaryNodes nodes) : CallTests(nodes);

    [Collection(nameof(AdoNet))]
    [Trait("Category", "Slow")]
    public sealed class OnAdoNet(AdoNet adoNet) : CallTests(adoNet);
}
