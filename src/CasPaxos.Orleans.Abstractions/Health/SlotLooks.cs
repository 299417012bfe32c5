using CasPaxos.Registers.Slots;

namespace CasPaxos.Orleans.Health;

/// <summary>Asks the stores of the slots themselves for their health.</summary>
internal static class SlotLooks
{
    /// <summary>Asks all slots. One that hangs is reported as such, and does not hide the others.</summary>
    /// <param name="configuration">The members.</param>
    /// <param name="slots">Their stores, by number; null for a number that is not in use.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static async Task<RegisterHealth> AskAsync(
        Configuration configuration, IEnumerable<OpenedSlot?> slots, CancellationToken cancellationToken)
    {
        var found = await Task.WhenAll(slots.Index().Where(static slot => slot.Item is not null)
            .Select(slot => AskAsync(slot.Index, slot.Item!, cancellationToken)));
        var serving = found.Where(static slot => slot.Reachable)
            .Aggregate(default(SlotSet), static (set, slot) => set.With(slot.Slot));
        return new RegisterHealth(
            configuration.IsReadQuorum(serving), found, ClusterId: configuration.ClusterId, Epoch: configuration.Epoch)
        {
            StopObstacle = StopRule.FindObstacle(found, configuration),
        };
    }

    private static async Task<SlotHealth> AskAsync(int number, OpenedSlot slot, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(HealthLooks.SlotPatience);
        try
        {
            var status = await slot.StatusAsync(limit.Token).WaitAsync(limit.Token);
            return new SlotHealth(number, status.Serves, status.Problem) { Store = StoreStatusInfo.Of(status.Store) };
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return new SlotHealth(number, false, $"No answer within {HealthLooks.SlotPatience.TotalSeconds:0} s.");
        }
    }
}
