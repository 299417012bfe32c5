using System.Diagnostics;
using CasPaxos.Grpc;
using CasPaxos.Healing;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using CasPaxos.Registers.Healing;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans;

/// <summary>
/// Lets a running node follow its place in the cluster. A member catches up. A spare announces itself. A node whose
/// store has left sets the files aside, so that it can be filled again (rule M16).
/// </summary>
/// <param name="options">The settings of the node.</param>
/// <param name="server">Serves its store.</param>
/// <param name="catchUp">Runs while the node is no spare.</param>
/// <param name="host">The slots, as the membership sees them.</param>
/// <param name="registers">The client for the cluster's own registers.</param>
/// <param name="logger">Is told what happens to the files.</param>
internal sealed partial class NodeRole(
    CasPaxosClusterOptions options,
    NodeServer server,
    NodeCatchUp catchUp,
    RegisterHost host,
    RegisterClient registers,
    ILogger logger)
{
    /// <summary>It can be short, because the run of a member asks nobody.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan AnnounceInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan CleanInterval = TimeSpan.FromMinutes(10);

    private readonly string _address = NodeAddress.Of(new Uri(options.Node!));
    private readonly FormerStores _former = new(TimeSpan.FromDays(1));
    private readonly WaitReasons _reasons = new(TimeProvider.System);
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private string? _volume;
    private TimeSpan _volumeDue;
    private TimeSpan _announceDue;
    private TimeSpan _cleanDue = CleanInterval;

    public BackgroundJob Job =>
        new("node role", Interval, LookAsync) { LogFailure = failure => LogUnfit(failure, failure.Message) };

    /// <summary>The slot of this node's store; null if the store is no member.</summary>
    public int? Slot => server.Slot.Slot is { } own ? host.View.Configuration.FindSlot(own.Incarnation) : null;

    public bool HasMemberAddress => host.View is var view
        && (view.Configuration.Members.Any(member => member.Address == _address)
            || view.Slots.Any(slot => slot?.Address == _address));

    /// <summary>True if no member is at this node, as far as this silo knows, and it may be a spare.</summary>
    private bool IsSpare => options.CanBeSpare && !HasMemberAddress && !IsListed;

    private bool IsListed => Slot is not null;

    /// <summary>Returns the state of the own store, for the health of this silo.</summary>
    public async Task<SlotStatus> StatusAsync(CancellationToken cancellationToken)
    {
        if (IsSpare && server.IsRunning)
        {
            return new SlotStatus(Problem: null);
        }

        // Kubernetes would evict the next member as soon as this one is ready.
        var status = await server.StatusAsync(cancellationToken);
        var isFilled = host.View.Configuration.Members.Count(member => member.Address == _address) <= 1
            && (IsListed || !HasMemberAddress);
        return status.Serves && !isFilled
            ? status with { Problem = "The member at this address has lost its store, and is not replaced yet." }
            : status;
    }

    public void FollowCatchUp()
    {
        if (!IsSpare && server.IsRunning)
        {
            catchUp.Start(host, server.Slot);
        }
    }

    private async Task LookAsync(CancellationToken stop)
    {
        try
        {
            await (server.IsRunning ? Task.CompletedTask : server.StartAsync(stop));
            await (IsSpare ? catchUp.DisposeAsync() : ValueTask.CompletedTask);
            if (!IsListed && (options.CanBeSpare || HasMemberAddress) && _clock.Elapsed >= _announceDue)
            {
                _announceDue = _clock.Elapsed + AnnounceInterval;
                await OfferAsync(stop);
            }

            if (_clock.Elapsed >= _volumeDue)
            {
                await RecordVolumeAsync(stop);
            }

            if (_clock.Elapsed >= _cleanDue)
            {
                _cleanDue = _clock.Elapsed + CleanInterval;
                await CleanAsync(stop);
            }
        }
        finally
        {
            FollowCatchUp();
        }
    }

    private async Task OfferAsync(CancellationToken stop)
    {
        var own = await server.Slot.Store.ProbeAsync(stop);
        if (own.Identity is { Configuration: { } adopted } identity)
        {
            if (!FormerStores.MaySetAside(identity.Incarnation, adopted, host.View.Configuration))
            {
                return;
            }

            var current = (await new MembershipChanges(registers, new()).ReadAsync(stop)).Configuration;
            var (healing, now) = (await HealingRecord.ReadAsync(registers, stop), TimeProvider.System.GetUtcNow());

            // A drain needs the freed nodes as spares, whether or not the cluster heals itself.
            if (!(healing.IsActive(now) || current.Map is not null)
                || !FormerStores.MaySetAside(identity.Incarnation, adopted, current))
            {
                Warn($"Its store has left the cluster. {healing.Describe(now)}");
                return;
            }

            await catchUp.DisposeAsync();
            _former.OnSetAside();
            LogSetAside(await server.EmptyAsync(identity, stop));
        }
        else if (own.Problem is { } problem)
        {
            Warn(problem);
            return;
        }

        if (IsSpare)
        {
            await HealingRecord.ChangeAsync(registers, record => record.WithSpare(_address), stop);
        }
    }

    /// <summary>It is repeated, because the record keeps only the latest entries.</summary>
    private async Task RecordVolumeAsync(CancellationToken stop)
    {
        var volume = await new NodeVolume(options).RecordAsync(registers, stop);
        if (volume is not null && volume != _volume)
        {
            LogVolume(volume);
        }

        (_volume, _volumeDue) = (volume, _clock.Elapsed + CleanInterval);
    }

    private async Task CleanAsync(CancellationToken stop)
    {
        if (server.SetAside.List(host.View.Configuration.ClusterId) is [_, ..] folders
            && _former.MayDelete(await AreAllWellAsync(stop), _clock.Elapsed))
        {
            foreach (var folder in folders)
            {
                Directory.Delete(folder, recursive: true);
                LogDeleted(folder);
            }
        }
    }

    private async Task<bool> AreAllWellAsync(CancellationToken stop) =>
        host.View is { Configuration.IsJoint: false } view
        && Array.TrueForAll(
            await Task.WhenAll(view.Slots.OfType<OpenedSlot>().Select(slot => slot.StatusAsync(stop))),
            static status => status is { Serves: true, Store: null or { Warning: null } });

    private void Warn(string reason)
    {
        if (_reasons.IsDue(reason))
        {
            LogUnfit(failure: null, reason);
        }
    }

    [LoggerMessage(
        2056,
        LogLevel.Warning,
        "The store of this node has left the cluster. Its files are now in {Folder}, and the node is empty.")]
    private partial void LogSetAside(string folder);

    [LoggerMessage(
        2820,
        LogLevel.Information,
        "The data directory is on the volume at {MountPoint}. Without that volume, this node will make no store.")]
    private partial void LogVolume(string mountPoint);

    [LoggerMessage(2057, LogLevel.Information, "{Folder} was deleted, because all members have been well for a day.")]
    private partial void LogDeleted(string folder);

    [LoggerMessage(2058, LogLevel.Warning, "This node cannot take the place of a member. {Reason}")]
    private partial void LogUnfit(Exception? failure, string reason);
}
