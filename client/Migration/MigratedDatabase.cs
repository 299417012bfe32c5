using System.Reflection;
using System.Text;
using CasPaxos.Postgres;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Slots;
using Npgsql;

namespace CasPaxos.Client;

/// <summary>One database of <c>caspaxos migrate</c>: its connection, its stage, and the steps to the next.</summary>
internal sealed class MigratedDatabase : IAsyncDisposable
{
    public const string ApplicationName = "caspaxos migrate";

    /// <summary>An advisory lock that keeps two commands apart: "migrate" in ASCII.</summary>
    private const long CommandLock = 0x6d696772617465;

    /// <summary>No statement has a limit, because a count of millions of rows may take long.</summary>
    private static readonly (string, string)[] Session =
    [
        .. Sessions.Untimed, ("lock_timeout", "20s"), ("synchronous_commit", "on"),
        ("default_transaction_isolation", "read committed"), ("standard_conforming_strings", "on"),
    ];

    private readonly NpgsqlConnectionStringBuilder _settings;

    public MigratedDatabase(string connectionString, int index, TimeSpan timeout)
    {
        _settings = Connections.Parse(connectionString, index);
        _settings.ApplicationName = ApplicationName;
        Address = Connections.Address(_settings);
        Facts = new SlotFacts(index, Address);
        Connection = new NpgsqlConnection(new NpgsqlConnectionStringBuilder(_settings.ConnectionString)
        {
            Pooling = false,
            CommandTimeout = 0,
            TcpKeepAlive = _settings.Host is not ['/' or '@', ..],
            Timeout = Math.Clamp((int)timeout.TotalSeconds, 5, 60),
        }.ConnectionString);
    }

    public string Address { get; }

    public NpgsqlConnection Connection { get; }

    /// <summary>Which server and database this is.</summary>
    public SlotFacts Facts { get; private set; }

    public MigrationStage Stage { get; private set; }

    /// <summary>Null for a grain storage.</summary>
    public StoredIdentity? Identity { get; private set; }

    public bool IsPending => Stage < MigrationStage.Current;

    /// <summary>The table with the rows of format 1, while the database is pending.</summary>
    public string OldTable => Stage == MigrationStage.Old ? "caspaxos.register" : "caspaxos_format_1.register";

    /// <summary>A connection string with which a <see cref="MigrationStage.Copied"/> database serves.</summary>
    public string ForProtocol => new NpgsqlConnectionStringBuilder(_settings.ConnectionString)
    {
        Options = $"{_settings.Options} -c caspaxos.migrating=yes".Trim(),
    }.ConnectionString;

    /// <exception cref="ClusterException">The server cannot hold a slot.</exception>
    public async Task OpenAsync(CancellationToken stop)
    {
        await ProductCheck.OpenAsync(Connection, stop);
        await Sessions.ApplyAsync(Connection, Session, stop);
        var server = await ServerFacts.ReadAsync(Connection, stop);
        Facts = server.Problem is null
            ? Facts with { Server = server.Name, Store = $"{server.Name}, database {server.DatabaseOid}" }
            : throw Refuse(server.Problem);
    }

    /// <summary>Waits for a command that runs, or for the last statement of one that was killed.</summary>
    public async Task LockAsync(CancellationToken stop)
    {
        try
        {
            await ExecuteAsync($"SELECT pg_advisory_lock({CommandLock})", stop);
        }
        catch (PostgresException busy) when (busy.SqlState == PostgresErrorCodes.LockNotAvailable)
        {
            throw Refuse("another 'caspaxos migrate' is at work there. Wait until it has ended.");
        }
    }

    /// <summary>Reads the stage and the identity.</summary>
    /// <exception cref="ClusterException">The database holds no slot, or one of an unknown format.</exception>
    public async Task InspectAsync(CancellationToken stop)
    {
        if (await DatabaseFacts.ReadAsync(Connection, stop) is not { } facts)
        {
            Stage = await IsAsync("SELECT to_regclass('orleansstorage') IS NOT NULL", stop)
                && await IsAsync("SELECT true FROM orleansstorage WHERE graintypestring = 'caspaxos.slot'", stop)
                ? MigrationStage.GrainStorage
                : throw Refuse("it holds no acceptor. Correct its connection string, or leave it out.");
        }
        else if (facts.Identity.Unreadable is null)
        {
            (Stage, Identity) = (MigrationStage.Current, facts.Identity);
        }
        else if (!await IsAsync("SELECT format_version = 1 FROM caspaxos.describe()", stop))
        {
            throw Refuse($"{facts.Identity.Unreadable} This command converts only format 1.");
        }
        else if (await IsAsync("SELECT to_regprocedure('caspaxos.describe_migrated()') IS NULL", stop))
        {
            (Stage, Identity) = (MigrationStage.Old, await ReadOldIdentityAsync(stop));
        }
        else
        {
            await using var command = new NpgsqlCommand("SELECT * FROM caspaxos.describe_migrated()", Connection);
            await using var reader = await command.ExecuteReaderAsync(stop);
            var identity = (await DatabaseFacts.ReadAsync(reader, stop))!.Identity;
            Stage = identity.Complete ? MigrationStage.Copied : MigrationStage.Copying;
            Identity = identity with { Complete = true }; // The old one was, or the migration had not begun.
        }
    }

