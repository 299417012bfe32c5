using CasPaxos.Orleans;
using CasPaxos.Registers;
using CasPaxos.Registers.Membership;
using CasPaxos.Testing.Load;

namespace CasPaxos.Demo;

/// <summary>Prints each node's share of the registers, beside the figures of the load.</summary>
internal sealed class ShareTable(ShopSilos silos, Warehouse warehouse, string[] nodes)
{
    private const int LinesPerHeader = 10;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(3);

    private volatile ServiceStatus? _status;

    /// <summary>The latest status; null before the first.</summary>
    public ServiceStatus? Status => _status;

    /// <param name="after">The latest status may still be that of a hand-over up to this epoch.</param>
    public bool ShowsHandOver(long after) =>
        _status is { Teams: { } teams, Epoch: var epoch } && epoch > after && teams.Any(team => team.Giving > 0);

    public async Task RunAsync(CancellationToken stop)
    {
        for (var line = 0; !stop.IsCancellationRequested; line++)
        {
            if (line % LinesPerHeader == 0)
            {
                Story.Note(Row(["ops", "longest", "failed", "orders", .. nodes]));
            }

            await Task.Delay(Interval, CancellationToken.None);
            var (status, meter) = (await LookAsync(), warehouse.Load.Meter);
            var latencies = meter.TakeLatencies();
            Story.Step(Row(
            [
                $"{latencies.Length}", $"{LoadMeter.Percentile(latencies, 1):N0} ms", $"{meter.Figures.Failed}",
                $"{silos.Customers.Orders}", .. nodes.Select(node => status is null ? "?" : ShareOf(node, status)),
            ]));
        }
    }

    private static string Row(string[] cells) => string.Concat(cells.Select(static cell => $"{cell,9}"));

    private static string Percent(int partitions) => $"{100.0 * partitions / ClusterTeam.PartitionCount:0}";

    /// <returns>Null if the silo that was asked has just been killed.</returns>
    private async Task<ServiceStatus?> LookAsync()
    {
        try
        {
            return _status = await warehouse.Client.StatusAsync();
        }
        catch (Exception failure) when (failure is RegisterException or OrleansException or TimeoutException)
        {
            return null;
        }
    }

    /// <summary>A client is told no addresses. But nodes get their slots in the order of their names.</summary>
    private string ShareOf(string node, ServiceStatus status)
    {
        var slot = Array.IndexOf(nodes, node);
        var team = status.Teams?.FirstOrDefault(one => one.Slots.Contains(slot));
        return (status.Slots.FirstOrDefault(one => one.Slot == slot), team) switch
        {
            (null, _) => silos.Running.Contains(node) ? "0%" : "-",
            ({ Serves: false }, _) => "down",
            (_, null) => "100%",
            (_, { Giving: 0, Taking: 0 }) => $"{Percent(team.Partitions)}%",
            _ => $"{Percent(team.Partitions)}>{Percent(team.Partitions - team.Giving + team.Taking)}%",
        };
    }
}
