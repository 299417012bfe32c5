using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using static CasPaxos.Orleans.OrleansInternals;

namespace CasPaxos.Orleans.Streams.Tests;

public sealed class SuccessorConnectionTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_eviction_of_a_silo_does_not_cut_the_connection_to_its_successor(bool isWatched)
    {
        var store = new TestStore.Memory();
        await using var first = await new SingleSilo(store).StartAsync();
        await using var successor = await new SingleSilo(store) { Primary = first }.StartAsync();
        var address = successor.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress;

        // Orleans would know an earlier generation to be dead, and not connect.
        var dead = SiloAddress.New(address.Endpoint, address.Generation + 1);
        var manager = first.Services.GetRequiredService(typeof(IClusterClient).Assembly.GetType(SiloLinks.Manager)!);
        var pending = Call("GetConnection", dead);
        var opening = (Task)pending.GetType().GetMethod(nameof(ValueTask.AsTask))!.Invoke(pending, [])!;
        await opening;
        var connection = Calls.Read(opening, "Result")!;

        // Without the watch, the test shows that Orleans still has this fault.
        if (isWatched)
        {
            first.Services.GetServices<ILifecycleParticipant<ISiloLifecycle>>().OfType<SuccessorConnections>().Single()
                .SiloStatusChangeNotification(dead, SiloStatus.Dead);
            await Eventually.HoldsAsync(
                () => Task.FromResult(!((List<SiloAddress>)Call("GetConnectedAddresses")).Contains(dead)));
        }

        await (Task)Call("CloseAsync", dead);

        Assert.Equal(address, Calls.Read(connection, SiloLinks.Peer));
        Assert.Equal(isWatched, Calls.Read(connection, "IsValid"));

        object Call(string method, params object[] arguments) =>
            manager.GetType().GetMethod(method)!.Invoke(manager, arguments)!;
    }
}
