using CasPaxos.Grpc;
using CasPaxos.Orleans.Connections;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Slots;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Storage;

namespace CasPaxos.Orleans;

/// <summary>
/// Checks the cluster settings of a silo. Reports all invalid ones together, so that an operator sees them at once.
/// </summary>
internal sealed class NodeOptionsValidator(IOptions<CasPaxosOptions> registers, IServiceProvider services)
    : IValidateOptions<CasPaxosClusterOptions>
{
    public ValidateOptionsResult Validate(string? name, CasPaxosClusterOptions options)
    {
        var errors = new ValidateOptionsResultBuilder();
        CheckReplicas(options, registers.Value, errors);
        CheckNode(options, registers.Value, errors);
        CheckHealing(options, errors);
        if (options.GrainDirectory is { } directory && !Enum.IsDefined(directory))
        {
            errors.AddError($"{directory} is neither Orleans nor Registers.", nameof(options.GrainDirectory));
        }

        if (options.CatchUpInterval != TimeSpan.Zero)
        {
            var (least, most) = (TimeSpan.FromMilliseconds(100), TimeSpan.FromMinutes(10));
            errors.Within(options.CatchUpInterval, least, most, nameof(options.CatchUpInterval));
        }

        errors.Within(options.StopDelayMax, TimeSpan.Zero, TimeSpan.FromDays(1), nameof(options.StopDelayMax));
        ConnectionGuardOptions.Check(options.ClusterSecrets, nameof(options.ClusterSecrets), errors);
        ConnectionGuardOptions.Check(options.ClientSecrets, nameof(options.ClientSecrets), errors);
        if (options is { ClusterSecrets.Count: 0, Tls: null, Databases.Count: 0 })
        {
            errors.AddError(
                "there are none, so nodes could not authenticate each other. Create a secret with " +
                "'openssl rand -hex 32', and set the same one on every silo.",
                nameof(options.ClusterSecrets));
        }

        if (Bare(options.ClientSecrets).Intersect(Bare(options.ClusterSecrets)).Any())
        {
            errors.AddError(
                $"one is also in {nameof(options.ClusterSecrets)}, so each client could change every register. Use a " +
                "different secret for clients.",
                nameof(options.ClientSecrets));
        }

        foreach (var slot in registers.Value.Slots.Where(slot => slot.IsInGrainStorage))
        {
            if (services.GetKeyedService<IGrainStorage>(slot.GrainStorage) is not (null or IEarlyGrainStorage))
            {
                errors.AddError(
                    $"the register service has a replica in grain storage '{slot.GrainStorage}'. It cannot hold the " +
                    "membership, because this storage is available only after the silo has started. Add the storage " +
                    "with AddCasPaxosAdoNetSlot, or use a node or a PostgreSQL database as the replica.",
                    nameof(options.Nodes));
            }
        }

        return errors.Build();
    }

    private static void CheckReplicas(
        CasPaxosClusterOptions options, CasPaxosOptions registers, ValidateOptionsResultBuilder errors)
    {
        var listed = options.Nodes.Count - (options.IsUnlisted ? 1 : 0);
        if (options.Databases.Count == 0 && listed is 0 or > Configuration.SlotsMax)
        {
            errors.AddError(
                $"there are {listed}; a cluster has 1 to {Configuration.SlotsMax} in this list, such as " +
                "http://db0:7070. " + (listed == 0
                    ? $"For replicas in databases, list their connection strings in {nameof(options.Databases)}."
                    : $"Leave further nodes out, and give them {nameof(options.CanBeSpare)}."),
                nameof(options.Nodes));
        }

        errors.CheckLists(options.Nodes, options.Databases);
        errors.CheckDatabaseCount(options.Databases);
        errors.CheckNodes(options.Nodes.Where(ReplicaLists.IsAddress), options.Nodes, options.Tls);
        var slots = registers.Slots.Select(static slot => slot.ConnectionString ?? slot.Node);
        if (options.Databases.Count > 0 && !options.Databases.SequenceEqual(slots))
        {
            errors.AddError(
                $"differs from the {nameof(registers.Slots)} of the register service. Remove one of the two lists.",
                nameof(options.Databases));
        }
    }

    private static IEnumerable<string> Bare(IList<string> secrets) => secrets.OfType<string>().Select(SecretForms.Bare);

    private static void CheckHealing(CasPaxosClusterOptions options, ValidateOptionsResultBuilder errors)
    {
        const int ZoneMax = 63;
        errors.Within(
            options.ReplaceAfter, TimeSpan.FromSeconds(5), TimeSpan.FromDays(30), nameof(options.ReplaceAfter));
        if (options.Zone is { } zone && (zone.Trim().Length > ZoneMax || zone.Trim().Any(char.IsControl)))
        {
            errors.AddError(
                $"has {zone.Trim().Length} characters, but must be one line of at most {ZoneMax}. Use a name such as " +
                "eu-west-1a.",
                nameof(options.Zone));
        }

        if (options is { CanBeSpare: true, Node: null })
        {
            errors.AddError(
                $"is true, but a spare needs {nameof(options.Node)} and {nameof(options.DataDirectory)}. Set them, " +
                "or remove this setting from a silo without a store.",
                nameof(options.CanBeSpare));
        }

        // Otherwise a member would count as a spare, and would be in its own list twice.
        if (options.IsUnlisted && options.Nodes.SkipLast(1).FirstOrDefault(IsOwn) is { } listed)
        {
            errors.AddError(
                $"'{options.Node}' is '{listed}' in the nodes. Write it exactly as there.", nameof(options.Node));
        }

        bool IsOwn(string node) => Uri.TryCreate(node, UriKind.Absolute, out var one)
            && Uri.TryCreate(options.Node, UriKind.Absolute, out var own) && NodeAddress.Of(one) == NodeAddress.Of(own);
    }

    private static void CheckNode(
        CasPaxosClusterOptions options, CasPaxosOptions registers, ValidateOptionsResultBuilder errors)
    {
        if (Sqlite.SqliteAcceptorOptions.FindCopyProblem(options.ConfirmedCopy) is { } problem)
        {
            errors.AddError(problem, nameof(options.ConfirmedCopy));
        }

        if (options.Databases.Count > 0)
        {
            if ((options.Node ?? options.DataDirectory ?? options.Listen) is not null)
            {
                errors.AddError(
                    $"is set, so this silo is no node. Remove {nameof(options.Node)}, " +
                    $"{nameof(options.DataDirectory)} and {nameof(options.Listen)}.",
                    nameof(options.Databases));
            }

            return;
        }

        if (options.Node is null)
        {
            if (options.DataDirectory is not null || options.Listen is not null)
            {
                errors.AddError(
                    $"is missing, and {nameof(options.DataDirectory)} or {nameof(options.Listen)} is set. Set it to " +
                    $"the address of this silo in {nameof(options.Nodes)}. For a silo without a replica, remove the " +
                    "other two settings.",
                    nameof(options.Node));
            }

            return;
        }

        if (!options.Nodes.Contains(options.Node) || !ReplicaLists.IsAddress(options.Node))
        {
            errors.AddError(
                $"'{Redaction.OfName(options.Node)}' is not one of the addresses in {nameof(options.Nodes)}. " +
                $"Write it exactly as there. For a spare, set {nameof(options.CanBeSpare)}.",
                nameof(options.Node));
        }
        else if (options.SlotIn(registers) is null)
        {
            errors.AddError(
                $"'{options.Node}' is the {nameof(CasPaxosSlotOptions.Node)} of none of the " +
                $"{nameof(registers.Slots)} in {nameof(CasPaxosOptions)}.",
                nameof(options.Node));
        }

        if (string.IsNullOrWhiteSpace(options.DataDirectory))
        {
            errors.AddError(
                "is missing. A node needs its own directory for its store, on a local disk.",
                nameof(options.DataDirectory));
        }

        if (options.Listen is { } listen && ListenAddress.Read(listen) is null)
        {
            errors.AddError(
                $"'{listen}' is not an IP address with a port, such as 10.0.0.5:7070, [fd00::5]:7070 or *:7070.",
                nameof(options.Listen));
        }
    }
}

