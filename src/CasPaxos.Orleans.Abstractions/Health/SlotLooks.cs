using CasPaxos.Partitions;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Orleans.Health;

/// <summary>Asks the slots for their status. Health checks, silos and commands all report this answer.</summary>
internal static class SlotLooks
{
    /// <summary>Asks the stores themselves.</summary>
    /// <param name="configuration">The members.</param>
    /// <param name="slots">Their stores, by number; null for a number that is not in use.</param>
    /// <param name="patience">The longest wait for a slot.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static Task<ServiceStatus> AskAsync(
        Configuration configuration,
        IReadOnlyList<OpenedSlot?> slots,
        TimeSpan patience,
        CancellationToken cancellationToken) => AskAsync(configuration, slot => WithinAsync(
            slot,
            async stop => SlotStatusInfo.Of(slot, await slots[slot]!.StatusAsync(stop)),
            patience,
            cancellationToken));

    /// <summary>Asks all members at the same time.</summary>
    public static async Task<ServiceStatus> AskAsync(
        Configuration configuration, Func<int, Task<SlotStatusInfo>> askAsync)
    {
        var status = new ServiceStatus
        {
            ClusterId = configuration.ClusterId,
            Epoch = configuration.Epoch,
            PrepareQuorum = configuration.PrepareQuorum,
            AcceptQuorum = configuration.AcceptQuorum,
            IsChanging = configuration.Changing.IsJoint,
            Teams = TeamStatusInfo.Of(configuration),
            Weights = configuration.IsWeighted
                ? configuration.All.ToList().Select(slot => configuration.TeamOf(slot).WeightOf(slot)).ToArray()
                : null,
            Silos = [],
            Slots = await Task.WhenAll(
                Enumerable.Range(0, configuration.Members.Length).Where(configuration.All.Contains).Select(askAsync)),
        };
        if (configuration.Changing is { IsJoint: true } changing && !changing.IsReadQuorum(SlotSet.Of(status.Serving)))
        {
            var number = changing.Holder.Team;
            status = status with
            {
                LacksOtherQuorum = number == 0,
                Teams = status.Teams?.Select(team => team with { LacksOtherQuorum = team.Number == number }).ToArray(),
            };
        }

        return status;
    }

    /// <summary>Asks one slot. If it hangs or fails, this is its status, and it does not hide the others.</summary>
    public static async Task<SlotStatusInfo> WithinAsync(
        int slot,
        Func<CancellationToken, Task<SlotStatusInfo>> askAsync,
        TimeSpan patience,
        CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(patience);
        try
        {
            var call = askAsync(limit.Token);
            OperationSender.Forget(call);
            return await call.WaitAsync(limit.Token);
        }
        catch (Exception failure) when (failure is AcceptorUnavailableException
            || (failure is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            var isLate = limit.IsCancellationRequested && !cancellationToken.IsCancellationRequested;
            return SlotStatusInfo.Of(
                slot, new SlotStatus(isLate ? $"No answer within {patience.TotalSeconds} s." : failure.Message));
        }
    }
}
