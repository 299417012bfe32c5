using CasPaxos.Registers.Slots;

namespace CasPaxos.Grpc.Development;

/// <summary>
/// Initialises a development cluster. In production, an operator does this. <see cref="DevelopmentFolder"/> decides
/// whether it may run.
/// </summary>
internal static class DevelopmentInit
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(200);

    /// <summary>Makes the cluster, or finishes an interrupted init. Does nothing if the init was complete.</summary>
    /// <exception cref="ClusterException">A store cannot be reached or used.</exception>
    public static async Task RunAsync(IReadOnlyList<ISlotStore> stores, CancellationToken cancellationToken)
    {
        try
        {
            var init = new ClusterInit(PrepareQuorum: null, AcceptQuorum: null, Resume: true, AllowSharedServer: true);
            await ClusterSlots.InitializeAsync(stores, init, cancellationToken);
        }
        catch (ClusterException refused) when (!refused.AwaitsSlot)
        {
            // A mere quorum could leave the init of the others unfinished. A lost or damaged store has no init left.
            var slots = await ClusterSlots.ProbeAsync(stores, cancellationToken);
            if (!slots.Any(static slot => slot.Identity is { Complete: true })
                || slots.Any(static slot => slot.Identity is { Complete: false } || slot.Server is null))
            {
                throw;
            }
        }
    }

    /// <summary>
    /// Does the same for nodes. Waits without a limit, because a developer may start a node late, or hold it in the
    /// debugger.
    /// </summary>
    /// <param name="nodes">Their addresses.</param>
    /// <param name="secret">The secret of the cluster.</param>
    /// <param name="waits">Gets each new reason to wait.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static Task RunAsync(
        IReadOnlyList<Uri> nodes, string secret, Action<string>? waits, CancellationToken cancellationToken)
    {
        var peers = new PeerOptions { Security = new() { Secrets = () => [secret] }, AllowSharedServer = true };
        return RunAsync(
            () => [.. nodes.Select((node, slot) => new GrpcSlotStore(node, slot, peers))], waits, cancellationToken);
    }

    /// <summary>Waits in the same way for stores of any kind. Each attempt opens them anew.</summary>
    public static async Task RunAsync(
        Func<IReadOnlyList<ISlotStore>> open, Action<string>? waits, CancellationToken cancellationToken)
    {
        string? reported = null;
        while (true)
        {
            var stores = open();
            try
            {
                await RunAsync(stores, cancellationToken);
                return;
            }
            catch (ClusterException refused)
            {
                if (reported != refused.Message)
                {
                    waits?.Invoke(reported = refused.Message);
                }
            }
            finally
            {
                OpenedCluster.Close(stores);
            }

            await Task.Delay(RetryAfter, cancellationToken);
        }
    }
}
