using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Text;
using System.Xml.Linq;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Storage;
using CasPaxos.Postgres;
using CasPaxos.Proposers;
using CasPaxos.Registers;
using CasPaxos.Testing;

namespace CasPaxos.Silo.Tests;

/// <summary>
/// Writes docs/configuration.md from the XML documentation of the options, so that the page is always right.
/// </summary>
internal static class ConfigurationReference
{
    /// <summary>The title of a section of the page, its options, and where users set them.</summary>
    private static readonly (string Title, Type Options, string Where)[] Pages =
    [
        ("The host of a silo", typeof(SiloHostOptions), "Section `Silo` of `caspaxos-silo`."),
        ("The register service", typeof(CasPaxosOptions), "`siloBuilder.AddCasPaxos(…)`; section `CasPaxos`."),
        ("A cluster that keeps its own state", typeof(CasPaxosClusterOptions),
            "`siloBuilder.UseCasPaxosCluster(…)`; section `CasPaxos:Cluster`."),
        ("A client of such a cluster", typeof(CasPaxosClientClusterOptions),
            "`clientBuilder.UseCasPaxosCluster(…)`; section `CasPaxos:Cluster` of the client."),
        ("A slot of the service", typeof(CasPaxosSlotOptions), "Section `CasPaxos:Slots:N`."),
        ("An access rule", typeof(CasPaxosAccessRule), "Section `CasPaxos:Access:N`."),
        ("A client of the service", typeof(GrainRegisterClientOptions),
            "`clientBuilder.AddCasPaxos(…)`; section `CasPaxos:Client`."),
        ("Locks and watches", typeof(Coordination.CoordinationOptions),
            "Sections `CasPaxos:Coordination` and `CasPaxos:Client:Coordination`, or given to `Coordinator`."),
        ("Databases of a provider", typeof(DirectRegisterOptions),
            "Grain storage, clustering, reminders and the grain directory all have these settings."),
        ("Grain storage", typeof(CasPaxosGrainStorageOptions),
            "`siloBuilder.AddCasPaxosGrainStorage(…)`; section `Orleans:GrainStorage:{name}` with `ProviderType` " +
            "`CasPaxos`."),
        ("Clustering", typeof(CasPaxosClusteringOptions),
            "`UseCasPaxosClustering(…)` of silos and clients; section `Orleans:Clustering` with `ProviderType` " +
            "`CasPaxos`."),
        ("Reminders", typeof(CasPaxosReminderOptions),
            "`siloBuilder.UseCasPaxosReminders(…)`; section `Orleans:Reminders` with `ProviderType` `CasPaxos`."),
        ("Grain directory", typeof(CasPaxosGrainDirectoryOptions),
            "`siloBuilder.UseCasPaxosGrainDirectoryAsDefault(…)` and `AddCasPaxosGrainDirectory(…)`; section " +
            "`Orleans:GrainDirectory:{name}` with `ProviderType` `CasPaxos`."),
        ("Streams", typeof(CasPaxosStreamOptions),
            "`siloBuilder.AddCasPaxosStreams(…)`; section `Orleans:Streaming:{name}` with `ProviderType` `CasPaxos`."),
        ("Event sourcing", typeof(CasPaxosLogConsistencyOptions),
            "`siloBuilder.AddCasPaxosLogConsistencyProvider(…)`."),
        ("Journal storage", typeof(CasPaxosJournalOptions),
            "`siloBuilder.AddCasPaxosJournalStorage(…)` and `UseCasPaxosDurableJobs(…)`."),
        ("Registers without Orleans", typeof(RegisterClientOptions), "Given to `RegisterClient`."),
        ("Rounds and retries", typeof(ProposerSettings), "`RegisterClientOptions.Proposer`."),
        ("PostgreSQL acceptors", typeof(PostgresAcceptorOptions), "Given to `PostgresCluster.OpenAsync`."),
        ("Initialisation", typeof(PostgresInitOptions), "Given to `PostgresCluster.InitializeAsync`."),
    ];

