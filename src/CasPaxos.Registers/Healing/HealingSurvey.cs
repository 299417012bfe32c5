using CasPaxos.Healing;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Healing;

/// <summary>Asks the members and the spares of a cluster how they are. It changes nothing.</summary>
/// <param name="statusAsync">Returns the status of a slot of a configuration.</param>
/// <param name="find">Returns the store at the address of a node; null if it cannot be reached from here.</param>
internal sealed class HealingSurvey(
    Func<Configuration, int, CancellationToken, Task<SlotStatus>> statusAsync, Func<string, NewMember?> find)
{
    /// <summary>A node with a hanging disk never answers.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    public static bool IsNode(string? address) =>
        address?.StartsWith("http://", StringComparison.Ordinal) == true
        || address?.StartsWith("https://", StringComparison.Ordinal) == true;

    public async Task<HealingView> TakeAsync(
        ConfigurationRecord record, IEnumerable<string> spares, CancellationToken cancellationToken)
    {
        var configuration = record.Configuration;
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(Patience);
        var nodes = configuration.Members.Select(static member => member.Address!).Concat(spares).Where(IsNode)
            .Distinct().ToDictionary(static address => address, address => ProbeAsync(address, deadline.Token));
        int[] slots = [.. configuration.All];
        var members = await Task.WhenAll(slots.Select(async slot => Report(
            slot,
            await OrNullAsync(statusAsync(configuration, slot, deadline.Token), deadline.Token),
            nodes.GetValueOrDefault(configuration.Members[slot].Address ?? "") is { } probe
                ? await probe ?? new SlotFacts(slot, "")
                : null)));
        var facts = await Task.WhenAll(nodes.Values);
        cancellationToken.ThrowIfCancellationRequested();
        var empty = nodes.Keys.Zip(facts, (address, found) => FindEmpty(configuration.ClusterId, address, found));
        return new HealingView(record, members, [.. empty.OfType<EmptyNode>()]);
    }

    private static MemberReport Report(int slot, SlotStatus? status, SlotFacts? node) =>
        new(slot, IsNode: node is not null, Serves: status?.Serves == true)
        {
            IsWell = status is { Serves: true, Store: null or { Warning: null } },
            Zone = node?.Zone ?? node?.Server,
            Machine = node?.Server,
            Bytes = status?.Store?.FileBytes ?? 0,
            FreeBytes = status?.Store?.FreeBytes,
        };

    /// <summary>A store that got its identity for a change that never began is still empty.</summary>
    private static EmptyNode? FindEmpty(Guid clusterId, string address, SlotFacts? node) =>
        node is { Problem: null, Offer: { } offer, Identity: null or { Configuration: null } }
        && offer.ClusterId == clusterId
            ? new EmptyNode(address, node.Zone ?? node.Server ?? address, RoomCheck.OfEmpty(node), offer.IsSpare)
            {
                Machine = node.Server,
                MayFormTeam = offer.MayFormTeam,
            }
            : null;

    public static async Task<T?> OrNullAsync<T>(Task<T> call, CancellationToken deadline)
        where T : class
    {
        await ((Task)call.WaitAsync(deadline)).ConfigureAwait(Surroundings.AnyOutcome);
        return call.IsCompletedSuccessfully ? await call : null;
    }

    private async Task<SlotFacts?> ProbeAsync(string address, CancellationToken deadline)
    {
        using var node = find(address);
        return node is null ? null : await OrNullAsync(node.ProbeAsync(deadline), deadline);
    }
}
