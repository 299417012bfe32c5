using CasPaxos.Sqlite.Storage;
using SQLitePCL;

namespace CasPaxos.Client;

/// <summary>One statement of a user, which SQLite has found to be valid and to change nothing.</summary>
internal sealed class SqlQuery : IDisposable
{
    private readonly sqlite3 _database;
    private readonly sqlite3_stmt _statement;

    /// <summary>True if each column has a hidden one, from <see cref="SelectedDigits"/>.</summary>
    private readonly bool _hasDigits;

    /// <exception cref="CommandFailedException">The text is not one statement that only reads.</exception>
    public SqlQuery(Connection connection, string text)
    {
        _database = connection.Handle;

        // Some pragmas take effect while they are prepared, and SQLite counts ATTACH as a read.
        strdelegate_authorizer onlyQueries = static (_, action, _, _, _, _) =>
            action is raw.SQLITE_ATTACH or raw.SQLITE_DETACH or raw.SQLITE_PRAGMA ? raw.SQLITE_DENY : raw.SQLITE_OK;
        connection.Check(raw.sqlite3_set_authorizer(_database, onlyQueries, null));
        var code = raw.sqlite3_prepare_v2(_database, text, out _statement, out string rest);
        var refusal = FindRefusal(code, rest);
        connection.Check(raw.sqlite3_set_authorizer(_database, (strdelegate_authorizer?)null, null));
        if (refusal is not null)
        {
            _statement.Dispose();
            throw CommandFailedException.Usage(refusal);
        }

        Columns = [.. Enumerable.Range(0, raw.sqlite3_column_count(_statement))
            .Select(column => raw.sqlite3_column_name(_statement, column).utf8_to_string())];
        if (SelectedDigits.TryPrepare(connection, text, Columns.Length) is { } wider)
        {
            _statement.Dispose();
            _statement = wider;
            _hasDigits = true;
        }
    }

    public string[] Columns { get; }

    private string Error => raw.sqlite3_errmsg(_database).utf8_to_string();

    /// <summary>Returns the rows. A value is null, long, double, an exact number, string or bytes.</summary>
    public IEnumerable<object?[]> Run(CancellationToken stop)
    {
        // An interrupt would be lost if it came before the first step.
        raw.sqlite3_progress_handler(_database, 10_000, _ => stop.IsCancellationRequested ? 1 : 0, null);
        int code;
        while ((code = raw.sqlite3_step(_statement)) == raw.SQLITE_ROW)
        {
            yield return [.. Enumerable.Range(0, Columns.Length).Select(ReadValue)];
        }

        if (code != raw.SQLITE_DONE)
        {
            stop.ThrowIfCancellationRequested();
            throw new CommandFailedException(
                code == raw.SQLITE_ERROR ? ExitCodes.Usage : ExitCodes.Failed, $"The query has failed: {Error}.");
        }
    }

    public void Dispose() => _statement.Dispose();

    private string? FindRefusal(int code, string rest)
    {
        if (code is not (raw.SQLITE_OK or raw.SQLITE_AUTH))
        {
            return $"The query is not valid: {Error}. It must be in the dialect of SQLite, on these tables:\n" +
                SqlTables.Schema;
        }

        if (_statement.IsInvalid || raw.sqlite3_stmt_readonly(_statement) == 0
            || raw.sqlite3_column_count(_statement) == 0)
        {
            return "The query must be a SELECT. It runs on a copy, so no write could change the cluster.";
        }

        // Only SQLite can tell a second statement from comments and semicolons.
        var nextCode = raw.sqlite3_prepare_v2(_database, rest ?? "", out var next);
        using (next)
        {
            return nextCode == raw.SQLITE_OK && next.IsInvalid
                ? null
                : "The query has several statements, but may have only one. --save keeps the copy for further ones.";
        }
    }

    private object? ReadValue(int column) => raw.sqlite3_column_type(_statement, column) switch
    {
        raw.SQLITE_NULL => null,
        raw.SQLITE_INTEGER => raw.sqlite3_column_int64(_statement, column),
        raw.SQLITE_FLOAT when _hasDigits
            && raw.sqlite3_column_text(_statement, Columns.Length + column).utf8_to_string() is [_, ..] digits =>
            new ExactNumber(digits),
        raw.SQLITE_FLOAT => raw.sqlite3_column_double(_statement, column),
        raw.SQLITE_TEXT => System.Text.Encoding.UTF8.GetString(raw.sqlite3_column_blob(_statement, column)),
        _ => raw.sqlite3_column_blob(_statement, column).ToArray(),
    };
}
