namespace CasPaxos.Registers.Backups;

/// <summary>
/// A folder, a bucket or a container for the files of continuous backups. Names are relative to the place, with at most
/// one slash. Each method throws <see cref="IOException"/> if the storage refuses or does not answer, and no message
/// contains a secret. Safe for concurrent use.
/// </summary>
internal interface IBackupStorage : IDisposable
{
    /// <summary>Creates a durable file. No listing shows a part of it.</summary>
    /// <param name="name">The name.</param>
    /// <param name="content">A stream that can seek, at its beginning. It stays open.</param>
    /// <param name="cancellationToken">Stops the transfer.</param>
    Task CreateAsync(string name, Stream content, CancellationToken cancellationToken);

    /// <summary>Copies a file to an empty stream.</summary>
    Task ReadAsync(string name, Stream target, CancellationToken cancellationToken);

    /// <summary>Lists the files in a folder, which ends with a slash; for an empty text, all files.</summary>
    Task ListAsync(
        string folder, Action<IEnumerable<(string Name, long Bytes)>> addPage, CancellationToken cancellationToken);

    /// <summary>Has no effect if the file does not exist.</summary>
    Task DeleteAsync(string name, CancellationToken cancellationToken);
}
