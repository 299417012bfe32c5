namespace CasPaxos.Sqlite.Storage;

/// <summary>
/// Makes files that only their owner can read, because they contain the application's data. SQLite gives its further
/// files the mode of the database. On Windows, a file inherits the rights of its folder.
/// </summary>
internal static class PrivateFile
{
    /// <summary>Makes a file that does not exist yet.</summary>
    /// <param name="path">The file.</param>
    /// <param name="bytes">Its size. The disk space is allocated now.</param>
    public static void Create(string path, long bytes = 0)
    {
        var options = new FileStreamOptions
        {
            Mode = FileMode.CreateNew, Access = FileAccess.Write, PreallocationSize = bytes, BufferSize = 0,
        };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        using var file = new FileStream(path, options);
        file.SetLength(bytes);
    }
}