    /// <summary>Begins to replace the tables. From the commit on, no version serves this database.</summary>
    public async Task BeginSwitchAsync(CancellationToken stop)
    {
        await ExecuteAsync("BEGIN; SET LOCAL search_path = pg_catalog", stop);
        await ExecuteAsync(
            "SELECT set_config('caspaxos.new_format', $1, true), set_config('caspaxos.new_configuration', $2, true)",
            stop,
            $"{SqlScripts.FormatVersion}",
            Encoding.UTF8.GetString(ConfigurationCodec.Encode(new ConfigurationRecord(Identity!.Configuration!))));
        await ExecuteAsync($"{Script("set-aside")}\n{SqlScripts.Everything()}\n{Script("take-over")}", stop);
    }

    public async Task CommitSwitchAsync(CancellationToken stop)
    {
        await ExecuteAsync("COMMIT", stop);
        Stage = MigrationStage.Copying;
    }

    /// <summary>Lets the functions work, after all rows were copied.</summary>
    public async Task CompleteAsync(CancellationToken stop)
    {
        if (!await IsAsync($"SELECT (SELECT count(*) FROM {OldTable}) = count(*) FROM caspaxos.register", stop))
        {
            throw Refuse($"{OldTable} has another number of rows than its copy. Something else has written there.");
        }

        await ExecuteAsync("ANALYZE caspaxos.register", stop);
        await ExecuteAsync("UPDATE caspaxos.identity SET complete = true", stop);
        Stage = MigrationStage.Copied;
    }

    public async Task FinishAsync(CancellationToken stop)
    {
        await ExecuteAsync($"BEGIN;\n{Script("finish")}\nCOMMIT", stop);
        Stage = MigrationStage.Current;
    }

    /// <summary>Returns the first column of the first row; null if there is none.</summary>
    public async Task<object?> ExecuteAsync(string sql, CancellationToken stop, params object[] parameters)
    {
        await using var command = new NpgsqlCommand(sql, Connection);
        command.Parameters.AddRange(parameters.Select(static one => new NpgsqlParameter { Value = one }).ToArray());

        // Without a result, errors of all statements are reported, and not only those of the first one.
        return sql.Contains(';', StringComparison.Ordinal)
            ? await command.ExecuteNonQueryAsync(stop)
            : await command.ExecuteScalarAsync(stop) is not DBNull and var value ? value : null;
    }

    public async Task<bool> IsAsync(string sql, CancellationToken stop) => await ExecuteAsync(sql, stop) is true;

    public ClusterException Refuse(string problem) => new($"{Address}: {problem}");

    public ValueTask DisposeAsync() => Connection.DisposeAsync();

    /// <remarks>
    /// The members get no addresses, so that every slot of every kind arrives at the same configuration for this epoch,
    /// whichever run of the command converts it.
    /// </remarks>
    private async Task<StoredIdentity> ReadOldIdentityAsync(CancellationToken stop)
    {
        await using var command = new NpgsqlCommand(
            "SELECT cluster_id, configuration_epoch, incarnations, prepare_quorum, accept_quorum, slot, complete, " +
            "in_place FROM caspaxos.describe()",
            Connection);
        await using var row = await command.ExecuteReaderAsync(stop);
        await row.ReadAsync(stop);
        var configuration = new Configuration(
            row.GetGuid(0), row.GetInt64(1), row.GetFieldValue<Guid[]>(2), row.GetInt32(3), row.GetInt32(4));
        return StoredIdentity.OfFirst(configuration, row.GetInt32(5)) with
        {
            Complete = row.GetBoolean(6),
            Displaced = row.GetString(7) is { Length: > 0 } what ? what : null,
        };
    }

    private static string Script(string name)
    {
        using var reader = new StreamReader(Assembly.GetExecutingAssembly().GetManifestResourceStream($"{name}.sql")!);
        return reader.ReadToEnd();
    }
}
