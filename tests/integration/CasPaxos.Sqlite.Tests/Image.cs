using CasPaxos.Testing;

namespace CasPaxos.Sqlite.Tests;

/// <summary>The files of a store at one moment, as a kill leaves them or a backup contains them.</summary>
internal sealed class Image
{
    /// <summary>The files that outlive the process. The others are created again.</summary>
    private static readonly string[] Endings = ["", "-wal", ".lock"];

    private readonly TestStores _stores;
    private readonly string _path;
    private readonly Dictionary<string, byte[]> _files;

    private Image(TestStores stores, string path, Dictionary<string, byte[]> files) =>
        (_stores, _path, _files) = (stores, path, files);

    /// <summary>The bytes of a file.</summary>
    /// <param name="ending">The end of the file's name; empty for the database.</param>
    public byte[] this[string ending]
    {
        get => _files[ending];
        set => _files[ending] = value;
    }

    /// <summary>
    /// Copies the files of an open store. Slots also write without a request, to remember each other's marks. So this
    /// repeats until two copies are equal: between them, all files had this content at the same time.
    /// </summary>
    public static async Task<Image> TakeAsync(TestStores stores, int slot = 0)
    {
        var path = stores.Options[slot].Path;
        var (before, files) = (await CopyAsync(path), await CopyAsync(path));
        while (files.Any(file => !file.Value.AsSpan().SequenceEqual(before[file.Key])))
        {
            (before, files) = (files, await CopyAsync(path));
        }

        return new Image(stores, path, files);
    }

    /// <summary>Closes the stores and restores the files.</summary>
    public async Task PutAsync()
    {
        await _stores.CloseAsync();
        await WriteAsync();
    }

    /// <summary>Restores the files. The store must be closed.</summary>
    public async Task WriteAsync()
    {
        File.Delete($"{_path}-shm");
        foreach (var (ending, bytes) in _files)
        {
            await File.WriteAllBytesAsync(_path + ending, bytes);
        }
    }

    private static Task<Dictionary<string, byte[]>> CopyAsync(string path) =>
        Task.Run(() => Endings.ToDictionary(static ending => ending, ending => OpenFiles.Read(path + ending)));
}
