using CasPaxos.AdoNet;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.ChangeLogs;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Orleans.Direct;

/// <summary>Gives the databases of a new cluster their change logs, where product and rights allow it.</summary>
/// <param name="warn">Learns why a database has none. The cluster works without it.</param>
/// <param name="stop">Stops waiting.</param>
internal sealed class ChangeLogOffer(Action<string> warn, CancellationToken stop)
{
    public async Task MakeAsync(ISlotStore store, Configuration configuration, int slot)
    {
        var name = $"Replica {slot}";
        var incarnation = configuration.Incarnations[slot];
        try
        {
            await (store switch
            {
                AdoNetSlotStore other => other.WriteAsync(
                    session => MySqlChangeLog.OfferAsync(session, $"{name} at {store.Address}", incarnation),
                    stop,
                    MySqlChangeLog.Rights),
                IChangeLogStore postgres => postgres.ResetChangeLogAsync(incarnation, isWanted: true, stop),
                _ => Task.CompletedTask,
            });
        }
        catch (Exception failure) when (failure is AcceptorUnavailableException or ClusterException)
        {
            warn(
                $"{name} has no change log, which a continuous backup needs for a restore point each minute. " +
                $"{SlotFacts.Rename(failure.Message, name)} See '{ClusterLogs.Command} --help'.");
        }
    }
}
