using CasPaxos.Orleans.Admin;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Mirroring;

/// <summary>Finds out whether the silos of a service have stopped, without trusting their clocks.</summary>
internal static class HeartbeatWatch
{
    /// <summary>Orleans writes a heartbeat every 30 s.</summary>
    public static readonly TimeSpan Silence = TimeSpan.FromSeconds(40);

    /// <summary>Silos that stop together lose their quorum, so the table may still call some of them active.</summary>
    /// <returns>The membership, to compare with a later one.</returns>
    /// <exception cref="AdminException">A silo writes heartbeats.</exception>
    public static async Task<List<ListedRegister>> RequireSilenceAsync(
        IRegisterClient registers, string service, Action<string> note, Func<Task> pauseAsync, CancellationToken stop)
    {
        var (first, began) = (await ReadAsync(registers, service, stop), registers.Time.GetTimestamp());
        if (RunningSilos.In(first, registers.Time.GetUtcNow().UtcDateTime) is [_, ..] silos)
        {
            note($"Waiting {Silence.TotalSeconds} s for heartbeats of {string.Join(", ", silos)}.");
            while (registers.Time.GetElapsedTime(began) < Silence)
            {
                await pauseAsync();
                await RequireUnchangedAsync(registers, service, first, stop);
            }
        }

        return first;
    }

    public static async Task RequireUnchangedAsync(
        IRegisterClient registers, string service, List<ListedRegister> earlier, CancellationToken stop)
    {
        var now = await ReadAsync(registers, service, stop);
        if (now.ExceptBy(earlier.Select(one => (one.Key, one.ETag)), one => (one.Key, one.ETag)).Any())
        {
            throw Mirror.StaysOpen($"A silo of the service '{service}' still writes heartbeats. Stop all its silos.");
        }
    }

    public static string PrefixOf(string service) => $"{ReservedKeys.Membership}{Uri.EscapeDataString(service)}/";

    private static ValueTask<List<ListedRegister>> ReadAsync(
        IRegisterClient registers, string service, CancellationToken stop) =>
        registers.ListAllAsync(new ListQuery(PrefixOf(service)) { WithValues = true }, stop).ToListAsync(stop);
}
