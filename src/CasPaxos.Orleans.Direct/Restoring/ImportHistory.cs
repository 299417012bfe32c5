using CasPaxos.Reconfiguration;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Orleans.Direct;

/// <summary>Tells providers of imports, which change registers that they may have in memory.</summary>
internal static class ImportHistory
{
    /// <summary>Returns the end of the last finished import, if any, and whether one has begun since.</summary>
    /// <exception cref="RegisterException">Too few slots answer.</exception>
    public static async Task<(ConfigurationEvent? End, bool IsRunning)> FindLastAsync(IRegisterClient registers)
    {
        if (HostedRegisters.ClientOf(registers) is not { } client)
        {
            return default; // An application has replaced the service by a client of its own.
        }

        var record = await new MembershipChanges(client, new MembershipOptions()).ReadAsync(CancellationToken.None);
        var imports = RestoreState.ListImports(record).Where(static one => !one.IsRestore).ToList();
        return (imports.FindLast(static one => one.IsFinished)?.Event, imports is [.., { IsFinished: false }]);
    }
}
