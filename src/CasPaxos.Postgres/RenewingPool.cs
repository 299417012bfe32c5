using CasPaxos.Registers.Databases;
using Npgsql;

namespace CasPaxos.Postgres;

/// <summary>The driver's pool for the current text of a login. Another text gets a new pool.</summary>
internal sealed class RenewingPool : ConnectionPool
{
    private readonly Lock _gate = new();
    private readonly SlotDatabase _database;
    private readonly RenewableLogin _login;
    private readonly PostgresAcceptorOptions _options;
    private readonly Func<NpgsqlConnection, Task>? _verify;
    private string _text;
    private NpgsqlDataSource _source;
    private bool _isClosed;

    /// <inheritdoc cref="ConnectionPool.Open" path="/param"/>
    public RenewingPool(SlotDatabase database, PostgresAcceptorOptions options, Func<NpgsqlConnection, Task>? verify)
    {
        _database = database;
        _login = database.Login!;
        _options = options;
        _verify = verify;
        _text = _login.Current;
        _source = Connections.Open(database.With(_text), options, verify);
    }

    public override async ValueTask<NpgsqlConnection> TakeAsync(CancellationToken cancellationToken)
    {
        var used = FindSource();
        try
        {
            return await used.OpenConnectionAsync(cancellationToken);
        }
        catch (Exception) when (!cancellationToken.IsCancellationRequested)
        {
            await _database.RenewLoginAsync(_options, static _ => Task.FromResult(true), cancellationToken);
            if (FindSource() == used)
            {
                throw;
            }

            return await FindSource().OpenConnectionAsync(cancellationToken);
        }
    }

    public override ValueTask GiveBackAsync(NpgsqlConnection connection) => connection.DisposeAsync();

    public override void CloseIdle() => FindSource().Clear();

    public override void Dispose()
    {
        lock (_gate)
        {
            _isClosed = true;
            _source.Dispose();
        }
    }

    private NpgsqlDataSource FindSource()
    {
        lock (_gate)
        {
            if (_login.Current is var text && text != _text && !_isClosed)
            {
                var former = _source;
                _source = Connections.Open(_database.With(text), _options, _verify);
                _text = text;
                former.Dispose();
            }

            return _source;
        }
    }
}
