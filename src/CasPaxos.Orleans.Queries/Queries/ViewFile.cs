using CasPaxos.Orleans.Queries.Dialect;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.DependencyInjection;
using SQLitePCL;

namespace CasPaxos.Orleans.Queries;

/// <summary>Opens contexts on the file of a view, and notices if one of them finds damage.</summary>
internal sealed class ViewFile<TContext>
    where TContext : DbContext
{
    /// <summary>A power failure may lose the last commits. They go together with their positions.</summary>
    private const string Settings = """
        PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA secure_delete = ON; PRAGMA cache_size = -32768;
        PRAGMA busy_timeout = 50; PRAGMA temp_store = MEMORY; PRAGMA wal_autocheckpoint = 8000; PRAGMA foreign_keys = ON
        """;

    private readonly string _path;
    private readonly ViewSchema _schema;
    private readonly string _readOnly;
    private readonly IServiceProvider _services;
    private readonly Func<TContext> _createReader;
    private volatile Exception? _damage;
    private volatile bool _isBuilt;
    private bool _isChecked;

    public ViewFile(string path, ViewSchema schema, IServiceProvider services)
    {
        (_path, _schema, _services) = (path, schema, services);
        _readOnly = $"{new SqliteConnectionStringBuilder { DataSource = path, Mode = SqliteOpenMode.ReadOnly }}";
        var options = Configure(_readOnly).UseQueryTrackingBehavior(QueryTrackingBehavior.NoTracking).LogTo(
            static (id, _) => id == CoreEventId.QueryIterationFailed,
            failure => Notice(((IErrorEventData)failure).Exception)).Options;

        // A new context costs more than an indexed lookup. One with services may have state, and is not reused.
        _createReader = typeof(TContext).GetConstructors() is [var only] && only.GetParameters().Length == 1
            ? new PooledDbContextFactory<TContext>(options).CreateDbContext
            : () => ActivatorUtilities.CreateInstance<TContext>(services, options);
    }

    /// <summary>True once it has caught up in this process.</summary>
    public bool IsBuilt { get => _isBuilt; set => _isBuilt = value; }

    public Exception? Damage => _damage;

    /// <summary>Returns null if the context takes no options. Without the dialect, no file changes its name.</summary>
    public static TContext? CreateModel(IServiceProvider services)
    {
        Batteries_V2.Init();
        var options = new DbContextOptionsBuilder<TContext>().UseSqlite("Data Source=:memory:").Options;
        return typeof(TContext).GetConstructors().SelectMany(static one => one.GetParameters())
            .Any(parameter => parameter.ParameterType.IsInstanceOfType(options))
            ? ActivatorUtilities.CreateInstance<TContext>(services, options)
            : null;
    }

    public TContext CreateReader() => _createReader();

    public TContext CreateWriter()
    {
        var settings = new SqliteConnectionStringBuilder { DataSource = _path, Pooling = false };
        var context = ActivatorUtilities.CreateInstance<TContext>(_services, Configure($"{settings}").Options);
        try
        {
            context.Database.OpenConnection();
            Prepare(context);
            return context;
        }
        catch
        {
            context.Dispose();
            throw;
        }
    }

    public void Notice(Exception failure)
    {
        if (failure.GetBaseException() is SqliteException
            {
                SqliteErrorCode: raw.SQLITE_CORRUPT or raw.SQLITE_NOTADB,
            } || !File.Exists(_path))
        {
            _damage = failure;
        }
    }

    public void CloseReaders()
    {
        using var connection = new SqliteConnection(_readOnly);
        SqliteConnection.ClearPool(connection);
    }

    private static DbContextOptionsBuilder<TContext> Configure(string connection) =>
        ViewDialect.AddTo(new DbContextOptionsBuilder<TContext>().UseSqlite(connection));

    private void Prepare(TContext writer)
    {
        using var command = ((SqliteConnection)writer.Database.GetDbConnection()).CreateCommand();
        Use(Settings).ExecuteNonQuery();
        if (!_isChecked && Use("PRAGMA quick_check(1)").ExecuteScalar() is not "ok" and var problem)
        {
            throw new SqliteException($"{problem}", raw.SQLITE_CORRUPT);
        }

        _isChecked = true;
        if (_schema.Prepare(writer))
        {
            IsBuilt = false;
        }

        SqliteCommand Use(string sql)
        {
            command.CommandText = sql;
            return command;
        }
    }
}
