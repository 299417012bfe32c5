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

    private readonly BackupKeys? _keys;
    private readonly ExportReader? _earlier;
    private EncryptingStream? _encrypting;

    /// <param name="path">The name of the complete file. If it ends with <c>.gz</c>, the file is packed.</param>
    /// <param name="header">Describes the export.</param>
    /// <param name="resume">True to keep the registers that an earlier run has written.</param>
    /// <param name="keys">Null not to encrypt it.</param>
    /// <exception cref="AdminException">The file exists, or the earlier run was another export.</exception>
    public ExportFile(string path, ExportHeader header, bool resume, BackupKeys? keys = null)
    {
        if (Path.Exists(path))
        {
            throw AdminException.Invalid($"{path} exists. Choose another name, or delete it.");
        }

        _keys = keys;
        _path = path;
        _partial = Open($"{path}.partial");
        try
        {
            var resumes = resume && _partial.Length > 0;
            using var copy = resumes && (keys is not null || BackupCipher.IsEncrypted(_partial)) ? CopyEarlier() : null;
            _earlier = resumes ? ReadEarlier(copy ?? (Stream)_partial, header) : null;
            Tally = _earlier?.Tally ?? new ExportTally();
            Writer = new ExportWriter(Continue(copy, Tally.Bytes), Tally, () => Continue(copy: null, bytes: 0));
        }
        catch
        {
            _partial.Dispose();
            throw;
        }
    }

    public string FullPath => Path.GetFullPath(_path);

    public ExportTally Tally { get; }

    public ExportWriter Writer { get; }

    /// <summary>The header of the lines that an earlier run has written; null if none are kept.</summary>
    public ExportHeader? Earlier => _earlier?.Header;

    /// <summary>Gives the file its name.</summary>
    public async Task CompleteAsync(CancellationToken cancellationToken)
    {
        _encrypting?.Complete();
        if (!_path.EndsWith(".gz", StringComparison.Ordinal))
        {
            DiskSync.Publish(_partial, _path);
            return;
        }

        await using var packed = Open($"{_path}.packing");
        packed.SetLength(0);
        await BackupCipher.WriteAsync(packed, _keys, PackAsync, cancellationToken);
        DiskSync.Publish(packed, _path);
        await _partial.DisposeAsync();
        BusyFiles.Delete(_partial.Name);

        async Task PackAsync(Stream target)
        {
            await using var packer = new GZipStream(target, CompressionLevel.Optimal, leaveOpen: true);
            await using var decrypted = BackupCipher.OpenIfEncrypted(_partial, _keys);
            await (decrypted ?? _partial).CopyToAsync(packer, cancellationToken);
        }
    }

    public void Dispose()
    {
        KeepLastChunk();
        var isEmpty = _partial.CanSeek && _partial.Length == 0;
        _earlier?.Dispose();
        Tally.Dispose();
        _encrypting?.Dispose();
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

    /// <summary>Saves what an interrupted run has read last, for the run that continues it.</summary>
    private void KeepLastChunk()
    {
        try
        {
            if (_partial.CanWrite && Tally.Bytes > 0)
            {
                _encrypting?.Complete();
            }
        }
        catch (Exception failure) when (failure is IOException or ArgumentOutOfRangeException)
        {
            // The disk is full, or the file too large. The next run reads these registers again.
        }
    }

    /// <summary>Returns the lines of the earlier run, up to the first chunk that it has not completed.</summary>
    private ScratchStream CopyEarlier()
    {
        var copy = ScratchFile.Create();
        try
        {
            using var decrypted = BackupCipher.OpenIfEncrypted(_partial, _keys);
            (decrypted ?? _partial).CopyTo(copy);
            return copy;
        }
        catch (InvalidDataException wrong) when (!BackupCipher.LacksKey(wrong))
        {
            return copy;
        }
        catch (Exception failure) when (failure is InvalidDataException or IOException)
        {
            copy.Dispose();
            throw AdminException.Invalid($"{_partial.Name} cannot be continued. {failure.Message}");
        }
    }

    /// <summary>
    /// Keeps the first bytes, and returns the stream for the next ones. An encrypted file is written anew, because
    /// other text under the same nonce would break its encryption.
    /// </summary>
    private Stream Continue(ScratchStream? copy, long bytes)
    {
        _partial.SetLength(_keys is null ? bytes : 0);
        _partial.Position = _partial.Length;
        if (_keys is null)
        {
            return _partial;
        }

        _encrypting?.Dispose();
        _encrypting = new EncryptingStream(_partial, _keys);
        copy?.Position = 0;
        var buffer = new byte[BackupCipher.ChunkBytes];
        for (var left = bytes; left > 0; left -= buffer.Length)
        {
            var slice = buffer.AsSpan(0, (int)Math.Min(left, buffer.Length));
            copy!.ReadExactly(slice);
            _encrypting.Write(slice);
        }

        return _encrypting;
    }

    /// <summary>Reads the valid lines of the earlier run; null if they are damaged.</summary>
    private ExportReader? ReadEarlier(Stream lines, ExportHeader header)
    {
        ExportReader? reader = null;
        try
        {
            reader = new ExportReader(lines);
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
