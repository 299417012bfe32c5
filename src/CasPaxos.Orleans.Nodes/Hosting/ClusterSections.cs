using System.Reflection;
using CasPaxos.Orleans.Validation;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans;

/// <summary>
/// Reads the settings beside the section of a cluster. An application names only <c>CasPaxos:Cluster</c>, and expects
/// <c>CasPaxos:Access</c> to apply too, even if this configuration is not the host's or the section has another name.
/// </summary>
internal static class ClusterSections
{
    /// <summary>The documented section of a cluster.</summary>
    public const string Path = ProviderSections.Cluster;

    private const string Cluster = "Cluster";
    private const string Client = "Client";
    private const string Access = nameof(CasPaxosOptions.Access);
    private const string Token = nameof(GrainRegisterClientOptions.Token);
    private const string Digest = nameof(CasPaxosAccessRule.TokenSha256);

    private static readonly string[] Credentials =
    [
        Token, $"{Token}File", Digest, $"{Digest}File", nameof(CasPaxosAccessRule.Certificate),
    ];

    /// <summary>The keys of silos and of clients. Both may use one settings file.</summary>
    public static IReadOnlyList<string> Keys { get; } =
    [
        .. SettingsBinder.KeysOf(typeof(CasPaxosClusterOptions)),
        .. SettingsBinder.KeysOf(typeof(CasPaxosClientClusterOptions)),
    ];

    /// <summary>Sets the options of a cluster from the section that the application has named.</summary>
    public static void BindCluster<TOptions>(
        this OptionsBuilder<TOptions> options, IConfiguration section, IConfiguration host)
        where TOptions : class => options.BindSection(section, Keys).Configure<IServiceProvider>((settings, services) =>
        {
            if (section is IConfigurationSection { Path: var path } && !Is(path, Path)
                && HostSettings.Find(host, services, Path).Exists())
            {
                SettingsWarnings.Add(settings, $"{Path} has no effect, because UseCasPaxosCluster was given {path}.");
            }
        });

    /// <summary>Takes the defaults of the register service from the parent of a cluster's section.</summary>
    public static void DefaultToParent(
        this OptionsBuilder<CasPaxosOptions> options, IConfiguration section, IConfiguration host)
    {
        if (FindParent(section, host) is { } parent)
        {
            options.DefaultTo(parent, IsOwn(parent), Access, [Cluster, Client], static rules => rules.GetChildren()
                .Any(rule => Credentials.Any(credential => rule[credential] is not null)));
        }
    }

    /// <summary>Takes the defaults of a client from the section <c>Client</c> beside that of a cluster.</summary>
    public static void DefaultToParent(
        this OptionsBuilder<GrainRegisterClientOptions> options, IConfiguration section, IConfiguration host)
    {
        if (FindParent(section, host) is { } parent)
        {
            // Under another name, this may be a token for another service, which must not be sent to the silos.
            options.DefaultTo(parent.GetSection(Client), IsOwn(parent), Token, [], static _ => false);
        }
    }

    /// <summary>
    /// Discards configured slots that have nothing in common with the nodes, unless the application has asked for them.
    /// They may be left from the databases that the cluster had before.
    /// </summary>
    public static SettingsMerge<CasPaxosOptions> KeepToNodes(IServiceProvider services) => (options, defaults) =>
    {
        var nodes = services.GetRequiredService<IOptions<CasPaxosClusterOptions>>().Value.Replicas;
        if (defaults.Slots is [var first, ..] && options.Slots.Contains(first) && nodes.Count > 0
            && !options.Slots.Any(slot => nodes.Contains(slot.Node ?? slot.ConnectionString ?? "")))
        {
            options.Slots.Clear();
            SettingsWarnings.Add(
                options, $"{HostSettings.Root}:Slots has no effect, because it has none of the cluster's replicas.");
        }
    };

    /// <summary>Warns a client of keys in <c>CasPaxos</c> that silos do not read either, such as a token.</summary>
    public static void WarnOfUnknown(this OptionsBuilder<GrainRegisterClientOptions> options, IConfiguration host) =>
        options.Configure<IServiceProvider>((settings, services) =>
        {
            string[] known = [Cluster, Client, .. SettingsBinder.KeysOf(typeof(CasPaxosOptions))];
            foreach (var key in HostSettings.Find(host, services, HostSettings.Root).GetChildren()
                .Where(key => !known.Contains(key.Key, StringComparer.OrdinalIgnoreCase)))
            {
                SettingsWarnings.Add(settings, UnknownKeys.Describe(key, known));
            }
        });

    /// <remarks>
    /// Under another name than <c>CasPaxos</c>, a key such as <c>Timeout</c> may belong to the application. So only
    /// access rules are taken, which must never be missed, and other keys with the name of a setting get a warning.
    /// </remarks>
    private static void DefaultTo<TOptions>(
        this OptionsBuilder<TOptions> options,
        IConfiguration section,
        bool isOwn,
        string credentials,
        string[] others,
        Predicate<IConfigurationSection> areCredentials)
        where TOptions : class, new()
    {
        options.Follow(_ => section).DefaultTo(new SettingsSource<TOptions>(_ => isOwn ? section : Taken(), others));
        options.Configure<IEnumerable<NamedSection<TOptions>>>((settings, named) =>
        {
            var isRead = isOwn || named.Any(other => other.Path == (section as IConfigurationSection)?.Path);
            foreach (var key in SettingsBinder.KeysOf(typeof(TOptions)).Select(section.GetSection)
                .Where(key => !isRead && key.Exists() && !Taken().GetSection(key.Key).Exists()))
            {
                SettingsWarnings.Add(
                    settings,
                    $"UseCasPaxosCluster does not read {key.Path}. If it is a setting of CasPaxos, pass its section " +
                    $"to AddCasPaxos, or move it to the section {HostSettings.Root}.");
            }
        });

        IConfiguration Taken() =>
            section.Only(section.GetSection(credentials) is var key && areCredentials(key) ? key : null);
    }

    private static bool IsOwn(IConfiguration parent) =>
        parent is IConfigurationSection { Key: var key } && Is(key, HostSettings.Root);

    /// <summary>Returns the parent of a section; null for a whole configuration.</summary>
    private static IConfiguration? FindParent(IConfiguration section, IConfiguration host)
    {
        if (section is not IConfigurationSection { Path: var path })
        {
            return null;
        }

        // A section has no public way to its configuration. The host's is the best guess if the field is not found.
        var root = section.GetType().GetFields(BindingFlags.Instance | BindingFlags.NonPublic)
            .Select(field => field.GetValue(section)).OfType<IConfigurationRoot>().FirstOrDefault() ?? host;
        return ConfigurationPath.GetParentPath(path) is { } parent ? root.GetSection(parent) : root;
    }

    private static bool Is(string key, string name) => key.Equals(name, StringComparison.OrdinalIgnoreCase);
}
