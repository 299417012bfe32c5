using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Security.Cryptography;
using System.Text;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Backups;
using CasPaxos.Orleans.Overviews;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Validation;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Configuration.Overrides;
using Orleans.Storage;

namespace CasPaxos.Orleans.Service;

/// <summary>Lists the settings of this silo that all silos must agree on. It returns no secret.</summary>
internal sealed class SharedSettings(
    IServiceProvider services, IOptions<CasPaxosOptions> options, AccessControl access, ContinuousSettings continuous)
{
    /// <summary>Enough to tell secrets apart, and far too little to stand in for one.</summary>
    private const int DigestBytes = 4;

    private const string Databases = "HasDatabases";

    /// <summary>By the name of a class of options, since most are in other packages: its title, and settings.</summary>
    public static IReadOnlyDictionary<string, (string Title, string[] Settings)> Table { get; } =
        new Dictionary<string, (string, string[])>
        {
            [nameof(CasPaxosOptions)] = ("CasPaxos",
                ["Placement", "Shards", "ValueBytesMax", "TombstoneAge", "ClientsMayUseReservedKeys", "Changes"]),
            ["CasPaxosClusterOptions"] = ("CasPaxos:Cluster", ["ReplaceAfter", "PlaceGrainsNearState"]),
            ["CasPaxosClusteringOptions"] = ("Clustering", ["PauseLimit", "PlaceGrainsInCallerZone"]),
            [nameof(CasPaxosGrainStorageOptions)] = ("GrainStorage",
            [
                "KeyPrefix", "GrainStorageSerializer", "SealedReads", "GuardTransactions", "MovePhase", "MoveFrom",
                "ExpireAfter", "ExpiryRules", "ValueBytesMax", "TombstoneAge", Databases,
            ]),
            ["CasPaxosLogConsistencyOptions"] = ("EventSourcing",
            [
                "GrainStorageSerializer", "FormerSerializers", "SnapshotVersion", "KeepEvents", "KeepEventsFor",
                "AcceptedChanges", "TakeOver", Databases,
            ]),
            ["CasPaxosStreamOptions"] = ("Streaming",
                ["Queues", "RetentionAge", "RetentionBytes", "BacklogBytesMax", "HeldBytesMax", "EventBytesMax"]),
            ["CasPaxosJournalOptions"] = ("JournalStorage", [Databases]),
            ["CasPaxosReminderOptions"] = ("Reminders", ["MovePhase", Databases]),
            ["CasPaxosGrainDirectoryOptions"] = ("GrainDirectory", ["TombstoneAge", Databases]),
        };

    private List<SharedSetting> Fixed => field ??= [.. ListOfProviders(), .. ListOfOrleans(), .. ListOfService()];

    /// <summary>The access rules and the key file may change while the silo runs.</summary>
    public List<SharedSetting> List() =>
    [
        .. Fixed,
        .. ListClusters(),
        Digest("CasPaxos:Access", access.Rules.Describe()),
        .. continuous.MakesBackups && FindKeyId() is { } key ? [key] : Array.Empty<SharedSetting>(),
    ];

    public static PropertyInfo? FindProperty(Type options, string setting) => options.GetProperty(
        setting is "ValueBytesMax" ? nameof(ValueLimit) : setting,
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic);

    /// <summary>The text depends neither on the silo's culture nor on the order of a list.</summary>
    private static string Format(object? value) => value switch
    {
        null => "none",
        string text => text,
        IFormattable formattable => formattable.ToString(null, CultureInfo.InvariantCulture),
        ValueLimit { StateBytes: var bytes } limit => limit.Bytes == bytes ? Format(bytes) : "not set",
        IGrainStorageSerializer => $"{value.GetType()}",
        StateExpiryRule rule => $"{rule.GrainType?.ToLowerInvariant()}/{rule.StateName ?? "*"} {rule.ExpireAfter}",
        IDictionary named => Format(named.Keys),
        IEnumerable items =>
            $"[{string.Join(", ", items.Cast<object?>().Select(Format).Order(StringComparer.Ordinal))}]",
        _ => $"{value}",
    };

    private static SharedSetting Digest(string name, IEnumerable<string> secrets)
    {
        var all = Format(secrets);
        var digest = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name + all)), 0, DigestBytes);
        return all is "[]" ? new(name, "none") : new(name, digest, IsDigest: true);
    }

    private IEnumerable<SharedSetting> ListOfProviders()
    {
        foreach (var check in services.GetServices<OptionsCheck>().Where(one => Table.ContainsKey(one.Type.Name)))
        {
            var ((title, settings), read) = (Table[check.Type.Name], check.Read(services));
            var path = check.Name is "" ? title : $"{title}:{check.Name}";
            foreach (var setting in settings)
            {
                yield return new($"{path}:{setting}", Format(FindProperty(check.Type, setting)!.GetValue(read)));
            }

            if (check.Name is not "")
            {
                yield return new($"{path}:ServiceId", services.GetProviderClusterOptions(check.Name).Value.ServiceId);
            }

            // Only a node checks the secrets of clients.
            if (FindProperty(check.Type, "Node")?.GetValue(read) is not null)
            {
                var secrets = (IEnumerable<string>)FindProperty(check.Type, "ClientSecrets")!.GetValue(read)!;
                yield return Digest($"{path}:ClientSecrets", secrets.Select(SecretForms.Bare));
            }
        }
    }

    /// <summary>Connection strings may differ and mean the same databases, so the ids in these count.</summary>
    private IEnumerable<SharedSetting> ListClusters() =>
        from host in services.GetService<ProviderHosts>()?.Hosts ?? []
        where host.IsOpen
        select new SharedSetting($"Databases:{host.Options.Name}", $"the cluster {host.View.Configuration.ClusterId}");

    private SharedSetting[] ListOfOrleans()
    {
        var membership = services.GetRequiredService<IOptions<ClusterMembershipOptions>>().Value;
        return
        [
            new("Orleans:ServiceId", services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId),
            new("Orleans:ProbeTimeout", Format(membership.ProbeTimeout)),
            new("Orleans:MinProbeTimeout", Format(membership.MinProbeTimeout)),
            new("Orleans:MaxProbeTimeout", Format(membership.MaxProbeTimeout)),
            new("Orleans:LivenessEnabled", Format(membership.LivenessEnabled)),
            new("Orleans:NumMissedProbesLimit", Format(membership.NumMissedProbesLimit)),
            new("Orleans:NumVotesForDeathDeclaration", Format(membership.NumVotesForDeathDeclaration)),
        ];
    }

    /// <summary>A silo may leave the backups to others, and may have its own folder for the scheduled ones.</summary>
    private IEnumerable<SharedSetting> ListOfService()
    {
        var own = options.Value;
        yield return Digest("CasPaxos:ClusterSecrets", own.ClusterSecrets.Select(SecretForms.Bare));
        if (continuous.IsOn)
        {
            yield return new(SharedSetting.OfBackup, $"{continuous.Place}".TrimEnd('/', '\\'));
            yield return new($"{SharedSetting.OfBackup}Days", Format(own.ContinuousBackupDays));
            yield return new($"{SharedSetting.OfBackup}Interval", Format(own.ContinuousBackupInterval));
        }

        if (own.BackupFolder is not null)
        {
            yield return new("CasPaxos:BackupInterval", Format(own.BackupInterval));
            yield return new("CasPaxos:BackupsKept", Format(own.BackupsKept));
        }
    }

    /// <summary>Each encrypted file begins with this id. Further keys only decrypt, so they may differ.</summary>
    /// <returns>Null if the file cannot be read, which the silo reports as a problem of its backup.</returns>
    private SharedSetting? FindKeyId()
    {
        try
        {
            var id = continuous.ReadKeys()?.Current.Id;
            return new($"{SharedSetting.OfBackup}KeyFile", id is null ? "no key" : $"the key with the id {id}");
        }
        catch (FormatException)
        {
            return null;
        }
    }
}
