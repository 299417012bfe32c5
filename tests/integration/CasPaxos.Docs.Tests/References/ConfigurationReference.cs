using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Text;
using CasPaxos.Coordination;
using CasPaxos.Grpc;
using CasPaxos.Logs;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Rehearsing;
using CasPaxos.Orleans.Storage;
using CasPaxos.Postgres;
using CasPaxos.Proposers;
using CasPaxos.Registers;
using CasPaxos.Silo;
using CasPaxos.Sqlite;

namespace CasPaxos.Docs.Tests.References;

/// <summary>
/// Writes docs/configuration.md from the XML documentation of the options, so that the page is always right.
/// </summary>
internal static class ConfigurationReference
{
    private const string Head =
        """
        # Settings

        Most applications need only [the first section](#a-cluster-that-keeps-its-own-state).
        [Deploy on three machines](production.md#3-write-the-settings) has an example.

        In names, "slot" means replica and "team" means shard. The [glossary](concepts.md#glossary) has the other names.

        The items of a list are numbered (`Nodes:0`), and [values](values.md) have units, as in `6h` or `4MiB`. An
        `OrleansConfigurationException` at the start names the invalid settings and their limits.

        `UseCasPaxosCluster` and `AddCasPaxos` read the section `CasPaxos` of the application's configuration, in
        silos and in clients, also if they are given a delegate.

        - Options from code, and from a section that is passed to these methods, override that section. A list from
          code replaces the configured one. Access rules from both places apply.
        - `UseCasPaxosCluster(section)` also reads the parent of its section. If the parent is not named `CasPaxos`,
          it takes only `Access` from there. Pass the parent to `AddCasPaxos` for the other settings.
        - The sections under `Orleans` also apply to the providers that `UseCasPaxosCluster` adds to a silo.
        - A key that has no effect, such as a misspelt one, is logged as a warning (event 6100). `caspaxos-silo`
          refuses it, and so does an application if the key [could delete or allow more](values.md#misspelt-keys).
        - Access rules and a client's `Token` follow the settings files without a restart.

        """;

    /// <summary>
    /// The title of a section of the page, its options, and where users set them. The summary of the class takes the
    /// place of <c>{summary}</c>.
    /// </summary>
    private static readonly (string Title, Type Options, string Where)[] Sections =
    [
        ("A cluster that keeps its own state", typeof(CasPaxosClusterOptions),
            "`siloBuilder.UseCasPaxosCluster(…)`; section `CasPaxos:Cluster`."),
        ("A client of such a cluster", typeof(CasPaxosClientClusterOptions),
            "`clientBuilder.UseCasPaxosCluster(…)`; section `CasPaxos:Cluster` of the client."),
        ("The register service", typeof(CasPaxosOptions), "`siloBuilder.AddCasPaxos(…)`; section `CasPaxos`."),
        ("A replica of the service", typeof(CasPaxosSlotOptions), "Section `CasPaxos:Slots:N`."),
        ("An access rule", typeof(CasPaxosAccessRule), "Section `CasPaxos:Access:N`."),
        ("A client of the service", typeof(GrainRegisterClientOptions),
            "`clientBuilder.AddCasPaxos(…)`; section `CasPaxos:Client`."),
        ("Grain storage", typeof(CasPaxosGrainStorageOptions),
            "`siloBuilder.AddCasPaxosGrainStorage(…)`; section `Orleans:GrainStorage:{name}` with `ProviderType` " +
            "`CasPaxos`. There, `SerializerKey` can name a keyed `IGrainStorageSerializer` among the services."),
        ("A rule of expiry", typeof(StateExpiryRule), "Section `Orleans:GrainStorage:{name}:ExpiryRules:N`."),
        ("Streams", typeof(CasPaxosStreamOptions), "`siloBuilder.AddCasPaxosStreams(…)`. {summary}"),
        ("Event sourcing", typeof(CasPaxosLogConsistencyOptions),
            "`siloBuilder.AddCasPaxosLogConsistencyProvider(…)`."),
        ("Journal storage", typeof(CasPaxosJournalOptions),
            "`siloBuilder.AddCasPaxosJournalStorage(…)` and `UseCasPaxosDurableJobs(…)`; section " +
            "`Orleans:Journaling:{name}` with `ProviderType` `CasPaxos`."),
        ("Clustering", typeof(CasPaxosClusteringOptions),
            "`UseCasPaxosClustering(…)` of silos and clients; section `Orleans:Clustering` with `ProviderType` " +
            "`CasPaxos`."),
        ("Reminders", typeof(CasPaxosReminderOptions),
            "`siloBuilder.UseCasPaxosReminders(…)`; section `Orleans:Reminders` with `ProviderType` `CasPaxos`."),
        ("Grain directory", typeof(CasPaxosGrainDirectoryOptions),
            "`siloBuilder.UseCasPaxosGrainDirectoryAsDefault(…)` and `AddCasPaxosGrainDirectory(…)`; section " +
            "`Orleans:GrainDirectory:{name}` with `ProviderType` `CasPaxos`."),
        ("Rehearsal", typeof(RehearsalOptions), "Given to the rehearsal of a release."),
        ("Databases of a provider", typeof(DirectRegisterOptions),
            "Grain storage, clustering, reminders and the grain directory all have these settings."),
        ("Locks and watches", typeof(CoordinationOptions),
            "Sections `CasPaxos:Coordination` and `CasPaxos:Client:Coordination`, or given to `Coordinator`."),
        ("One lock", typeof(LockOptions), "Given to `Coordinator.AcquireAsync`."),
        ("Logs", typeof(LogOptions), "Given to `LogClient`."),
        ("A replicated state machine", typeof(StateMachineOptions<,>), "Given to `ReplicatedStateMachine`."),
        ("The program caspaxos-silo", typeof(SiloHostOptions), "Section `Silo`."),
        ("TLS of caspaxos-silo", typeof(TlsSettings), "Section `Silo:Tls`."),
        ("TLS in your own application", typeof(TlsFileOptions), "Given to `TlsFiles`."),
        ("Aspire", typeof(global::Aspire.Hosting.CasPaxosAspireOptions), "Given to `AddCasPaxosCluster`."),
        ("Registers without Orleans", typeof(RegisterClientOptions), "Given to `RegisterClient`."),
        ("Rounds and retries", typeof(ProposerSettings), "`RegisterClientOptions.Proposer`."),
        ("Connections to nodes", typeof(PeerOptions), "Given to `GrpcCluster.OpenAsync`."),
        ("The store of a node", typeof(SqliteAcceptorOptions), "For code that opens a store itself."),
        ("PostgreSQL acceptors", typeof(PostgresAcceptorOptions), "Given to `PostgresCluster.OpenAsync`."),
        ("Initialisation", typeof(PostgresInitOptions), "Given to `PostgresCluster.InitializeAsync`."),
        ("Initialisation by a silo", typeof(CasPaxosStorageInitOptions), "Given to `InitializeCasPaxosAsync`."),
    ];

