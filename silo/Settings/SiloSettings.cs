using System.Reflection;
using CasPaxos.AdoNet;
using CasPaxos.Coordination;
using CasPaxos.Grpc;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Validation;
using Microsoft.Extensions.Options;

namespace CasPaxos.Silo;

/// <summary>Reads and checks the settings of the process.</summary>
internal static class SiloSettings
{
    /// <summary>The configuration section of the register service.</summary>
    public const string RegistersSection = "CasPaxos";

    /// <summary>The configuration section of a cluster of nodes.</summary>
    public const string ClusterSection = $"{RegistersSection}:Cluster";

    /// <summary>The first is read and checked apart. The second has no effect, but release 0.8 accepts it.</summary>
    private static readonly string[] OtherKeys =
        [ClusterSection, $"{SiloHostOptions.Section}:Tls:{nameof(TlsSettings.Enabled)}"];

    /// <summary>Checks that the command line contains only settings.</summary>
    /// <exception cref="SettingsException">An argument is not a setting.</exception>
    public static string[] CheckArguments(IReadOnlyList<string> arguments)
    {
        for (var i = 0; i < arguments.Count; i++)
        {
            var argument = arguments[i];
            if (!argument.StartsWith("--", StringComparison.Ordinal)
                || !argument.Contains(':', StringComparison.Ordinal))
            {
                throw new SettingsException(
                    [$"'{argument}' is neither a command nor a setting such as --CasPaxos:Slot=0."]);
            }

            if (!argument.Contains('=', StringComparison.Ordinal) && ++i == arguments.Count)
            {
                throw new SettingsException([$"{argument[2..]} has no value."]);
            }
        }

        return [.. arguments];
    }

    /// <summary>
    /// Reads and checks the options of the process. Checks those of the registers only for their syntax.
    /// </summary>
    /// <exception cref="SettingsException">Settings are wrong or unknown.</exception>
    public static SiloHostOptions Read(IConfiguration configuration)
    {
        var errors = new List<string>();
        var options = Bind<SiloHostOptions>(configuration.GetSection(SiloHostOptions.Section), errors);
        WarnOfSingleValues(configuration.GetSection(SiloHostOptions.Section), options);
        var registers = Bind<CasPaxosOptions>(configuration.GetSection(RegistersSection), errors);
        var cluster = Clean(configuration.GetSection(ClusterSection), typeof(CasPaxosClusterOptions), errors);
        CheckNodes(options, cluster, configuration, errors);
        if (options.Clustering == ClusteringKind.CasPaxos
            && ClusteringDatabases(options, registers, configuration).Count == 0)
        {
            errors.Add(
                $"{SiloHostOptions.Section}:{nameof(options.ClusteringDatabases)}: is needed, because Clustering is " +
                "CasPaxos and not every replica has a ConnectionString or a known ConnectionName.");
        }

        const string Endpoints = "Kestrel:Endpoints";
        if (configuration.GetSection(Endpoints).GetChildren().Any())
        {
            errors.Add($"{Endpoints}: would replace Silo:{nameof(options.HttpUrl)} without its checks. Use that.");
        }

        // ASPNETCORE_HTTP_PORTS has no effect either, but container images set it, and the server logs a warning about
        // it.
        if (configuration[WebHostDefaults.ServerUrlsKey] is { Length: > 0 } urls)
        {
            errors.Add(
                $"{WebHostDefaults.ServerUrlsKey}: '{urls}', from --urls or ASPNETCORE_URLS, has no effect; use " +
                $"Silo:{nameof(options.HttpUrl)}.");
        }

        var rules = new ValidateOptionsResultBuilder();
        AccessRules.Check(registers.Access, nameof(registers.Access), rules);
        errors.AddRange(SettingsException.Name(RegistersSection, rules.Build().Failures ?? []));

        var result = new SiloHostOptionsValidator(registers.Access.Count > 0).Validate(null, options);
        if (result.Failed)
        {
            errors.AddRange(SettingsException.Name(SiloHostOptions.Section, result.Failures));
        }

        return errors.Count == 0 ? options : throw new SettingsException(errors);
    }

    /// <summary>The options of the registers, after <see cref="Read"/> has checked their syntax.</summary>
    public static CasPaxosOptions ReadRegisters(IConfiguration configuration) =>
        Bind<CasPaxosOptions>(configuration.GetSection(RegistersSection), errors: []);

    /// <summary>
    /// The encryption of the connections to nodes, if their addresses are https: the same as for silos.
    /// </summary>
    /// <exception cref="SettingsException">The certificate or the name of the silos is missing.</exception>
    public static NodeTls? NodeTls(CasPaxosClusterOptions cluster, SiloTls? tls) =>
        !cluster.Nodes.Any(node => node?.StartsWith("https:", StringComparison.OrdinalIgnoreCase) == true) ? null
        : tls is null ? throw new SettingsException(
            [$"{ClusterSection}:{nameof(cluster.Nodes)}: are https, but there is no Silo:Tls:CertificatePath."])
        : tls.ForNodes();

    /// <summary>The databases that store the membership, for <see cref="ClusteringKind.CasPaxos"/>.</summary>
    public static IReadOnlyList<string> ClusteringDatabases(
        SiloHostOptions host, CasPaxosOptions registers, IConfiguration configuration)
    {
        if (host.ClusteringDatabases.Count > 0)
        {
            return [.. host.ClusteringDatabases];
        }

        var databases = registers.Slots.Select(slot => ConnectionStringOf(slot, configuration)).OfType<string>();
        return databases.Count() == registers.Slots.Count
            ? [.. databases]
            : []; // Some databases of a cluster are not a cluster.
    }

