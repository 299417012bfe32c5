using CasPaxos.Coordination;
using CasPaxos.Coordination.Watches;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Service;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Coordinating;

/// <summary>Follows registers by the proposers of this silo, and by the notices of the acceptor grains.</summary>
internal sealed class SiloWatchSource(ProcessContext process, SiloRegisters registers, RegisterHost stores)
    : WatchSource(process)
{
    private readonly Subscriptions _subscriptions = new(
        process,
        () => stores.IsOpen ? registers.Configuration : null,
        (configuration, slot) => Enumerable.Range(0, registers.Stripes)
            .Select(stripe => (NoticePoll)registers.FindAcceptor(configuration, slot, stripe).PollAsync));

    public override bool HasNotices => true;

    protected override RegisterClient? Proposers => stores.IsOpen ? registers.Client : null;

    public override Task FollowAsync(WatchTarget target, WatchHub hub, CancellationToken until)
    {
        _subscriptions.Add(target, hub, until);
        return base.FollowAsync(target, hub, until);
    }
}
