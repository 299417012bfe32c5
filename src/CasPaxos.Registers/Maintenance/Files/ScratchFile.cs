namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// Files in the temporary folder that have no name, so that not even a kill leaves their data behind.
/// </summary>
internal static class ScratchFile
{
    /// <summary>The environment variable that names the temporary folder.</summary>
    public static string Variable => OperatingSystem.IsWindows() ? "TMP" : "TMPDIR";

    /// <summary>Makes an encrypted file.</summary>
    /// <exception cref="IOException">The folder cannot be used.</exception>
    public static ScratchStream Create()
    {
        try
        {
            return new(OpenAndDelete(Path.GetTempFileName())); // Only its owner can read it.
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new IOException(
                $"No file can be made in {Path.GetTempPath()}: {failure.Message} Set {Variable} to another folder.",
                failure);
        }
    }

    /// <summary>Makes a plain file on the disk of a store, which has the same data unencrypted.</summary>
    public static FileStream CreateBeside(string other)
    {
        var path = $"{other}.scratch-{Guid.NewGuid():N}";
        PrivateFile.Create(path);
        return OpenAndDelete(path);
    }

    /// <summary>Returns a filled file, at its beginning.</summary>
    public static async Task<Stream> FillAsync(Func<Stream, Task> fill)
    {
        // Transfers of a real file end on the thread pool, which a simulation must not reach.
        Stream file = Surroundings.Simulated is null ? Create() : new MemoryStream();
        try
        {
            await fill(file);
            file.Position = 0;
            return file;
        }
        catch
        {
            await file.DisposeAsync();
            throw;
        }
    }

    private static FileStream OpenAndDelete(string path)
    {
        // Without a buffer, a full disk does not fail again when the file is closed.
        var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.Delete, bufferSize: 0);
        File.Delete(path);
        return file;
    }
}
