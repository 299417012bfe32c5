using System.Collections.Immutable;
using CasPaxos.Changes;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Membership;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Orleans.Admin;

/// <summary>One cluster of registers, as a silo or a direct connection reaches it.</summary>
/// <param name="Client">Its registers.</param>
/// <param name="Open">Returns the slots of a configuration.</param>
/// <param name="FindNode">Returns the store of a node; null without credentials for it.</param>
/// <param name="AllowSharedServer">True if the nodes of a team may share a machine.</param>
internal sealed record AdminCluster(
    RegisterClient Client,
    Func<Configuration, ImmutableArray<OpenedSlot?>> Open,
    Func<string, NewMember?> FindNode,
    bool AllowSharedServer)
{
    /// <summary>The greatest limit that a silo can have.</summary>
    public const int ValueBytesMost = 64 * 1024 * 1024;

    /// <summary>Who acts, for the history of the cluster.</summary>
    public static string Operator => $"{Environment.UserName} on {Environment.MachineName}";

    /// <summary>The same registers, with the exceptions and the parts of a silo if there is one.</summary>
    public IRegisterClient Registers { get; init; } = Client;

    /// <summary>Returns the store of a slot and incarnation, if the client reaches it only through a grain.</summary>
    public Func<int, Guid, IAcceptor?>? FindStore { get; init; }

    /// <summary>Its client follows changes of the members.</summary>
    public static AdminCluster Of(OpenedCluster cluster, ChangeCatalog? catalog, RegisterClientOptions? options) => new(
        new RegisterClient(
            cluster.Configuration,
            stripes: 1,
            (configuration, _) => [.. cluster.Open(configuration).Select(static slot => slot?.Acceptor)],
            static _ => 0,
            catalog,
            options),
        cluster.Open,
        cluster.Members.FindNew,
        cluster.Members.Servers.IsSharingAllowed);

    public Task<SlotStatus> StatusOfAsync(Configuration configuration, int slot, CancellationToken stop) =>
        Open(configuration)[slot]!.StatusAsync(stop);
}

/// <summary>The process in which the administration runs.</summary>
/// <param name="ServiceId">The service of the grains.</param>
/// <param name="OpenAsync">Returns the cluster of the register service.</param>
/// <param name="OpenAllAsync">Returns every cluster that has data of grains.</param>
internal sealed record AdminHost(
    string ServiceId,
    Func<CancellationToken, Task<AdminCluster>> OpenAsync,
    Func<CancellationToken, Task<List<AdminCluster>>> OpenAllAsync)
{
    /// <summary>Returns the running silos; null to take them from the stored membership.</summary>
    public Func<List<string>>? ListSilos { get; init; }

    /// <summary>Returns the cluster that has the membership; null if it is that of the register service.</summary>
    public Func<CancellationToken, Task<AdminCluster>>? OpenMembershipAsync { get; init; }

    /// <summary>Returns the grain whose code is running, or null.</summary>
    public Func<GrainId?>? FindCaller { get; init; }

    /// <summary>The key file for backups, unless a call names another; null for none.</summary>
    public string? BackupKeyFile { get; init; }
}
