using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Slots;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>
/// The connections of this process to one slot's database. Clustering, grain storage, reminders and the register
/// service of a silo share one pool. It is closed when its last user releases it.
/// </summary>
/// <remarks>
/// Each user has its own limit of connections in use, so that a busy one never blocks another. Idle connections serve
/// all users.
/// </remarks>
#pragma warning disable CA1001 // The last user closes it: see Release.
internal sealed class SharedConnections
#pragma warning restore CA1001
{
    private static readonly Lock Registry = new();
    private static readonly Dictionary<Key, SharedConnections> Known = [];

    private readonly Key _key;
    private readonly string _place;
    private readonly int _number;
    private readonly SlotDatabase _database;
    private readonly PostgresSlotVerifier _verifier;
    private readonly PostgresWitness _witness;
    private AcceptorPool _pool;
    private int _users;

    private SharedConnections(Key key, string place, SlotServers servers)
    {
        _key = key;
        _place = place;

        // Users with other limits have other connections to the same database, which need other names in metrics.
        _number = Enumerable.Range(1, Known.Count + 1)
            .Except(Known.Values.Where(other => other._place == place).Select(static other => other._number)).First();
        var suffix = _number == 1 ? "" : $" {_number}";
        _database = key.Database with { Purpose = $"registers{suffix}" };
        LoginProbe = new(this, key.Database with { Purpose = $"login check{suffix}" }, key.Options);
        _verifier = new PostgresSlotVerifier(place, key.Identity, key.Options, servers, AdmitAsync);
        _witness = new PostgresWitness(
            place, key.Database with { Purpose = $"marks{suffix}" }, key.Identity.Incarnation, key.Options);

        // Half of the connection timeout, since a database is admitted while a connection opens.
        Marks = new SlotMarks(
            key.Identity.Incarnation, () => _verifier.Witnesses, UseStoreAsync, key.Options.ConnectTimeout / 2);
        _pool = Open();
    }

    /// <summary>Reports the latest mark of this slot to the other slots.</summary>
    public SlotMarks Marks { get; }

    /// <summary>Tests whether the database can write.</summary>
    public WriteProbe WriteProbe { get; } = new(TimeProvider.System);

    /// <summary>Tests whether the database takes new connections.</summary>
    public PostgresLoginProbe LoginProbe { get; }

    /// <summary>The current pool.</summary>
    public AcceptorPool Pool => Volatile.Read(ref _pool);

    /// <summary>Returns the shared connections of a slot, and creates them for the first user.</summary>
    /// <param name="database">A connection string or a data source.</param>
    /// <param name="identity">The acceptor that the database must hold.</param>
    /// <param name="options">Limits, and the application's callback.</param>
    /// <param name="servers">The servers of the cluster's other slots that this user knows.</param>
    /// <exception cref="ArgumentException">
    /// The connection string is invalid, or the callback changed the host, the port or the database.
    /// </exception>
    public static SharedConnections Rent(
        SlotDatabase database, SlotIdentity identity, PostgresAcceptorOptions options, SlotServers servers)
    {
        var settings = database.Parse(identity.Slot);
        if (database.DataSource is null)
        {
            settings = Connections.Effective(settings, options, verified: true);
            database = database with { ConnectionString = settings.ConnectionString };
        }

        var key = new Key(
            database with { Index = options.ConfigureDataSource is null ? null : database.Index ?? identity.Slot },
            identity,
            options with { ConnectionsMax = 1 }); // This limits the user, not the pool.
        lock (Registry)
        {
            if (!Known.TryGetValue(key, out var shared))
            {
                shared = new SharedConnections(key, Connections.Place(settings, identity.Slot), servers);
                Known.Add(key, shared);
            }
            else if (!shared._verifier.Add(servers))
            {
                shared.Renew(shared.Pool);
            }

            servers.Add(identity.Incarnation, shared._witness);
            shared._users++;
            return shared;
        }
    }

    /// <summary>Releases the connections. Call it once for each <see cref="Rent"/>.</summary>
    public void Release(SlotServers servers)
    {
        _verifier.Remove(servers);
        lock (Registry)
        {
            if (--_users > 0)
            {
                return;
            }

            Known.Remove(_key);
        }

        Marks.Dispose();
        LoginProbe.Dispose();
        _witness.Dispose();
        Pool.Dispose();
    }

    /// <summary>Replaces the pool. Connections that hang would fill the old one, and the others are suspect.</summary>
    /// <param name="suspect">The pool to replace. Nothing happens if another call has replaced it already.</param>
    public void Renew(AcceptorPool suspect)
    {
        if (Pool != suspect)
        {
            return;
        }

        var fresh = Open();
        lock (Registry)
        {
            if (_pool == suspect && Known.ContainsKey(_key))
            {
                (_pool, fresh) = (fresh, suspect);
            }
        }

        fresh.Dispose();
    }

    private AcceptorPool Open() => new(_database, _key.Options, _verifier.VerifyAsync);

    private Task<string?> AdmitAsync(
        NpgsqlConnection connection, Configuration? configuration, CancellationToken deadline) =>
        Marks.AdmitAsync(new PostgresMarks(connection, _key.Identity.Incarnation, deadline), configuration);

    /// <summary>It takes a connection twice, so that a batch need not wait for two late answers.</summary>
    private async Task UseStoreAsync(Func<IMarkedStore, Task> use)
    {
        var pool = Pool;
        await UseAsync(pool, connection => use(new PostgresMarks(connection, _key.Identity.Incarnation, default)));

        // A reload changes the settings of open connections too. This runs every second while the slot is written to,
        // so it also protects a process without health checks. New connections are refused.
        await UseAsync(pool, async connection =>
        {
            if ((await ServerFacts.ReadAsync(connection, CancellationToken.None)).Problem is not null)
            {
                Renew(pool);
            }
        });
    }

    private async Task UseAsync(AcceptorPool pool, Func<NpgsqlConnection, Task> step)
    {
        var sent = false;
        using var deadline = RunningTime.Limit(_key.Options.ConnectTimeout);
        try
        {
            var connection = await pool.TakeAsync(deadline.Token);
            sent = true;
            try
            {
                await step(connection);
            }
            finally
            {
                await pool.GiveBackAsync(connection);
            }
        }
        catch (Exception failure) when (PostgresFailures.IsStorageTrouble(failure))
        {
            if (sent && PostgresFailures.SpoilsConnections(failure))
            {
                Renew(pool);
            }

            throw PostgresFailures.Describe(_place, failure, sent);
        }
    }

    /// <summary>Two users share connections if their database, their identity and their options are equal.</summary>
    private sealed record Key(SlotDatabase Database, SlotIdentity Identity, PostgresAcceptorOptions Options);
}
