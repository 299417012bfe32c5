using System.Collections.Concurrent;
using CasPaxos.Registers.Backups;

namespace CasPaxos.Backups.Tests;

/// <summary>A storage whose reads can fail.</summary>
internal sealed class MemoryStorage : IBackupStorage
{
    public ConcurrentDictionary<string, byte[]> Files { get; } = [];

    /// <summary>Changes what a read returns, or throws.</summary>
    public Func<byte[], byte[]> OnRead { get; set; } = static bytes => bytes;

    public async Task CreateAsync(string name, Stream content, CancellationToken cancellationToken)
    {
        var bytes = new byte[content.Length];
        await content.ReadExactlyAsync(bytes, cancellationToken);
        Files[name] = bytes;
    }

    public async Task ReadAsync(string name, Stream target, CancellationToken cancellationToken) =>
        await target.WriteAsync(OnRead(Files[name]), cancellationToken);

    public Task ListAsync(
        string folder, Action<IEnumerable<(string Name, long Bytes)>> addPage, CancellationToken cancellationToken)
    {
        addPage(Files.Select(file => (file.Key, file.Value.LongLength)));
        return Task.CompletedTask;
    }

    public Task DeleteAsync(string name, CancellationToken cancellationToken) =>
        Task.FromResult(Files.TryRemove(name, out _));

    public void Dispose()
    {
    }
}

internal static class StorageListing
{
    /// <summary>Returns all pages of a listing.</summary>
    public static async Task<List<(string Name, long Bytes)>> ListAsync(
        this IBackupStorage storage, string folder, CancellationToken cancellationToken)
    {
        var files = new List<(string, long)>();
        await storage.ListAsync(folder, files.AddRange, cancellationToken);
        return files;
    }
}
