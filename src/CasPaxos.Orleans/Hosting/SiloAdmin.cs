using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Direct;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace CasPaxos.Orleans.Hosting;

/// <summary>Connects <see cref="CasPaxosAdmin"/> to the registers and the membership of a silo.</summary>
internal static class SiloAdmin
{
    public static CasPaxosAdmin Create(IServiceProvider services) => new(new AdminHost(
        services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId,
        stop => OpenAsync(services.GetRequiredService<RegisterHost>(), stop),
        stop => OpenAllAsync(services, stop))
    {
        ListSilos = () => ListRunningSilos(services.GetRequiredService<IClusterMembershipService>()),
        OpenMembershipAsync = stop => OpenAsync(FindMembership(services), stop),
        FindCaller = () => services.GetService<IGrainContextAccessor>()?.GrainContext?.GrainId,
        BackupKeyFile = services.GetRequiredService<IOptions<CasPaxosOptions>>().Value.ContinuousBackupKeyFile,
    });

    /// <summary>The membership may have its own databases.</summary>
    private static RegisterHost FindMembership(IServiceProvider services) =>
        services.GetService<ProviderHosts>()?.Hosts.FirstOrDefault(
            static host => host.Options.ErasePrefix.StartsWith(ReservedKeys.Membership, StringComparison.Ordinal))
        ?? services.GetRequiredService<RegisterHost>();

    private static List<string> ListRunningSilos(IClusterMembershipService membership) =>
    [
        .. from member in membership.CurrentSnapshot.Members.Values
           where member.Status.MayRunGrains()
           select member.SiloAddress.ToParsableString(),
    ];

    private static async Task<AdminCluster> OpenAsync(RegisterHost host, CancellationToken stop)
    {
        if (!host.IsOpen)
        {
            await host.Registers.ListAsync(new ListQuery(ReservedKeys.Grains) { Limit = 1 }, stop); // This opens it.
        }

        return new(host.Registers.Client, host.Use, host.FindNewMember, host.Options.AllowSharedServer)
        {
            Registers = host.Registers,
            FindStore = (slot, incarnation) => host.Find(slot, incarnation)?.Acceptor,
        };
    }

    /// <summary>Providers may have their own databases. Memberships and directories have no data of grains.</summary>
    private static async Task<List<AdminCluster>> OpenAllAsync(IServiceProvider services, CancellationToken stop)
    {
        var clusters = await Task.WhenAll((services.GetService<ProviderHosts>()?.Hosts ?? [])
            .Where(static host => !ReservedKeys.OfProcesses.Any(
                prefix => host.Options.ErasePrefix.StartsWith(prefix, StringComparison.Ordinal)))
            .Prepend(services.GetRequiredService<RegisterHost>()).Select(host => OpenAsync(host, stop)));
        return [.. clusters.DistinctBy(static cluster => cluster.Client.Configuration.ClusterId)];
    }
}
