using System.Globalization;
using System.Text.RegularExpressions;
using CasPaxos.Registers.Databases;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>
/// Opens connections with the settings that an acceptor relies on, from an application's connection string.
/// </summary>
internal static partial class Connections
{
    /// <summary>The advice for a connection string that Npgsql cannot read.</summary>
    public const string OtherProducts =
        "For MariaDB or MySQL, begin it with 'Invariant=MySql.Data.MySqlConnector;', and for SQL Server with " +
        "'Invariant=Microsoft.Data.SqlClient;'.";

    /// <summary>The driver's upper limit.</summary>
    private const int PoolSizeMax = 1024;

    /// <summary>Reads a user's connection string or URI. Show <see cref="Explain"/> instead of an exception.</summary>
    public static NpgsqlConnectionStringBuilder Read(string connectionString) =>
        new(ConnectionForms.ForDriver(connectionString));

    /// <summary>Reads a connection string and refuses what would make an acceptor unsafe.</summary>
    /// <exception cref="ArgumentException">The string is malformed, or names several servers.</exception>
    public static NpgsqlConnectionStringBuilder Parse(
        string connectionString, int slot, string what = "connection string")
    {
        NpgsqlConnectionStringBuilder settings;
        try
        {
            settings = Read(connectionString);
        }
        catch (Exception failure) when (ConnectionKeywords.IsUnreadable(failure))
        {
            // No inner exception: its message may quote the string, which may contain a password.
            throw new ArgumentException(
                $"The {what} of replica {slot} cannot be read by PostgreSQL's driver: {Explain(connectionString)}. " +
                OtherProducts,
                nameof(connectionString));
        }

        if (string.IsNullOrEmpty(settings.Host) || settings.Host.Contains(',', StringComparison.Ordinal))
        {
            throw SeveralServers(slot, what);
        }

        if (settings.TargetSessionAttributes is { Length: > 0 } and not ("any" or "Any"))
        {
            throw new ArgumentException(
                $"The {what} of replica {slot} sets Target Session Attributes, which choose among several servers. A " +
                "replica is one server, and always a primary: remove the setting.",
                nameof(connectionString));
        }

        return settings;
    }

    /// <inheritdoc cref="ConnectionKeywords.Explain" path="/returns"/>
    /// <summary>Says why Npgsql cannot read a connection string.</summary>
    public static string Explain(string connectionString) =>
        ConnectionKeywords.Explain(connectionString, static () => new NpgsqlConnectionStringBuilder());

    /// <summary>The slot and its address, for messages.</summary>
    public static string Place(NpgsqlConnectionStringBuilder settings, int slot) =>
        $"Replica {slot} at {Address(settings)}";

    /// <summary>Where a database is, without user and password.</summary>
    public static string Address(NpgsqlConnectionStringBuilder settings) =>
        $"{settings.Host}:{settings.Port}/{settings.Database ?? settings.Username}";

    /// <summary>Makes the connection string for another address, with the same login and settings.</summary>
    /// <returns>Null if it is no address of a PostgreSQL database.</returns>
    public static string? At(string address, NpgsqlConnectionStringBuilder settings)
    {
        // The host may be an IPv6 address, or a folder with a socket.
        var parts = AddressForm().Match(address);
        return parts.Success && int.TryParse(parts.Groups["port"].ValueSpan, out var port)
            ? new NpgsqlConnectionStringBuilder(settings.ConnectionString)
            {
                Host = parts.Groups["host"].Value,
                Port = port,
                Database = parts.Groups["database"].Value,
            }.ConnectionString
            : null;
    }

    /// <summary>The exception for settings that do not name exactly one server.</summary>
    public static ArgumentException SeveralServers(int slot, string what) => new(
        $"The {what} of replica {slot} must name exactly one host: a replica is one server. Another server does not " +
        "have its promises.");

    /// <summary>A pool of connections, each verified when it is opened.</summary>
    /// <exception cref="ArgumentException">
    /// The application's callback changed the host, the port or the database.
    /// </exception>
    public static NpgsqlDataSource Open(
        SlotDatabase database, PostgresAcceptorOptions options, Func<NpgsqlConnection, Task>? verify)
    {
        var index = database.Index.GetValueOrDefault();
        var given = database.Parse(index);
        var builder = new NpgsqlDataSourceBuilder(Effective(given, options, verify is not null).ConnectionString);
        builder.Name = $"{builder.ConnectionStringBuilder.ApplicationName} {Address(given)} {database.Purpose}";
        builder.UsePhysicalConnectionInitializer(RefuseToOpen, InitializeAsync);
        if (options.ConfigureDataSource is { } configure)
        {
            configure(index, builder);
            var changed = builder.ConnectionStringBuilder;
            if ((changed.Host, changed.Port, changed.Database) != (given.Host, given.Port, given.Database))
            {
                throw new ArgumentException(
                    $"{nameof(options.ConfigureDataSource)} changed the host, the port or the database of connection " +
                    $"string {index}. Set them in the connection string instead.");
            }

            Secure(changed, options, verify is not null); // The callback may have changed these.
        }

        if (verify is not null)
        {
            builder.UsePhysicalConnectionInitializer(RefuseToOpen, InitializeAsync); // The callback may have set one.
        }

        return Detached.Start(() => // The pool has timers. The culture ends with this context.
        {
            // Npgsql parses the settings again in the current culture, and some cultures refuse its minus sign.
            CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;

            // Close at once: a server that hangs does not answer a cancellation either.
            builder.ConnectionStringBuilder.CancellationTimeout = -1;
            return builder.Build();
        });

        static void RefuseToOpen(NpgsqlConnection connection) =>
            throw new NotSupportedException("Acceptors open their connections asynchronously.");

        async Task InitializeAsync(NpgsqlConnection connection)
        {
            // Npgsql passes no token to its initializer.
            using var deadline = RunningTime.Limit(options.ConnectTimeout);
            if (!options.IsBehindPooler && !await Sessions.ApplyAsync(connection, Session(options), deadline.Token))
            {
                throw new Poolers.FoundException(); // It has ignored the settings in the connection string.
            }

            await (verify?.Invoke(connection) ?? Task.CompletedTask);
        }
    }

