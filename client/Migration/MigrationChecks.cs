using System.Text;
using CasPaxos.Coordination;
using CasPaxos.Orleans;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Slots;
using Npgsql;

namespace CasPaxos.Client;

/// <summary>What must hold before <c>caspaxos migrate</c> changes anything.</summary>
internal static class MigrationChecks
{
    /// <summary>
    /// The sessions of silos and tools. An application can give them any name, but their last statement has called a
    /// function of the acceptor. If this login may not see that statement, every session with the right counts.
    /// </summary>
    private const string Sessions = $"""
        SELECT pid, format('%s (login %s, process %s)', coalesce(host(client_addr), 'a client'), usename, pid)
          FROM pg_stat_activity
         WHERE datname = current_database() AND usesysid IS NOT NULL AND pid <> pg_backend_pid()
           AND application_name <> '{MigratedDatabase.ApplicationName}'
           AND (application_name = 'caspaxos' OR query ~ 'caspaxos\.(write|accept_one|read|erase|scan|describe)'
                OR (coalesce(state, 'disabled') = 'disabled' AND has_schema_privilege(usesysid, 'caspaxos', 'USAGE')))
        """;

    private const string Owner = "(SELECT relowner FROM pg_class WHERE oid = 'caspaxos.register'::regclass)";

    /// <summary>Prefixes that applications could use freely in format 1.</summary>
    private static readonly string[] NewPrefixes =
    [
        ReservedKeys.Directory, ReservedKeys.Logs,
        CoordinationKeys.Locks, CoordinationKeys.Sessions, CoordinationKeys.Countdowns,
    ];

    /// <summary>Checks that the databases are members of one cluster, and may serve.</summary>
    /// <returns>The newest configuration that they know.</returns>
    /// <exception cref="ClusterException">They are not.</exception>
    public static Configuration FindCluster(IReadOnlyList<MigratedDatabase> slots, Guid? expected)
    {
        var cluster = expected ?? slots[0].Identity!.ClusterId;
        if (slots.FirstOrDefault(slot => slot.Identity!.ClusterId != cluster) is { } stranger)
        {
            throw stranger.Refuse(
                $"it belongs to cluster {stranger.Identity!.ClusterId}, not {cluster}. Migrate one cluster at a time.");
        }

        var newest = slots.Select(slot => slot.Identity!.Configuration).MaxBy(known => known?.Epoch)!;
        foreach (var slot in slots.Where(slot => slot.IsPending))
        {
            var identity = slot.Identity!;
            var problem = !identity.Complete ? "its initialisation was interrupted. Finish it with the old version."
                : newest.FindSlot(identity.Incarnation) is null ? "it is no member of the cluster any more."
                : StoredIdentity.FindProblem(identity, cluster, identity.Incarnation);
            if (problem is not null)
            {
                throw slot.Refuse($"{problem} To migrate the others, leave it out.");
            }
        }

        return newest;
    }

    /// <exception cref="ClusterException">The login cannot replace the tables.</exception>
    public static async Task CheckRightsAsync(MigratedDatabase database, CancellationToken stop)
    {
        if (!await database.IsAsync($"SELECT pg_has_role({Owner}, 'USAGE')", stop))
        {
            var owner = await database.ExecuteAsync($"SELECT pg_get_userbyid({Owner})", stop);
            throw database.Refuse(
                $"the tables belong to the login '{owner}'. Run the command with this login, or as a superuser. The " +
                "silos keep their own logins.");
        }

        const string mayCreate = "SELECT to_regrole('caspaxos_eraser') IS NOT NULL OR rolsuper OR rolcreaterole " +
            "FROM pg_roles WHERE rolname = current_user";
        if (!await database.IsAsync(mayCreate, stop))
        {
            throw database.Refuse(
                "the login may not create the role caspaxos_eraser. Whoever has CREATEROLE on this server runs once: " +
                "CREATE ROLE caspaxos_eraser.");
        }
    }

    /// <summary>Finds processes that use the databases, and that do not leave within three seconds.</summary>
    /// <returns>A message; null if there are none.</returns>
    public static async Task<string?> FindUsersAsync(IEnumerable<MigratedDatabase> databases, CancellationToken stop)
    {
        foreach (var database in databases)
        {
            // Only the same sessions count again. Later ones belong to processes that the database turns away, or that
            // the check after the switch finds.
            var users = await ReadSessionsAsync(database, stop);
            for (var looks = 0; users.Count > 0 && looks < 15; looks++)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(200), stop);
                users = [.. users.Intersect(await ReadSessionsAsync(database, stop))];
            }

            if (users.Count > 0)
            {
                return $"{database.Address} is in use by {string.Join(", ", users.Take(3))}" +
                    $"{(users.Count > 3 ? $" and {users.Count - 3} more" : "")}. Stop all silos, and all other " +
                    "programs that connect to the databases.";
            }
        }

        return null;
    }

    /// <summary>Looks for registers of the application under prefixes that now have a meaning.</summary>
    /// <param name="database">The database.</param>
    /// <param name="hasBegun">True if the old version no longer serves, so that a refusal would not help.</param>
    /// <param name="stop">Stops waiting.</param>
    /// <returns>What the operator must mend after the migration.</returns>
    /// <exception cref="ClusterException">There are such registers, and the old version must move them.</exception>
    public static async Task<List<string>> CheckKeysAsync(
        MigratedDatabase database, bool hasBegun, CancellationToken stop)
    {
        if (await FindLiveAsync(database, ConfigurationRecord.Key.Text, stop) is { } hidden)
        {
            throw database.Refuse(
                $"it has the register '{hidden}'. Keys that begin with U+0000 and 'configuration' now belong to the " +
                "cluster itself. With the old version, copy its value to another key, and delete it.");
        }

        var problems = new List<string>();
        foreach (var prefix in NewPrefixes)
        {
            if (await FindLiveAsync(database, prefix, stop) is { } key)
            {
                var found = $"it has registers under {prefix}, such as '{key}'. Silos now use this prefix, and may " +
                    "replace or delete them.";
                problems.Add(hasBegun
                    ? $"{database.Address}: {found} Unless they were deleted since, move them with --direct."
                    : throw database.Refuse(
                        $"{found} With the old version, copy their values to other keys, and delete them. If only " +
                        "this database has missed their deletion, migrate the others first."));
            }
        }

        return problems;
    }

    private static async Task<string?> FindLiveAsync(
        MigratedDatabase database, string prefix, CancellationToken stop) =>
        await database.ExecuteAsync(
            $"SELECT key FROM {database.OldTable} WHERE key >= $1 AND key < $1 || '\\xff'::bytea " +
            "AND substr(value, 2, 1) IN ('\\x01', '\\x05') ORDER BY key LIMIT 1", // The kinds of live records.
            stop,
            Encoding.UTF8.GetBytes(prefix)) is byte[] key
            ? ShellText.Escape(Encoding.UTF8.GetString(key))
            : null;

    private static async Task<List<string>> ReadSessionsAsync(MigratedDatabase database, CancellationToken stop)
    {
        await using var command = new NpgsqlCommand(Sessions, database.Connection);
        await using var row = await command.ExecuteReaderAsync(stop);
        var sessions = new List<string>();
        while (await row.ReadAsync(stop))
        {
            sessions.Add(row.GetString(1));
        }

        return sessions;
    }
}
