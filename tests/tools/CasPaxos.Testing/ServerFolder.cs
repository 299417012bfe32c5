namespace CasPaxos.Testing;

/// <summary>A temporary folder for the data of a server. It can be a small file system.</summary>
internal sealed class ServerFolder
{
    private const string BallastName = "ballast";

    private readonly bool _mounted;
    private readonly bool _sudo;

    private ServerFolder(string path, bool mounted, bool sudo) => (Path, _mounted, _sudo) = (path, mounted, sudo);

    public string Path { get; }

    public string Data => System.IO.Path.Combine(Path, "data");

    public string Log => System.IO.Path.Combine(Path, "log");

    /// <summary>Creates the folder.</summary>
    /// <param name="sizeLimit">The size of the file system in bytes; null for a normal folder.</param>
    /// <param name="inMemory">True for a <see cref="MemoryFolder"/>.</param>
    /// <exception cref="NotSupportedException">The file system could not be mounted.</exception>
    public static async Task<ServerFolder> CreateAsync(long? sizeLimit, bool inMemory)
    {
        var path = (inMemory ? MemoryFolder.Create("caspaxos-") : Directory.CreateTempSubdirectory("caspaxos-"))
            .FullName;
        var sudo = false;
        if (sizeLimit is { } size)
        {
            var owner = Processes.IsRoot ? "postgres" : Environment.UserName;
            string[] mount = ["mount", "-t", "tmpfs", "-o", $"size={size},mode=700,uid={owner}", "caspaxos", path];
            sudo = !Processes.IsRoot;
            var start = sudo
                ? Processes.Command("sudo", ["-n", .. mount])
                : Processes.Command(mount[0], mount.AsSpan(1));
            var (mounted, output) = await TryMountAsync(start);
            if (!mounted)
            {
                Directory.Delete(path);
                throw new NotSupportedException($"The small file system cannot be mounted: {output}");
            }
        }
        else if (Processes.IsRoot)
        {
            await Processes.RunAsync(Processes.Command("chown", "postgres", path));
        }

        return new ServerFolder(path, sizeLimit is not null, sudo);
    }

    /// <summary>Writes a file that no other user can read, not even for a moment.</summary>
    /// <returns>The path of the file.</returns>
    public async Task<string> WriteSecretAsync(string name, string secret)
    {
        var path = System.IO.Path.Combine(Path, name);
        var forOwner = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            forOwner.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        await using (var file = new StreamWriter(path, forOwner))
        {
            await file.WriteAsync(secret);
        }

        if (Processes.IsRoot)
        {
            await Processes.RunAsync(Processes.Command("chown", "postgres", path));
        }

        return path;
    }

    /// <summary>Fills the small file system.</summary>
    public async Task FillAsync()
    {
        if (!_mounted)
        {
            throw new InvalidOperationException("Only a server that was started with a size limit can be filled.");
        }

        var ballast = System.IO.Path.Combine(Path, BallastName);
        try
        {
            await using var file = new FileStream(ballast, FileMode.Append, FileAccess.Write, FileShare.None, 1);
            var block = new byte[4096];
            while (true)
            {
                await file.WriteAsync(block);
            }
        }
        catch (IOException)
        {
            // The file system is full now.
        }
    }

    /// <summary>Undoes <see cref="FillAsync"/>.</summary>
    public void Free() => File.Delete(System.IO.Path.Combine(Path, BallastName));

    /// <summary>Removes the folder. Does not throw, because it also runs when the process ends.</summary>
    public void Remove()
    {
        try
        {
            if (_mounted)
            {
                var unmount = _sudo
                    ? Processes.Command("sudo", "-n", "umount", "--lazy", Path)
                    : Processes.Command("umount", "--lazy", Path);
                System.Diagnostics.Process.Start(unmount)?.WaitForExit();
            }

            Directory.Delete(Path, recursive: true);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Console.Error.WriteLine($"The folder {Path} could not be removed: {failure.Message}");
        }
    }

    private static async Task<(bool Succeeded, string Output)> TryMountAsync(System.Diagnostics.ProcessStartInfo start)
    {
        try
        {
            return await Processes.TryRunAsync(start);
        }
        catch (System.ComponentModel.Win32Exception failure)
        {
            return (false, failure.Message);
        }
    }
}
