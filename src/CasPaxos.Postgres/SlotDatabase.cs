using System.Data.Common;
using CasPaxos.Registers.Databases;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>
/// How to connect to one slot's database: a connection string, or a data source that the application owns.
/// </summary>
/// <param name="ConnectionString">Null if there is a data source.</param>
/// <param name="DataSource">Null if there is a connection string.</param>
internal sealed record SlotDatabase(string? ConnectionString, NpgsqlDataSource? DataSource = null)
{
    /// <summary>
    /// The position of the login in the application's list, for the application's callback. Null if it is that of the
    /// slot.
    /// </summary>
    public int? Index { get; init; }

    /// <summary>
    /// The data source of another database, whose password and TLS callbacks open this one too. Its connection string
    /// does not show them.
    /// </summary>
    public NpgsqlDataSource? LoginOf { get; init; }

    /// <summary>The same database with another login, in case the server refuses this one.</summary>
    public SlotDatabase? Fallback { get; init; }

    /// <summary>Replaces the connection string, except its address; null if that never changes.</summary>
    public RenewableLogin? Login { get; init; }

    /// <summary>Ends the name of the pool in the driver's metrics, so that the pools of one database differ.</summary>
    public string Purpose { get; init; } = "setup";

    /// <summary>Returns this database with a text of its <see cref="Login"/>.</summary>
    /// <exception cref="ArgumentException">The text cannot be used.</exception>
    public SlotDatabase With(string text)
    {
        var own = Parse(Index.GetValueOrDefault());
        var settings = Connections.Parse(text, Index.GetValueOrDefault());
        settings.Host = own.Host;
        settings.Port = own.Port;
        settings.Database = own.Database ?? (settings.Username == own.Username ? null : own.Username);
        return this with { ConnectionString = settings.ConnectionString, Login = null, Fallback = null };
    }

    /// <inheritdoc cref="RenewableLogin.RenewAsync" path="/returns"/>
    /// <summary>Moves to a new text of the <see cref="Login"/>, if a step succeeds on a connection with it.</summary>
    public async Task<Exception?> RenewLoginAsync(
        PostgresAcceptorOptions options, Func<NpgsqlConnection, Task<bool>> step, CancellationToken cancellationToken)
    {
        return Login is null ? null : await Login.RenewAsync(ConnectAsync);

        async Task ConnectAsync(string text)
        {
            using var pool = ConnectionPool.Open(With(text) with { Purpose = "new login" }, options, verify: null);
            await pool.UseAsync(step, cancellationToken);
        }
    }

    /// <summary>Returns the same database with new connections. The application's pool would lend open ones.</summary>
    public SlotDatabase WithoutBorrowing() => DataSource is { } source
        ? this with { ConnectionString = source.ConnectionString, DataSource = null, LoginOf = source }
        : this;

    /// <summary>Returns the database at an address, with the login and the settings of this one.</summary>
    /// <returns>Null if it is no address of a PostgreSQL database.</returns>
    public SlotDatabase? At(string address, int slot)
    {
        var settings = Parse(slot);
        if (Connections.Address(settings) == address)
        {
            return this;
        }

        return Connections.At(address, settings) is { } moved
            ? new SlotDatabase(moved) { Index = Index, LoginOf = DataSource, Login = Login?.Copy() }
            : null;
    }

    /// <summary>Reads the settings and refuses those that would make an acceptor unsafe.</summary>
    /// <exception cref="ArgumentException">The settings are malformed, or name several servers.</exception>
    public NpgsqlConnectionStringBuilder Parse(int slot)
    {
        if (DataSource is NpgsqlMultiHostDataSource)
        {
            throw Connections.SeveralServers(slot, "data source");
        }

        return DataSource is null
            ? Connections.Parse(ConnectionString ?? "", slot)
            : Connections.Parse(DataSource.ConnectionString, slot, "data source");
    }

    /// <summary>
    /// Returns the limits for the slot's connections. A longer Timeout in the slot's own settings overrides the general
    /// one, since the distance to the server differs from slot to slot.
    /// </summary>
    public PostgresAcceptorOptions Limit(PostgresAcceptorOptions options, int slot)
    {
        var settings = Parse(slot);
        var given = new DbConnectionStringBuilder { ConnectionString = settings.ConnectionString };
        var own = TimeSpan.FromSeconds(settings.Timeout is 0 or > 60 ? 60 : settings.Timeout);
        return given.ContainsKey("Timeout") && own > options.ConnectTimeout
            ? options with { ConnectTimeout = own }
            : options;
    }

    /// <summary>Returns no connection string, since it may contain a password.</summary>
    public override string ToString() => DataSource is null ? "a connection string" : "a data source";
}
