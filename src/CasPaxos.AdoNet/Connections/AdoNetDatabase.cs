using System.Data.Common;
using System.Globalization;
using CasPaxos.Registers.Databases;

namespace CasPaxos.AdoNet;

/// <summary>How to connect to the database of one replica: a connection string, or the application's source.</summary>
internal sealed class AdoNetDatabase
{
    private readonly AdoNetDriver _driver;
    private readonly DbProviderFactory _factory;
    private readonly string _connectionString;
    private readonly DbDataSource? _source;
    private bool _clones;

    /// <exception cref="ArgumentException">The settings cannot be used. The message completes a sentence.</exception>
    public AdoNetDatabase(AdoNetDriver driver, string connectionString, DbDataSource? source = null)
    {
        (_driver, _factory, _source) = (driver, driver.Load(), source);
        var settings = Parse(connectionString);
        Address = $"{Dialect.Scheme}://{Dialect.Locate(settings)}";
        if (new DbConnectionStringBuilder { ConnectionString = settings.ConnectionString } is var given
            && (given.TryGetValue("Connection Timeout", out var text) || given.TryGetValue("Connect Timeout", out text))
            && int.TryParse((string)text, CultureInfo.InvariantCulture, out var seconds))
        {
            ConnectTimeout = TimeSpan.FromSeconds(seconds is 0 or > 60 ? 60 : seconds);
        }

        _connectionString = Secure(settings);
    }

    private AdoNetDatabase(AdoNetDatabase model, string connectionString)
    {
        _driver = model._driver;
        _factory = model._factory;
        _source = model._source;
        _connectionString = connectionString;
        Address = model.Address;
    }

    public SqlDialect Dialect => _driver.Dialect;

    /// <summary>Where the database is, without user and password, such as <c>mysql://db0:3306/app</c>.</summary>
    public string Address { get; }

    /// <summary>The timeout that the settings name; zero if they name none.</summary>
    public TimeSpan ConnectTimeout { get; }

    /// <summary>The same database with another login, for a server that refuses this one; null if none.</summary>
    public AdoNetDatabase? Fallback { get; private init; }

    /// <summary>Replaces the connection string, except its address; null if that never changes.</summary>
    public RenewableLogin? Login { get; init; }

    /// <summary>True if the connections return to a pool of the application.</summary>
    public bool IsBorrowed => _source is not null;

    /// <inheritdoc cref="DatabaseTls.IsLacking"/>
    public bool LacksTls => DatabaseTls.IsLacking(_connectionString, _driver.Package is "Microsoft.Data.SqlClient");

    /// <summary>True for the address of a replica in such a database.</summary>
    public static bool IsAddress(string? address) =>
        IsOf(MySqlDialect.Instance, address) || IsOf(SqlServerDialect.Instance, address);

    public static bool IsOf(SqlDialect dialect, string? address) =>
        address?.StartsWith($"{dialect.Scheme}://", StringComparison.Ordinal) == true;

    /// <summary>Returns the database at an address, with the same login; null if it is of another product.</summary>
    /// <param name="address">See <see cref="Address"/>.</param>
    /// <param name="fallback">See <see cref="Fallback"/>.</param>
    public AdoNetDatabase? At(string address, AdoNetDatabase? fallback)
    {
        if (address == Address)
        {
            return this;
        }

        var settings = Parse(_connectionString);
        return IsOf(Dialect, address) && Dialect.TryPoint(settings, address[$"{Dialect.Scheme}://".Length..])
            ? new AdoNetDatabase(_driver, settings.ConnectionString) { Fallback = fallback, Login = Login?.Copy() }
            : null;
    }

    /// <summary>Opens a connection, with the first login that the server takes.</summary>
    public async Task<DbConnection> ConnectAsync()
    {
        var used = Login?.Current;
        try
        {
            return await OpenAsync(used is null ? _connectionString : TextOf(used));
        }
        catch (Exception failure)
        {
            await RenewLoginAsync(static async renewed => await (await renewed.ConnectAsync()).DisposeAsync());
            if (Login?.Current != used)
            {
                return await ConnectAsync();
            }

            if (Fallback is null || !Dialect.IsRefusal(AdoNetDriver.NumberOf(failure)))
            {
                throw;
            }

            return await Fallback.ConnectAsync();
        }
    }

    /// <inheritdoc cref="RenewableLogin.RenewAsync" path="/returns"/>
    /// <summary>Moves to a new text of the <see cref="Login"/>, if a step succeeds with it.</summary>
    public async Task<Exception?> RenewLoginAsync(Func<AdoNetDatabase, Task> step) =>
        Login is null ? null : await Login.RenewAsync(text => step(new(this, TextOf(text))));

    /// <summary>Returns the same database with connections that are new, as far as the driver allows that.</summary>
    /// <param name="mayFallBack">True to borrow a connection after all, if the server refuses a new one.</param>
    public AdoNetDatabase WithoutBorrowing(bool mayFallBack = false) =>
        IsBorrowed ? new(this, _connectionString) { _clones = true, Fallback = mayFallBack ? this : null } : this;

    /// <summary>Returns no connection string, since it may contain a password.</summary>
    public override string ToString() => Address;

    private async Task<DbConnection> OpenAsync(string connectionString)
    {
        var connection = _source?.CreateConnection() ?? _factory.CreateConnection()!;
        try
        {
            if (_source is null)
            {
                connection.ConnectionString = connectionString;
            }
            else if (_clones && connection.GetType().GetMethod("CloneWith", [typeof(string)]) is { } cloneWith)
            {
                // MySqlConnector's clone keeps the password and the callbacks of the data source, but not its pool.
                await using var model = connection;
                connection = (DbConnection)cloneWith.Invoke(model, [connectionString])!;
            }

            await connection.OpenAsync();
            return connection;
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    /// <summary>Returns a text of the <see cref="Login"/> as the driver gets it.</summary>
    private string TextOf(string login)
    {
        var settings = Parse(login);
        Dialect.TryPoint(settings, Address[$"{Dialect.Scheme}://".Length..]);
        return Secure(settings);
    }

    private string Secure(DbConnectionStringBuilder settings)
    {
        Dialect.Secure(settings, IsBorrowed);

        // The replica has a pool of its own, because it must know which connections are new.
        settings["Pooling"] = false;
        settings[_driver.EnlistKeyword] = false;
        return settings.ConnectionString;
    }

    private DbConnectionStringBuilder Parse(string connectionString)
    {
        try
        {
            var settings = _factory.CreateConnectionStringBuilder()!;
            settings.ConnectionString = ConnectionForms.ForDriver(connectionString);
            return settings;
        }
        catch (Exception failure) when (ConnectionKeywords.IsUnreadable(failure))
        {
            // No inner exception: its message may quote the string, which may contain a password.
            throw new ArgumentException(
                $"cannot be read by the driver {_driver.Package}: " +
                $"{ConnectionKeywords.Explain(connectionString, () => _factory.CreateConnectionStringBuilder()!)}.");
        }
    }
}