/// <summary>Checks the cluster settings of a client, and reports all invalid ones together.</summary>
internal sealed class NodeClientOptionsValidator(IServiceProvider services)
    : IValidateOptions<CasPaxosClientClusterOptions>
{
    public ValidateOptionsResult Validate(string? name, CasPaxosClientClusterOptions options)
    {
        var errors = new ValidateOptionsResultBuilder();
        if (options.Nodes.Count + options.Databases.Count == 0)
        {
            errors.AddError(
                "there are none. Give the address of at least one node, such as http://db0:7070. For replicas in " +
                $"databases, list their connection strings in {nameof(options.Databases)}.",
                nameof(options.Nodes));
        }

        errors.CheckLists(options.Nodes, options.Databases);
        errors.CheckDatabaseCount(options.Databases);
        errors.CheckDatabases(nameof(options.Databases), options.Databases.Index(), services);
        errors.CheckNodes(
            options.Addresses.Where(static node => !string.IsNullOrWhiteSpace(node)), options.Nodes, options.Tls);
        var readsDatabases = !options.Addresses.Any() && options.Nodes.Count + options.Databases.Count > 0;
        if (readsDatabases)
        {
            errors.CheckDatabases(nameof(options.Nodes), options.Nodes.Index(), services);
        }

        ConnectionGuardOptions.Check(options.ClientSecrets, nameof(options.ClientSecrets), errors);
        if (!readsDatabases && options is { ClientSecrets.Count: 0, Tls: null })
        {
            errors.AddError(
                "there are none, but nodes return the gateways only to authenticated clients. Use one of the " +
                $"{nameof(options.ClientSecrets)} of the silos.",
                nameof(options.ClientSecrets));
        }

        errors.Within(options.StartTimeout, TimeSpan.Zero, TimeSpan.FromHours(1), nameof(options.StartTimeout));
        return errors.Build();
    }
}

/// <summary>The checks that are the same for silos and clients.</summary>
internal static class NodeAddresses
{
    public static void CheckDatabaseCount(this ValidateOptionsResultBuilder errors, IList<string> databases)
    {
        if (databases.Count > Configuration.SlotsMax)
        {
            errors.AddError(
                $"there are {databases.Count}, but a cluster has at most {Configuration.SlotsMax}. Use three or five.",
                nameof(CasPaxosClusterOptions.Databases));
        }
    }

    /// <summary>Reports invalid addresses, and addresses that occur more than once.</summary>
    public static void CheckNodes(
        this ValidateOptionsResultBuilder errors, IEnumerable<string> addresses, IList<string> all, NodeTls? tls)
    {
        if (tls?.FindConflict() is { } conflict)
        {
            errors.AddError(conflict, nameof(CasPaxosClusterOptions.Tls));
        }

        var peers = new PeerOptions { Security = new NodeSecurity { Tls = tls } };
        foreach (var same in addresses.GroupBy(address => address))
        {
            var setting = $"{nameof(CasPaxosClusterOptions.Nodes)}:{all.IndexOf(same.Key)}";
            if (same.Count() > 1)
            {
                errors.AddError(
                    $"'{Redaction.OfName(same.Key)}' occurs {same.Count()} times, but each replica needs its own node.",
                    setting);
            }

            if (peers.FindProblem(same.Key) is { } problem)
            {
                errors.AddError(problem, setting);
            }
        }
    }
}
