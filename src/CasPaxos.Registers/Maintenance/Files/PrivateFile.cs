namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// Makes files that only their owner can read, because they contain the application's data or a secret. SQLite gives
/// its further files the mode of the database. On Windows, a file inherits the rights of its folder.
/// </summary>
internal static class PrivateFile
{
    /// <summary>Makes a file that does not exist yet.</summary>
    /// <param name="path">The file.</param>
    /// <param name="bytes">Its size. The disk space is allocated now.</param>
    public static void Create(string path, long bytes = 0)
    {
        using var file = new FileStream(path, ForOwner(new()
        {
            Mode = FileMode.CreateNew, Access = FileAccess.Write, PreallocationSize = bytes, BufferSize = 0,
        }));
        file.SetLength(bytes);
    }

    /// <summary>Makes a file that does not exist yet, and opens it.</summary>
    public static FileStream OpenNew(string path, FileAccess access = FileAccess.Write, int bufferSize = 4096) =>
        new(path, ForOwner(new() { Mode = FileMode.CreateNew, Access = access, BufferSize = bufferSize }));

    /// <summary>Completes the options for a file that may be new.</summary>
    public static FileStreamOptions ForOwner(FileStreamOptions options)
    {
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        return options;
    }
}