    /// <summary>
    /// The connection string of a replica; null if the replica is in grain storage, or if the name of the string is not
    /// known.
    /// </summary>
    public static string? ConnectionStringOf(CasPaxosSlotOptions slot, IConfiguration configuration) =>
        (slot.ConnectionString ?? (slot.ConnectionName is { } name ? configuration.GetConnectionString(name) : null))
            is { } text ? WithInvariant(slot, text) : null;

    private static string WithInvariant(CasPaxosSlotOptions slot, string connectionString)
    {
        try
        {
            return ConnectionInvariant.Join(slot.Invariant, connectionString);
        }
        catch (ArgumentException wrong)
        {
            throw new SettingsException([$"{RegistersSection}:Slots: {wrong.Message}"]);
        }
    }

    /// <summary>Checks that clusters of nodes use no other membership, because the nodes store it too.</summary>
    private static void CheckNodes(
        SiloHostOptions options, IConfiguration cluster, IConfiguration configuration, List<string> errors)
    {
        const string Clustering = nameof(options.Clustering);
        var hasNodes = cluster.GetSection(nameof(CasPaxosClusterOptions.Nodes)).GetChildren()
            .Concat(cluster.GetSection(nameof(CasPaxosClusterOptions.Databases)).GetChildren()).Any();
        if (hasNodes && configuration[$"{SiloHostOptions.Section}:{Clustering}"] is null)
        {
            options.Clustering = ClusteringKind.Nodes;
        }
        else if (hasNodes != (options.Clustering == ClusteringKind.Nodes))
        {
            errors.Add(hasNodes
                ? $"{SiloHostOptions.Section}:{Clustering}: is {options.Clustering}, but {ClusterSection} has " +
                    "replicas, which store the membership too. Remove one of the two settings."
                : $"{ClusterSection}:{nameof(CasPaxosClusterOptions.Nodes)}: is missing, but {Clustering} is " +
                    $"{nameof(ClusteringKind.Nodes)}. List the addresses of all nodes.");
        }
        else if (!hasNodes && !configuration.GetSection($"{RegistersSection}:{nameof(CasPaxosOptions.Slots)}").Exists())
        {
            const string Nodes = $"{ClusterSection}:{nameof(CasPaxosClusterOptions.Nodes)}";
            if (!string.IsNullOrEmpty(configuration[Nodes]))
            {
                errors.Add($"{Nodes}: is a single value, but must be a list, such as [ \"http://db0:7070\" ].");
            }
            else if (!string.IsNullOrEmpty(cluster[nameof(CasPaxosClusterOptions.Databases)]))
            {
                errors.Add($"{ClusterSection}:Databases: is a single value, but must be a list of connection strings.");
            }
            else if (cluster[nameof(CasPaxosClusterOptions.Node)] is not null)
            {
                errors.Add($"{Nodes}: is missing. List the addresses of all nodes, such as http://db0:7070.");
            }
        }
    }

    /// <summary>The binder skips a single value where it expects several, as in <c>"Tls": true</c>.</summary>
    private static void WarnOfSingleValues(IConfigurationSection section, SiloHostOptions options)
    {
        var groups = SettingsBinder.Match(section, typeof(SiloHostOptions))
            .Where(static one => one.Setting?.PropertyType is { IsValueType: false } type && type != typeof(string))
            .Select(static one => one.Key);
        foreach (var key in groups.Prepend(section).Where(static key => !string.IsNullOrEmpty(key.Value)))
        {
            SettingsWarnings.Add(options, $"{key.Path} is a section or a list, so a single value has no effect.");
        }
    }

    private static T Bind<T>(IConfigurationSection section, List<string> errors)
        where T : new()
    {
        var options = new T();
        try
        {
            new SettingValues(warning => SettingsWarnings.Add(options, warning), errors.Add)
                .Read(Clean(section, typeof(T), errors), typeof(T)).Bind(options);
        }
        catch (InvalidOperationException failure)
        {
            errors.Add(failure.Message);
        }

        return options;
    }

    /// <summary>Reads the files that a section names, and reports its unknown settings.</summary>
    private static IConfiguration Clean(IConfigurationSection section, Type type, List<string> errors)
    {
        try
        {
            var clean = section.Clean(type);
            errors.AddRange(SettingsBinder.Match(clean, type)
                .Where(static found => IsRefused(found.Key, found.Options, found.Setting))
                .Select(static found => $"{found.Key.Path}: there is no such setting." +
                    (found.Setting is null ? HintFor(found.Key, found.Options) : "")));
            return clean;
        }
        catch (OrleansConfigurationException unusable)
        {
            throw new SettingsException([unusable.Message]); // All further errors would follow from this one.
        }
    }

    /// <summary>Whoever sets a token wants the API closed, and must not be left to just remove that setting.</summary>
    private static string HintFor(IConfigurationSection key, Type options) =>
        key.Path.Equals($"{SiloHostOptions.Section}:BearerToken", StringComparison.OrdinalIgnoreCase)
            ? " Protect the silo with access rules in CasPaxos:Access instead, as docs/security.md describes."
            : UnknownKeys.Hint(
                key.Key,
                SettingsBinder.KeysOf(options).Concat(options == typeof(CasPaxosOptions) ? ["Cluster"] : []));

    /// <summary>
    /// True for a key that stops the start. A misspelt one would otherwise be ignored, and its default would apply
    /// unnoticed. An unknown key of coordination only gets the warning of the library, as in all releases.
    /// </summary>
    private static bool IsRefused(IConfigurationSection key, Type options, PropertyInfo? setting) => setting is null
        ? options != typeof(CoordinationOptions) && !OtherKeys.Contains(key.Path, StringComparer.OrdinalIgnoreCase)
        : setting.PropertyType == typeof(NodeTls); // Set through Silo:Tls.
}