    public static string Write()
    {
        var page = new StringBuilder(
            """
            # Configuration

            This page is generated from the options in the code. A list's items are numbered (`ConnectionStrings:0`),
            and times are written `00:00:05`. An `OrleansConfigurationException` at the start names every invalid
            setting and its limits.

            `UseCasPaxosCluster` and `AddCasPaxos` read the section `CasPaxos` of the host's configuration, in silos and
            in clients, also if they are given a delegate.

            - Options from code, and from a section that is passed to these methods, override it. A list from code
              replaces the configured one. Access rules from both places apply.
            - `UseCasPaxosCluster(section)` also reads the parent of its section. If the parent is not named `CasPaxos`,
              it takes only `Access` from there. Pass the parent to `AddCasPaxos` for the other settings.
            - The sections under `Orleans` also apply to the providers that `UseCasPaxosCluster` adds to a silo.
            - A key that has no effect, such as a misspelt one, is logged as a warning (event 6100). `caspaxos-silo`
              refuses it.
            - Access rules and a client's `Token` follow the settings files without a restart.

            """);
        foreach (var (title, options, where) in Pages)
        {
            var isProvider = options.IsSubclassOf(typeof(DirectRegisterOptions));
            var shared = isProvider ? " Also the [shared settings](#databases-of-a-provider)." : "";
            page.Append(CultureInfo.InvariantCulture, $"\n## {title}\n\n`{options.Name}`. {where}{shared}\n");
            var own = PropertiesOf(options).Where(property => !isProvider || property.DeclaringType == options);
            if (own.Any())
            {
                page.Append("\n| setting | type | |\n| --- | --- | --- |\n");
            }

            foreach (var property in own)
            {
                page.Append(
                    CultureInfo.InvariantCulture,
                    $"| `{property.Name}` | {TypeOf(property.PropertyType)} | {Documentation.Of(property)} |\n");
            }
        }

        return page.ToString();
    }

    private static IEnumerable<PropertyInfo> PropertiesOf(Type options) =>
        options.GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Where(property => property.CanWrite || property.PropertyType != typeof(string)
                && property.PropertyType.IsAssignableTo(typeof(IEnumerable)));

    private static string TypeOf(Type type) => Nullable.GetUnderlyingType(type) is { } inner ? TypeOf(inner)
        : type == typeof(TimeSpan) ? "time"
        : type == typeof(bool) ? "boolean"
        : type == typeof(int) || type == typeof(long) ? "number"
        : type == typeof(string) ? "text"
        : type.IsAssignableTo(typeof(Delegate)) ? "code"
        : type.IsEnum ? string.Join(" or ", Enum.GetNames(type).Select(name => $"`{name}`"))
        : type != typeof(string) && type.IsAssignableTo(typeof(IEnumerable)) ? "list"
        : $"`{type.Name}`";

    /// <summary>The documentation files beside the assemblies.</summary>
    private static class Documentation
    {
        private static readonly Dictionary<Assembly, Dictionary<string, XElement>> Files = [];

        public static string Of(PropertyInfo property)
        {
            var declaring = property.DeclaringType!;
            if (!Files.TryGetValue(declaring.Assembly, out var members))
            {
                var file = Path.Combine(
                    AppContext.BaseDirectory, Path.ChangeExtension(declaring.Assembly.ManifestModule.Name, ".xml"));
                members = XDocument.Load(file).Descendants("member")
                    .ToDictionary(member => member.Attribute("name")!.Value);
                Files.Add(declaring.Assembly, members);
            }

            var summary = members.GetValueOrDefault($"P:{declaring.FullName}.{property.Name}")?.Element("summary");
            return summary is null
                ? "As Orleans has it."
                : string.Join(' ', Text(summary).Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries))
                    .Replace("|", "\\|", StringComparison.Ordinal);
        }

        private static string Text(XElement element) => string.Concat(element.Nodes().Select(node => node switch
        {
            XText text => text.Value,
            XElement { Name.LocalName: "see" } reference =>
                $"`{reference.Attribute("cref")?.Value.Split('.')[^1].Split('(')[0]}`",
            XElement { Name.LocalName: "c" } code => $"`{code.Value}`",
            XElement other => $" {Text(other)} ",
            _ => "",
        }));
    }
}

/// <summary>The page with all settings.</summary>
public sealed class ConfigurationReferenceTests
{
    /// <summary>
    /// This command updates the page: <c>CASPAXOS_WRITE_DOCS=1 dotnet test --filter ConfigurationReference</c>.
    /// </summary>
    [Fact]
    public void The_page_of_all_settings_says_what_the_options_say()
    {
        var page = Checkout.PathOf("docs", "configuration.md");
        if (Environment.GetEnvironmentVariable("CASPAXOS_WRITE_DOCS") is not null)
        {
            File.WriteAllText(page, ConfigurationReference.Write());
        }

        Assert.Equal(ConfigurationReference.Write(), File.ReadAllText(page));
    }
}
