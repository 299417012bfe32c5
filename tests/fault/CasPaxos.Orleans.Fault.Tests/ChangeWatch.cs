using CasPaxos.Grpc;
using CasPaxos.Orleans.Testing;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>Reads the change under way from the stores of the first three nodes.</summary>
internal sealed class ChangeWatch(GrpcCluster stores) : IDisposable
{
    private readonly RegisterClient _registers = new(stores.Configuration, stores.Acceptors);

    public static async Task<ChangeWatch> OpenAsync(GrowingNodes nodes) =>
        new(await TestNodes.OpenAsync([.. nodes.Addresses.Take(3).Select(static one => new Uri(one))]));

    public Task<ChangeProgress?> ReachedAsync(Func<ChangeProgress?, bool> reached) =>
        Eventually.ReachedAsync(() => HandOvers.ReadChangeAsync(_registers), reached);

    public void Dispose() => stores.Dispose();
}