    public static string Write()
    {
        var page = new StringBuilder(Head);
        foreach (var (title, options, where) in Sections.Concat(FindUnlisted()))
        {
            var isProvider = options.IsSubclassOf(typeof(DirectRegisterOptions));
            var shared = isProvider ? " Also the [shared settings](#databases-of-a-provider)." : "";
            var text = where.Replace("{summary}", Documentation.Of(options), StringComparison.Ordinal);
            page.Append(CultureInfo.InvariantCulture, $"\n## {title}\n\n`{NameOf(options)}`. {text}{shared}\n");
            var own = PropertiesOf(options).Where(property => !isProvider || property.DeclaringType == options);
            page.AppendTable(
                ["setting", "type", "meaning"],
                own.Select(string[] (one) => [$"`{one.Name}`", TypeOf(one.PropertyType), MeaningOf(one)]));
        }

        return page.ToString();
    }

    /// <summary>A new class of options gets a section even if nobody has chosen a title for it.</summary>
    private static IEnumerable<(string, Type, string)> FindUnlisted() =>
        from type in Product.Assemblies.SelectMany(assembly => assembly.GetExportedTypes())
        where type.IsClass && NameOf(type).EndsWith("Options", StringComparison.Ordinal)
        where !Sections.Any(section => section.Options == type)
        orderby type.Name
        select (NameOf(type), type, "{summary}");

    private static string MeaningOf(PropertyInfo setting)
    {
        // Only Orleans' interface documents this one.
        var text = Documentation.Of(setting) ?? (setting.Name == "GrainStorageSerializer"
            ? "Serializes the states. Default: the serializer that is registered under the storage's name, or " +
                "else Orleans' default. From code only."
            : throw new InvalidOperationException($"{setting.DeclaringType}.{setting.Name} has no summary."));
        return setting.IsDefined(typeof(RedactAttribute))
            ? $"{text} In the configuration, `{setting.Name}File` can name a file with the value instead."
            : text;
    }

    private static string NameOf(Type type) => type.Name.Split('`')[0];

    private static IEnumerable<PropertyInfo> PropertiesOf(Type options) =>
        options.GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Where(property => property.CanWrite || property.PropertyType != typeof(string)
                && property.PropertyType.IsAssignableTo(typeof(IEnumerable)));

    private static string TypeOf(Type type) => Nullable.GetUnderlyingType(type) is { } inner ? TypeOf(inner)
        : type == typeof(TimeSpan) ? "time"
        : type == typeof(bool) ? "boolean"
        : type == typeof(int) || type == typeof(long) || type == typeof(double) ? "number"
        : type == typeof(string) ? "text"
        : type.IsAssignableTo(typeof(Delegate)) ? "code"
        : type.IsEnum ? string.Join(" or ", Enum.GetNames(type).Select(name => $"`{name}`"))
        : type != typeof(string) && type.IsAssignableTo(typeof(IEnumerable)) ? "list"
        : $"`{NameOf(type)}`";
}
