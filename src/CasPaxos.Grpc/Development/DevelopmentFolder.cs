using System.Text;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Grpc.Development;

/// <summary>
/// The folder of a cluster that initialises itself. It does so only if the folder has never had a cluster, so that
/// lost stores do not look like new ones (rule 18).
/// </summary>
/// <remarks>
/// A marker file tells the cases apart. It is durable before any store is made, stays empty until the init is
/// complete, and is locked as long as this object lives.
/// </remarks>
internal sealed class DevelopmentFolder : IDisposable
{
    private readonly string _folder;
    private readonly IReadOnlyList<string> _stores;
    private readonly FileStream _marker;

    private DevelopmentFolder(string folder, IReadOnlyList<string> stores, FileStream marker)
    {
        (_folder, _stores, _marker) = (folder, stores, marker);
        using var reader = new StreamReader(marker, leaveOpen: true);
        Record = reader.ReadToEnd().Trim();
    }

    /// <summary>What was recorded after the init; empty if the init was not complete.</summary>
    public string Record { get; }

    public string HowToBeginAgain => $"To begin with an empty cluster, delete the folder {_folder}.";

    /// <summary>Makes the folder and its marker if they are missing, and locks the marker.</summary>
    /// <param name="folder">The folder.</param>
    /// <param name="marker">The name of the marker.</param>
    /// <param name="stores">For each slot, a file that its store always has.</param>
    /// <param name="earlierTrace">
    /// The name of a file that shows a run of a version without markers; null if there was no such version.
    /// </param>
    /// <exception cref="DevelopmentFolderException">The folder is in use, or must not be used.</exception>
    public static DevelopmentFolder Take(
        string folder, string marker, IReadOnlyList<string> stores, string? earlierTrace = null)
    {
        var path = Path.Combine(folder, marker);
        FileStream file;
        try
        {
            if (!File.Exists(path))
            {
                CheckUnmarked(folder, marker, stores, earlierTrace);
            }

            DiskSync.CreateFolder(folder);
            file = new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, bufferSize: 0);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new DevelopmentFolderException(
                failure is IOException && File.Exists(path)
                    ? $"The folder {folder} is in use: {failure.Message} End the other process, or choose another " +
                        "folder."
                    : $"The folder {folder} cannot be used: {failure.Message} Choose one that this process may write.",
                failure);
        }

        return new DevelopmentFolder(folder, stores, file);
    }

    /// <summary>Runs the init, unless an earlier one was complete.</summary>
    /// <param name="initialize">Makes the cluster, or finishes what an interrupted init has begun.</param>
    /// <param name="record">The text of the marker afterwards.</param>
    /// <exception cref="DevelopmentFolderException">The cluster is lost, or the marker cannot be written.</exception>
    public async Task InitializeOnceAsync(Func<Task> initialize, string record)
    {
        CheckStores();
        if (Record.Length == 0)
        {
            Write("");
            await initialize();
            Write(record);
        }
    }

    /// <summary>Refuses a cluster that has lost too many stores to have a quorum again.</summary>
    /// <exception cref="DevelopmentFolderException">It has.</exception>
    public void CheckStores()
    {
        if (Record.Length > 0)
        {
            CheckStores(_folder, _stores);
        }
    }

    public void Dispose() => _marker.Dispose();

    private static void CheckStores(string folder, IReadOnlyList<string> stores)
    {
        var lost = stores.Where(static store => !File.Exists(store)).ToList();
        if (stores.Count - lost.Count <= stores.Count / 2)
        {
            var names = string.Join(", ", lost.Select(store => Path.GetRelativePath(folder, store)));
            throw new DevelopmentFolderException(
                $"{folder} had a cluster, but {(lost.Count == 1 ? "a store is" : $"{lost.Count} stores are")} lost: " +
                $"{names}. Put the files back if they still exist. To begin with an empty cluster, delete the folder " +
                $"{folder}.");
        }
    }

    private static void CheckUnmarked(string folder, string marker, IReadOnlyList<string> stores, string? earlierTrace)
    {
        var hasStores = stores.Any(static store => new FileInfo(store) is { Directory.Exists: true } file
            && file.Directory.EnumerateFiles($"{file.Name}*").Any());
        if (earlierTrace is not null && (hasStores || File.Exists(Path.Combine(folder, earlierTrace))))
        {
            CheckStores(folder, stores);
        }
        else if (hasStores)
        {
            throw new DevelopmentFolderException(
                $"{folder} has the files of a store, but no {marker}. They belong to a real cluster, or a part of " +
                "the folder is lost. Choose another folder.");
        }
    }

    private void Write(string text)
    {
        try
        {
            _marker.SetLength(0);
            _marker.Write(Encoding.UTF8.GetBytes(text));
            DiskSync.SyncFile(_marker);
            DiskSync.SyncFolder(_folder);
        }
        catch (IOException failure)
        {
            throw new DevelopmentFolderException($"The folder {_folder} cannot be used: {failure.Message}", failure);
        }
    }
}

/// <summary>The folder of a development cluster cannot be used. The message says why, and what to do.</summary>
internal sealed class DevelopmentFolderException(string message, Exception? innerException = null)
    : Exception(message, innerException);
