using System.IO.Compression;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>
/// An export on a disk. It is written to <c>NAME.partial</c>, and gets its name when it is complete and synced. So a
/// file with the name is never a part of an export. Only the owner can read it.
/// </summary>
internal sealed class ExportFile : IDisposable
{
    private readonly string _path;
    private readonly FileStream _partial;

    /// <summary>The lines of a file that is to be encrypted. They never have a name on a disk.</summary>
    private readonly FileStream? _plain;

    private readonly BackupKeys? _keys;
    private readonly ExportReader? _earlier;

    /// <param name="path">The name of the complete file. If it ends with <c>.gz</c>, the file is packed.</param>
    /// <param name="header">Describes the export.</param>
    /// <param name="resume">True to keep the registers that an earlier run has written.</param>
    /// <param name="keys">Null not to encrypt it. An encrypted file is neither packed nor resumed.</param>
    /// <exception cref="AdminException">The file exists, or the earlier run was another export.</exception>
    public ExportFile(string path, ExportHeader header, bool resume, BackupKeys? keys = null)
    {
        if (Path.Exists(path))
        {
            throw AdminException.Invalid($"{path} exists. Choose another name, or delete it.");
        }

        (_keys, _plain) = (keys, keys is null ? null : ScratchFile.Create());
        (_path, _partial) = (path, Open($"{path}.partial"));
        _earlier = resume && _partial.Length > 0 ? ReadEarlier(header) : null;
        Tally = _earlier?.Tally ?? new ExportTally();
        _partial.SetLength(Tally.Bytes);
        _partial.Position = Tally.Bytes;
        Writer = new ExportWriter(_plain ?? _partial, Tally, () =>
        {
            (_plain ?? _partial).SetLength(0);
            return _plain ?? _partial;
        });
    }

    public string FullPath => Path.GetFullPath(_path);

    public ExportTally Tally { get; }

    public ExportWriter Writer { get; }

    /// <summary>The header of the lines that an earlier run has written; null if none are kept.</summary>
    public ExportHeader? Earlier => _earlier?.Header;

    /// <summary>Gives the file its name.</summary>
    public async Task CompleteAsync(CancellationToken cancellationToken)
    {
        if (_plain is not null)
        {
            _plain.Position = 0;
            await BackupCipher.EncryptAsync(_plain, _partial, _keys!, cancellationToken);
        }

        if (_plain is not null || !_path.EndsWith(".gz", StringComparison.Ordinal))
        {
            DiskSync.Publish(_partial, _path);
            return;
        }

        await using var packed = Open($"{_path}.packing");
        packed.SetLength(0);
        await using (var packer = new GZipStream(packed, CompressionLevel.Optimal, leaveOpen: true))
        {
            _partial.Position = 0;
            await _partial.CopyToAsync(packer, cancellationToken);
        }

        DiskSync.Publish(packed, _path);
        await _partial.DisposeAsync();
        BusyFiles.Delete(_partial.Name);
    }

    public void Dispose()
    {
        var isEmpty = _partial.CanSeek && _partial.Length == 0;
        _earlier?.Dispose();
        Tally.Dispose();
        _plain?.Dispose();
        _partial.Dispose();
        if (isEmpty)
        {
            BusyFiles.Delete(_partial.Name);
        }
    }

    private static FileStream Open(string path) => UserFiles.Open(path, PrivateFile.ForOwner(new()
    {
        Mode = FileMode.OpenOrCreate,
        Access = FileAccess.ReadWrite,
        Share = FileShare.None,
        BufferSize = 0, // Otherwise a full disk would fail again when the file is closed.
    }));

    /// <summary>Reads the valid lines of the earlier run; null if they are damaged.</summary>
    private ExportReader? ReadEarlier(ExportHeader header)
    {
        ExportReader? reader = null;
        try
        {
            reader = new ExportReader(_partial);
            var found = reader.Header;
            if ((found.Kind, found.ClusterId, found.Prefix) != (header.Kind, header.ClusterId, header.Prefix))
            {
                throw AdminException.Invalid(
                    $"{_partial.Name} belongs to the {found.Kind.ToString().ToLowerInvariant()} of cluster " +
                    $"{found.ClusterId} with the prefix '{found.Prefix}'. Repeat that command, or leave --resume out.");
            }

            while (reader.Read() is not null)
            {
            }
        }
        catch (InvalidDataException) when (reader is { EndsEarly: true })
        {
            // The earlier run has ended here.
        }
        catch (InvalidDataException)
        {
            reader?.Dispose();
            return null;
        }

        if (!reader.IsAsWritten)
        {
            reader.Dispose(); // The place at which to continue is not known.
            return null;
        }

        return reader;
    }
}

/// <summary>Opens files that the user has named.</summary>
internal static class UserFiles
{
    /// <summary>The name that stands for standard input or output.</summary>
    public const string Standard = "-";

    /// <exception cref="AdminException">The file cannot be opened.</exception>
    public static FileStream Open(string path, FileStreamOptions options)
    {
        try
        {
            return new FileStream(path, options);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            var advice = failure is DirectoryNotFoundException
                ? $" The folder '{Path.GetDirectoryName(path)}' does not exist. Create it, or correct its name."
                : options.Share == FileShare.None && File.Exists(path)
                ? " If another command writes it, wait for its end, or repeat the command with another name."
                : "";
            throw AdminException.Invalid($"The file cannot be opened. {failure.Message}{advice}");
        }
    }
}
