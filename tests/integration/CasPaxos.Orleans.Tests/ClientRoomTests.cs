using System.Reflection;
using CasPaxos.Registers;
namespace CasPaxos.Orleans.Tests;

/// <summary>The limit of a client's operations in flight.</summary>
public sealed class ClientRoomTests
{
    [Fact]
    public async Task An_operation_on_a_session_is_sent_while_others_wait_for_room()
    {
        var (silo, grains) = (new ScriptedSilo(silo: 1, silos: 1), DispatchProxy.Create<IGrainFactory, OneGrain>());
        ((OneGrain)grains).Grain = silo;
        var client = new GrainRegisterClient(
            grains,
            new() { OperationsMax = 1, Timeout = TimeSpan.FromMinutes(10), ResendAfter = TimeSpan.FromMinutes(5) });
        using var stop = new CancellationTokenSource();
        _ = client.GetAsync(new("in flight"), stop.Token);
        await silo.NextCallAsync();

        _ = client.GetAsync(new("waits"), stop.Token);
        _ = client.GetAsync(new($"{SessionKeys.Prefix}own"), stop.Token);

        Assert.Equal([$"{SessionKeys.Prefix}own"], (await silo.NextCallAsync()).Keys);
        await stop.CancelAsync();
    }

#pragma warning disable CA1852 // The proxy derives from it.
    private class OneGrain : DispatchProxy
#pragma warning restore CA1852
    {
        public object? Grain { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => Grain;
    }
}
