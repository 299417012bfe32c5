using Orleans.Placement;

namespace CasPaxos.Orleans.Chaos;

/// <summary>A grain without a state, for <see cref="ZoneClients"/>.</summary>
internal interface IEchoGrain : IGrainWithIntegerKey
{
    Task PingAsync();
}

[RandomPlacement]
internal sealed class EchoGrain : Grain, IEchoGrain
{
    public Task PingAsync() => Task.CompletedTask;
}
