using CasPaxos.Reconfiguration;
using CasPaxos.Registers;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Orleans.Direct;

/// <summary>Tells providers of imports, which change registers that they may have in memory.</summary>
internal static class ImportHistory
{
    // The importers of all releases record these before their first write, and after their last one.
    private const string Begun = "begun: import ";
    private const string Finished = "finished: import ";

    /// <summary>Returns the end of the last finished import, if any, and whether one has begun since.</summary>
    /// <exception cref="RegisterException">Too few slots answer.</exception>
    public static async Task<(ConfigurationEvent? End, bool IsRunning)> FindLastAsync(IRegisterClient registers)
    {
        if ((registers.Find<HostedRegisters>()?.Client ?? registers.Find<RegisterClient>()) is not { } client)
        {
            return default; // An application has replaced the service by a client of its own.
        }

        var record = await new MembershipChanges(client, new MembershipOptions()).ReadAsync(CancellationToken.None);
        var end = record.History.LastOrDefault(static one => one.What.StartsWith(Finished, StringComparison.Ordinal));
        var later = record.History.Reverse().TakeWhile(one => one != end);
        return (end, later.Any(static one => one.What.StartsWith(Begun, StringComparison.Ordinal)));
    }
}
