using CasPaxos.Copies;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Copies;

namespace CasPaxos.Registers.Membership;

/// <summary>
/// Gives the new node of a change its positions in the journals of the nodes that stay (rule M20). After any failure it
/// gives none, and the node compares all rows when the change has ended. One step at a time.
/// </summary>
internal sealed class NodeSeeder(MembershipOptions options, TimeProvider time)
{
    /// <summary>A rewrite ends with a quorum, so its accept may still be on the way to the new node.</summary>
    private const int LastLooks = 5;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly List<Seeding> _peers = [];
    private (IJournaledStore Store, Guid Opening, Configuration Configuration) _target;

    /// <summary>Call it after the installs of a step.</summary>
    public void OnCopied(ChangeStep step, StepRows rows, List<AgreedRow> held)
    {
        if (rows.Route is { Positions: [_, ..] positions, Target: { } target })
        {
            _target = (target.Store, target.Ticket.Opening, step.Configuration);
            _peers.Clear();
            _peers.AddRange(positions.Select(one => new Seeding(step.Configuration.Epoch, one.Slot, one.Position)));
        }

        _peers.RemoveAll(peer => rows.Pages.Find(one => one.Slot == peer.Source).Page is not { } page
            || !peer.TryAdd(step, [.. RowHeads.Of(page)], page.Complete));
        _peers.ForEach(peer => peer.Confirm(held.Select(static one => one.Row)));
    }

    /// <summary>Call it after the rewrites of a step, and before the step is recorded.</summary>
    public async Task OnRewrittenAsync(CancellationToken stop)
    {
        using var patience = RunningTime.Limit(options.NodePatience, stop);
        try
        {
            await Task.WhenAll(_peers.Select(peer => ConfirmAsync(peer, patience.Token)));
            _peers.RemoveAll(static peer => peer.IsListed);
        }
        catch (Exception failure) when (StepReader.IsSilence(failure, stop))
        {
            _peers.Clear();
        }
    }

    private async Task ConfirmAsync(Seeding peer, CancellationToken stop)
    {
        var (store, opening, configuration) = _target;
        for (var look = 0; peer.Unconfirmed.Count > 0 && look < (peer.IsListed ? LastLooks : 1); look++)
        {
            await Task.Delay(look * Pause, time, stop);
            peer.Confirm(await RowHeads.ReadAsync(store, configuration.Epoch, peer.Unconfirmed, stop));
        }

        // A node that has restarted may have done so from an old copy of its disk.
        if (peer.Position is { } position && (await store.BeginInstallAsync(stop)).Opening == opening)
        {
            await store.WritePositionAsync(configuration.Incarnations[peer.Source], position, stop);
        }
    }
}
