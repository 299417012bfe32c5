using CasPaxos.Orleans;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Concurrency;
using Orleans.Configuration;
using Orleans.Runtime.Placement;
using Orleans.Storage;

namespace CasPaxos.Coordination.Tests;

/// <summary>Two clusters share their registers, so that Orleans really activates a grain twice.</summary>
[Collection(nameof(Silos))]
public sealed class SingleActivationTests(Silos silos)
{
    private readonly string _id = $"{Guid.NewGuid():N}";

    private Coordinator Admin => silos.Get<Coordinator>(0);

    private ISoleGrain Grain => silos.Get<IGrainFactory>(-1).GetGrain<ISoleGrain>(_id);

    [Fact]
    public async Task A_second_activation_waits_and_after_its_read_the_first_cannot_write()
    {
        var first = FencingToken.Parse(await Grain.TermAsync());
        await using var rival = await silos.StartRivalAsync(TimeSpan.FromHours(1));
        var twin = rival.Client.GetGrain<ISoleGrain>(_id);
        var second = twin.TermAsync();
        await Eventually.HoldsAsync(async () => await Admin.ReadLockAsync(first.LockName) is [_, _]);
        Assert.Equal((1, false), (await Grain.AddAsync(), second.IsCompleted));

        await Admin.ForceReleaseAsync(first.LockName); // The first one does not learn of it for a long time.

        Assert.True(FencingToken.Parse(await second).Number > first.Number);
        Assert.Contains("fenced", (await Assert.ThrowsAsync<InconsistentStateException>(Grain.AddAsync)).Message);
        Assert.Equal(2, await twin.AddAsync());
        SoleGrain.Contexts[await second].Deactivate(default);

        // The rival's release sends no notice to these silos, and they make no periodic reads.
        await Eventually.HoldsAsync(async () => await Admin.ReadLockAsync(first.LockName) is []);
        Assert.Equal(3, await Grain.AddAsync());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_activation_that_has_lost_its_lock_ends()
    {
        var admin = Admin;
        await using var rival = await silos.StartRivalAsync(TimeSpan.FromSeconds(8));
        var grain = rival.Client.GetGrain<ISoleGrain>(_id);
        var first = await grain.TermAsync();

        await admin.ForceReleaseAsync(FencingToken.Parse(first).LockName);

        await SoleGrain.Contexts[first].Deactivated.WaitAsync(TimeSpan.FromMinutes(3));
        Assert.NotEqual(first, await Grain.TermAsync());
    }

    [Fact]
    public async Task A_large_state_is_fenced_too()
    {
        Assert.Equal(0, await Grain.SwapNotesAsync(1_100_000));
        var first = await Grain.TermAsync();
        SoleGrain.Contexts[first].Deactivate(default);
        await SoleGrain.Contexts[first].Deactivated;
        Assert.Equal(1_100_000, await Grain.SwapNotesAsync(1_200_000));

        var name = FencingToken.Parse(first).LockName;
        await silos.Get<IRegisterClient>(0).WithToken(new(name, long.MaxValue))
            .ExecuteAsync(new($"{name[8..]}/notes"), new Changes.Change.Fence());

        var refusal = await Assert.ThrowsAsync<InconsistentStateException>(() => Grain.SwapNotesAsync(1_300_000));
        Assert.Contains("fenced", refusal.Message);
    }

    [Fact]
    public async Task A_call_is_refused_once_the_lock_is_not_held()
    {
        await SoleGrain.Contexts[await Grain.TermAsync()].GetComponent<LockHandle>()!.ReleaseAsync();

        await Assert.ThrowsAsync<GrainStateUnavailableException>(Grain.AddAsync);

        Assert.Equal(1, await Grain.AddAsync());
    }

    [Fact]
    public async Task A_migration_releases_the_lock_first_and_so_does_an_activation_that_fails()
    {
        SoleGrain.Failing = _id;
        var grain = Grain;
        await Assert.ThrowsAnyAsync<Exception>(grain.AddAsync);
        SoleGrain.Failing = null;
        await Eventually.HoldsAsync(async () => await Record.ExceptionAsync(grain.AddAsync) is null);
        var before = SoleGrain.Contexts[await grain.TermAsync()];

        var target = await MigrateAsync(before);

        Assert.Equal(2, await grain.AddAsync());
        Assert.Equal(target, SoleGrain.Contexts[await grain.TermAsync()].Address.SiloAddress);
    }

    [Fact]
    public async Task A_migration_does_not_bring_old_state_past_another_holder()
    {
        var before = SoleGrain.Contexts[await Grain.TermAsync()];
        var name = before.GetFencingToken()!.LockName;
        await Admin.ForceReleaseAsync(name);
        await using (var rival = await Admin.AcquireAsync(name))
        {
            await Grain.AddAsync();
            await silos.Get<IRegisterClient>(0).WithToken(rival.Token).DeleteAsync(new($"{name[8..]}/count"));
        }

        await MigrateAsync(before);

        await Eventually.HoldsAsync(async () => await Record.ExceptionAsync(Grain.CountAsync) is null);
        Assert.Equal(0, await Grain.CountAsync());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_activation_that_cannot_end_gives_its_lock_up()
    {
        var (admin, hanging) = (Admin, new TaskCompletionSource());
        await using var rival = await silos.StartRivalAsync(TimeSpan.FromHours(1));
        rival.Silo.Get<IOptions<GrainCollectionOptions>>().Value.DeactivationTimeout =
            TimeSpan.FromSeconds(1);
        var grain = rival.Client.GetGrain<ISoleGrain>(_id);
        var context = SoleGrain.Contexts[await grain.TermAsync()];
        context.SetComponent(hanging);

        var call = grain.HangAsync();

        await Eventually.HoldsAsync(async () => await admin.ReadLockAsync(context.GetFencingToken()!.LockName) is []);
        hanging.SetResult();
        await call;
    }

    [Theory]
    [InlineData(typeof(Worker), 10, "stateless worker")]
    [InlineData(typeof(SoleGrain), 3600, "ActivationTimeout")]
    [InlineData(typeof(SoleGrain), 10, "AddCasPaxos")]
    public void A_silo_that_cannot_give_the_guarantee_does_not_start(Type grain, int seconds, string why)
    {
        using var services = new ServiceCollection()
            .Configure<CasPaxosOptions>(options => options.Coordination.SessionDuration = TimeSpan.FromSeconds(seconds))
            .BuildServiceProvider();

        var refusal = Assert.Throws<OrleansConfigurationException>(
            () => new SingleActivationAttribute().Populate(services, grain, default, []));

        Assert.Contains(why, refusal.Message);
    }

    private async Task<SiloAddress> MigrateAsync(IGrainContext context)
    {
        var target = silos.Cluster.Silos.First(silo => !silo.Address.Equals(context.Address.SiloAddress));
        context.Migrate(new() { [IPlacementDirector.PlacementHintKey] = target.Address });
        await context.Deactivated;
        return target.Address;
    }

    [StatelessWorker]
    private sealed class Worker;
}

public interface ISoleGrain : IGrainWithStringKey
{
    [ResponseTimeout("00:03:00")]
    Task<string> TermAsync();

    Task<int> CountAsync();

    Task HangAsync();

    /// <summary>Reads the state again before it writes, so that no ETag can stop it.</summary>
    Task<int> AddAsync();

    /// <summary>Reads another state, replaces it by a text of this length, and returns the former length.</summary>
    Task<int> SwapNotesAsync(int length);
}

[SingleActivation]
public sealed class SoleGrain([PersistentState("count")] IPersistentState<int> count) : Grain, ISoleGrain
{
    /// <summary>All activations, by their terms.</summary>
    public static System.Collections.Concurrent.ConcurrentDictionary<string, IGrainContext> Contexts { get; } = [];

    public static string? Failing { get; set; }

    public override async Task OnActivateAsync(CancellationToken cancellationToken) => Contexts[await TermAsync()] =
        this.GetPrimaryKeyString() == Failing ? throw new InvalidOperationException("As wanted.") : GrainContext;

    public Task<string> TermAsync() => Task.FromResult($"{GrainContext.GetFencingToken()}");

    public Task<int> CountAsync() => Task.FromResult(count.State);

    public async Task<int> SwapNotesAsync(int length)
    {
        var storage = ServiceProvider.GetRequiredService<IGrainStorage>();
        var box = new GrainState<List<string>>([]);
        await storage.ReadStateAsync("notes", this.GetGrainId(), box);
        (var former, box.State) = (box.State!.Sum(static text => text.Length), [new string('x', length)]);
        await storage.WriteStateAsync("notes", this.GetGrainId(), box);
        return former;
    }

    public Task HangAsync()
    {
        DeactivateOnIdle();
        return GrainContext.GetComponent<TaskCompletionSource>()!.Task;
    }

    public async Task<int> AddAsync()
    {
        await count.ReadStateAsync();
        count.State++;
        await count.WriteStateAsync();
        return count.State;
    }
}
