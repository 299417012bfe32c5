using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Coordination.Tests;

/// <summary>A host that stops frees its locks. Their sessions last an hour, so nothing else could.</summary>
[Collection(nameof(Silos))]
public sealed class HostStopTests(Silos silos)
{
    [Theory]
    [InlineData("stopped client")]
    [InlineData("stopped silo")]
    public async Task A_host_that_stops_frees_its_open_handles_and_ends_its_waiters(string name)
    {
        var others = silos.Get<Coordinator>(0);
        await using var rival = await silos.StartRivalAsync(TimeSpan.FromHours(1));
        var client = name is "stopped silo" ? rival.Client : await rival.ConnectAsync(
            static own => own.AddCasPaxos(options => options.Coordination.SessionDuration = TimeSpan.FromHours(1)));
        var locks = client.ServiceProvider.GetRequiredService<IRegisterLock>();
        var handle = await locks.AcquireAsync(name);
        var waiting = locks.AcquireAsync(name);

        await rival.DisposeAsync();

        Assert.NotNull(await others.TryAcquireAsync(name, TimeSpan.FromSeconds(30)));
        Assert.False(handle.IsHeld);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => waiting);
    }
}
