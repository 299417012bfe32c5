using SQLitePCL;

namespace CasPaxos.Sqlite.Storage;

/// <summary>A prepared statement. Parameters count from 1, columns from 0, as in SQLite.</summary>
internal sealed class Statement(Connection connection, sqlite3_stmt handle) : IDisposable
{
    /// <summary>Only the user of a statement disposes of it, so the handle outlives each call.</summary>
    private nint Pointer =>
        handle.IsClosed ? throw new ObjectDisposedException(nameof(Statement)) : handle.DangerousGetHandle();

    /// <summary>Binds a number.</summary>
    public Statement Bind(int parameter, long value)
    {
        connection.Check(NativeStatement.BindNumber(Pointer, parameter, value));
        return this;
    }

    /// <summary>Binds bytes. SQLite copies them.</summary>
    public unsafe Statement Bind(int parameter, ReadOnlySpan<byte> value)
    {
        // An empty span has no address, which SQLite would take for NULL.
        fixed (byte* bytes = value.IsEmpty ? " "u8 : value)
        {
            connection.Check(
                NativeStatement.BindBytes(Pointer, parameter, bytes, value.Length, NativeStatement.Transient));
        }

        return this;
    }

    /// <summary>Binds an id. Its bytes are in the order of its text.</summary>
    public Statement Bind(int parameter, Guid value)
    {
        Span<byte> bytes = stackalloc byte[16];
        value.TryWriteBytes(bytes, bigEndian: true, out _);
        return Bind(parameter, bytes);
    }

    /// <summary>Binds a text or null.</summary>
    public Statement Bind(int parameter, string? value)
    {
        connection.Check(value is null
            ? raw.sqlite3_bind_null(handle, parameter)
            : raw.sqlite3_bind_text(handle, parameter, value));
        return this;
    }

    /// <summary>Binds a text in UTF-8.</summary>
    public Statement BindText(int parameter, ReadOnlySpan<byte> value)
    {
        connection.Check(raw.sqlite3_bind_text(handle, parameter, value));
        return this;
    }

    /// <summary>Moves to the next row.</summary>
    /// <returns>False if there is no further row.</returns>
    public bool Step()
    {
        var code = raw.sqlite3_step(handle);
        connection.Check(code);
        return code == raw.SQLITE_ROW;
    }

    /// <summary>Runs the statement to its end, and resets it.</summary>
    public void Run()
    {
        try
        {
            while (Step())
            {
                // Ignore the rows. The statement is run for its effect.
            }
        }
        finally
        {
            Reset();
        }
    }

    /// <summary>
    /// Makes the statement ready for its next use. Ignores the result code, which only repeats the failure that
    /// <see cref="Step"/> has reported.
    /// </summary>
    public void Reset() => _ = raw.sqlite3_reset(handle);

    /// <summary>Returns true if a column of the current row has a number.</summary>
    public bool IsNumber(int column) => NativeStatement.TypeOf(Pointer, column) == raw.SQLITE_INTEGER;

    /// <summary>Reads a number from the current row.</summary>
    public long Number(int column) => NativeStatement.Number(Pointer, column);

    /// <summary>Reads bytes from the current row. They are valid until the next step.</summary>
    public unsafe ReadOnlySpan<byte> Bytes(int column)
    {
        var bytes = NativeStatement.Bytes(Pointer, column);
        return bytes == null ? [] : new ReadOnlySpan<byte>(bytes, NativeStatement.Length(Pointer, column));
    }

    /// <summary>Reads an id from the current row. Returns an empty id if the column does not have 16 bytes.</summary>
    public Guid Id(int column) => Bytes(column) is { Length: 16 } bytes ? new Guid(bytes, bigEndian: true) : default;

    /// <summary>Reads a text or null from the current row.</summary>
    public string? Text(int column) => raw.sqlite3_column_type(handle, column) == raw.SQLITE_NULL
        ? null
        : raw.sqlite3_column_text(handle, column).utf8_to_string();

    /// <inheritdoc/>
    public void Dispose() => handle.Dispose();
}
