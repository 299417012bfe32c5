using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Backups;
using CasPaxos.Orleans.Connections;
using CasPaxos.Orleans.Direct;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Storage;

namespace CasPaxos.Orleans;

/// <summary>Reports every invalid setting, so that an operator sees all of them at once.</summary>
internal sealed class CasPaxosOptionsValidator(IServiceProvider services) : IValidateOptions<CasPaxosOptions>
{
    public ValidateOptionsResult Validate(string? name, CasPaxosOptions options)
    {
        var errors = new ValidateOptionsResultBuilder();
        var slots = options.Slots.Count;

        // A spare adds its own node after those that the settings list.
        var mayBeSpare = options.Slot == slots - 1 && options.Slots is [.., { Node: not null }];
        if (slots == 0 || slots > Configuration.SlotsMax + (mayBeSpare ? 1 : 0))
        {
            errors.AddError(
                $"there are {slots} replicas, but a cluster has 1 to {Configuration.SlotsMax}. List them in " +
                "CasPaxos:Cluster:Databases or CasPaxos:Cluster:Nodes.",
                nameof(options.Slots));
        }

        for (var i = 0; i < slots; i++)
        {
            Check(options.Slots[i], i, errors);
        }

        if (!options.AllowSharedServer)
        {
            CheckShared(options, errors);
        }

        if (options.Slot is { } slot && (slot < 0 || slot >= slots))
        {
            errors.AddError(
                $"{slot} is not a replica: there are {slots} replicas, numbered from 0.", nameof(options.Slot));
        }

        AccessRules.Check(options.Access, nameof(options.Access), errors);
        ConnectionGuardOptions.Check(options.ClusterSecrets, nameof(options.ClusterSecrets), errors);
        if (options is { ClusterSecrets.Count: 0, AllowOpenSiloPort: false }
            && SiloPort.ForSilos(services).OpenAddress is { } address
            && services.GetService<IOptions<ConnectionGuardOptions>>()?.Value.HasSiloCertificates != true)
        {
            errors.AddError(
                $"is missing, and other machines can reach the silo at {address}. Any of them could act as a silo " +
                "and change every register. Give every silo the same secret ('openssl rand -hex 32' creates one). " +
                $"Set {nameof(options.AllowOpenSiloPort)} instead if you trust everybody who can reach this silo.",
                nameof(options.ClusterSecrets));
        }

        errors.Within(options.Shards, 1, CasPaxosOptions.ShardsMax, nameof(options.Shards));
        errors.Within(options.GatewayConnectionsMax, 1, int.MaxValue, nameof(options.GatewayConnectionsMax));
        errors.AboveZero(options.Timeout, TimeSpan.FromMinutes(10), nameof(options.Timeout));
        errors.AboveZero(options.AcceptorTimeout, TimeSpan.FromMinutes(1), nameof(options.AcceptorTimeout));
        errors.Within(options.ValueBytesMax, 1, 64 * 1024 * 1024, nameof(options.ValueBytesMax));
        errors.Within(options.ProposersMax, 1, int.MaxValue, nameof(options.ProposersMax));
        errors.Within(options.ProposerBytesMax, 1024 * 1024, long.MaxValue, nameof(options.ProposerBytesMax));
        errors.AboveZero(options.TombstoneAge, TimeSpan.MaxValue, nameof(options.TombstoneAge));
        errors.NotBelowZero(options.StartTimeout, nameof(options.StartTimeout));
        options.Coordination.FindProblems().ForEach(problem => errors.AddError(problem, nameof(options.Coordination)));
        errors.NotBelowZero(options.SessionCheckInterval, nameof(options.SessionCheckInterval));
        errors.NotBelowZero(options.EraseInterval, nameof(options.EraseInterval));
        errors.Within(options.VerifyRate, 1, int.MaxValue, nameof(options.VerifyRate));
        if (options.VerifyInterval != TimeSpan.Zero)
        {
            errors.AboveZero(options.VerifyInterval, TimeSpan.FromDays(30), nameof(options.VerifyInterval));
        }

        BackupSettings.Check(options, errors);
        return errors.Build();
    }

    private void Check(CasPaxosSlotOptions slot, int number, ValidateOptionsResultBuilder errors)
    {
        var path = $"{nameof(CasPaxosOptions.Slots)}:{number}";
        var databases = slot.Databases(number);
        if (databases.Count != 1)
        {
            errors.AddError(
                $"has {databases.Count} places, and needs one: a {nameof(slot.ConnectionString)}, a " +
                $"{nameof(slot.ConnectionName)}, a {nameof(slot.ServiceKey)}, a {nameof(slot.GrainStorage)} or a " +
                $"{nameof(slot.Node)}.",
                path);
        }

        foreach (var database in databases)
        {
            if (database.FindProblem(services) is { } problem)
            {
                errors.AddError(problem, database.Setting);
            }
        }

        if (!string.IsNullOrWhiteSpace(slot.Invariant) && (slot.IsInGrainStorage || slot.Node is not null))
        {
            errors.AddError(
                $"has no effect on a {nameof(slot.GrainStorage)} or a {nameof(slot.Node)}. Remove it.",
                $"{path}:{nameof(slot.Invariant)}");
        }

        if (slot.IsInGrainStorage && services.GetKeyedService<IGrainStorage>(slot.GrainStorage) is null)
        {
            errors.AddError(
                $"no grain storage named '{slot.GrainStorage}' was added to the silo.",
                $"{path}:{nameof(slot.GrainStorage)}");
        }

        if (slot.IsInGrainStorage && (slot.Incarnation ?? Guid.Empty) == Guid.Empty)
        {
            errors.AddError(
                "is missing: a replica in grain storage needs a random id of its own, chosen once.",
                $"{path}:{nameof(slot.Incarnation)}");
        }
    }

    private static void CheckShared(CasPaxosOptions options, ValidateOptionsResultBuilder errors)
    {
        var shared = options.Slots.Where(slot => slot.IsInGrainStorage).GroupBy(slot => slot.GrainStorage)
            .Where(same => same.Count() > 1);
        foreach (var same in shared)
        {
            errors.AddError(
                $"several replicas are in grain storage '{same.Key}', so one failure would stop all of them. For " +
                $"development, set {nameof(options.AllowSharedServer)}.",
                nameof(options.Slots));
        }
    }
}