    /// <summary>Adds the settings that an acceptor relies on to those of an application's connection string.</summary>
    /// <param name="given">The application's settings.</param>
    /// <param name="options">Limits.</param>
    /// <param name="verified">True for the connections of an acceptor.</param>
    public static NpgsqlConnectionStringBuilder Effective(
        NpgsqlConnectionStringBuilder given, PostgresAcceptorOptions options, bool verified)
    {
        var settings = new NpgsqlConnectionStringBuilder(given.ConnectionString);
        settings.ApplicationName = string.IsNullOrEmpty(given.ApplicationName) ? "caspaxos" : given.ApplicationName;
        Secure(settings, options, verified);
        return settings;
    }

    /// <summary>It ends first, so that an error shows whether a lock or a slow disk was the cause.</summary>
    public static TimeSpan LockTimeoutOf(PostgresAcceptorOptions options) => options.StatementTimeout * 0.75;

    /// <summary>The session settings of an acceptor.</summary>
    public static IReadOnlyList<(string Name, string Value)> Session(PostgresAcceptorOptions options)
    {
        var statement = (long)TimeSpans.Max(options.StatementTimeout, options.LateAnswerMax).TotalMilliseconds;
        return
        [
            ("statement_timeout", $"{statement}"),
            ("lock_timeout", $"{Math.Max(1, (long)LockTimeoutOf(options).TotalMilliseconds)}"),
            ("synchronous_commit", "on"),
            ("default_transaction_isolation", "read committed"),

            // A role or a database can have other defaults for these. The statements rely on these values.
            ("standard_conforming_strings", "on"),
            ("search_path", "pg_catalog"),
            ("idle_in_transaction_session_timeout", "0"),
            ("idle_session_timeout", "0"),
        ];
    }

    private static void Secure(NpgsqlConnectionStringBuilder settings, PostgresAcceptorOptions options, bool verified)
    {
        // Each user has a limit of its own, so that they can share a pool: see SharedConnections.
        settings.MaxPoolSize = verified ? PoolSizeMax : options.ConnectionsMax;
        settings.MinPoolSize = 1; // The driver opens none for this, but does not close the last one.
        if (!settings.ShouldSerialize("Connection Idle Lifetime")
            && !settings.ShouldSerialize("Connection Pruning Interval"))
        {
            (settings.ConnectionIdleLifetime, settings.ConnectionPruningInterval) =
                (WholeSeconds(DatabaseLimits.SurplusIdleMax), 2);
        }

        settings.Pooling = !options.IsBehindPooler;
        settings.Enlist = false; // An ambient transaction would delay the commit until after the reply.
        settings.NoResetOnClose = true; // No statement changes the session.

        // The next session behind a pooler would lack what is prepared.
        settings.MaxAutoPrepare = verified && !options.IsBehindPooler ? 16 : 0;
        settings.AutoPrepareMinUsages = 2;
        settings.Timeout = WholeSeconds(options.ConnectTimeout);

        // An acceptor's connections are the verified ones. It has timeouts of its own and never cancels: see
        // PostgresAcceptor.
        settings.CommandTimeout = verified ? 0 : WholeSeconds(options.Patience);
        settings.IncludeErrorDetail = false; // The detail may quote data.
        settings.PersistSecurityInfo = false;
        settings.SearchPath = null; // It would override the one in the session's options.
        settings.TargetSessionAttributes = null;

        // A host that is a folder or an abstract name is a local socket, which has no keepalive.
        var isLocal = settings.Host is ['/' or '@', ..];
        if (!isLocal && settings.KeepAlive == 0 && settings.TcpKeepAliveTime == 0)
        {
            settings.TcpKeepAlive = true; // Detects that the other machine is gone.
            settings.TcpKeepAliveTime = 10;
            settings.TcpKeepAliveInterval = 5;
        }

        // These go last: of two settings with the same name, the server uses the last.
        var session = Session(options).Select(setting =>
            $"-c {setting.Name}={setting.Value.Replace(" ", @"\ ", StringComparison.Ordinal)}");
        var ours = string.Join(' ', session);
        settings.Options = options.IsBehindPooler ? null // It refuses them.
            : settings.Options?.EndsWith(ours, StringComparison.Ordinal) == true ? settings.Options
            : $"{settings.Options} {ours}".Trim();
    }

    [GeneratedRegex("^(?<host>(?!https?:).+?):(?<port>[0-9]{1,5})/(?<database>.+)$", RegexOptions.CultureInvariant)]
    private static partial Regex AddressForm();

    private static int WholeSeconds(TimeSpan time) => Math.Max(1, (int)Math.Ceiling(time.TotalSeconds));
}
