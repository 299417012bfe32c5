using CasPaxos.Coordination;
using CasPaxos.Orleans;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Metadata;

namespace CasPaxos.Client.Tests;

/// <summary><c>caspaxos unfence</c> beside a silo whose grains have a single activation.</summary>
public sealed class UnfenceGrainTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Only_idle_grains_without_a_state_lose_their_fences_and_all_grains_go_on()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var slots = await PostgresTestCluster.ShareAsync(slots: 1);
        await using var silo = await AdoNetSource.StartSiloAsync(silo => silo
            .AddCasPaxos((CasPaxosOptions options) =>
            {
                options.Slots.Add(new() { ConnectionString = slots.ConnectionStrings[0] });
                options.Timeout = TimeSpan.FromMinutes(1);
                options.Coordination = new() { SessionDuration = TimeSpan.FromMinutes(10) };
            })
            .Configure<GrainCollectionOptions>(static options => options.ActivationTimeout = TimeSpan.FromHours(1))
            .ConfigureServices(static services => services.AddSingleton<IGrainPropertiesProvider, SoleNotes>())
            .AddCasPaxosGrainStorageAsDefault(
                static options => (options.DeleteStateOnClear, options.Timeout) = (true, TimeSpan.FromMinutes(1))));
        var grains = Enumerable.Range(0, 4).Select(key => silo.Client.GetGrain<ISoleNoteGrain>(key)).ToList();
        var (unwritten, cleared, written, active) = (grains[0], grains[1], grains[2], grains[3]);
        await Task.WhenAll(unwritten.GetAsync(), cleared.SetAsync("gone"), written.SetAsync("kept"), active.GetAsync());
        await cleared.ClearAsync();
        await Task.WhenAll(grains[..3].Select(EndAsync));

        Assert.Contains("2 removed, 1 in use", await UnfenceAsync());
        Assert.Contains("0 removed, 1 in use", await UnfenceAsync());

        Assert.Equal(("kept", true), await written.GetAsync());
        await Task.WhenAll(grains.Select(static grain => grain.SetAsync("again")));
        await Task.WhenAll(grains.Select(EndAsync));
        Assert.Contains("4 removed, 0 in use", await UnfenceAsync("--existing", "--dry-run")); // All are fenced again.

        async Task EndAsync(ISoleNoteGrain grain)
        {
            var (name, locks) = (await grain.EndAsync(), silo.Silos[0].ServiceProvider.GetService<Coordinator>()!);
            await Eventually.HoldsAsync(async () => await locks.ReadLockAsync(name) is []);
        }

        async Task<string> UnfenceAsync(params string[] options) => (await Cli.RunAsync(
            ["unfence", "--prefix", "grains/", "--direct", slots.ConnectionStrings[0], .. options])).ToString();
    }
}

/// <summary>A note with a single activation.</summary>
public interface ISoleNoteGrain : INoteGrain, IGrainWithIntegerKey
{
    /// <summary>Deactivates the grain, and returns the name of its lock.</summary>
    Task<string> EndAsync();
}

/// <summary>Gives the class its attribute on one silo. The other silos of this project would refuse it.</summary>
internal sealed class SoleNotes(IServiceProvider services) : IGrainPropertiesProvider
{
    public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        if (grainClass == typeof(SoleNoteGrain))
        {
            new SingleActivationAttribute().Populate(services, grainClass, grainType, properties);
        }
    }
}

internal sealed class SoleNoteGrain([PersistentState("sole")] IPersistentState<Note> state)
    : NoteGrain(state), ISoleNoteGrain
{
    public Task<string> EndAsync()
    {
        DeactivateOnIdle();
        return Task.FromResult(GrainContext.GetFencingToken()!.LockName);
    }
}
