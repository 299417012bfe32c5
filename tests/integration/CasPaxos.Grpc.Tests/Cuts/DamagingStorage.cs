using CasPaxos.Increments;
using CasPaxos.Registers.Backups;

namespace CasPaxos.Grpc.Tests.Cuts;

/// <summary>Confirms each base, but stores other bytes.</summary>
internal sealed class DamagingStorage(IBackupStorage inner) : IBackupStorage
{
    public async Task CreateAsync(string name, Stream content, CancellationToken cancellationToken)
    {
        using var wrong = new MemoryStream([1, 2, 3]);
        var isBase = ChainFile.Parse(name, content.Length) is { Parent: null };
        await inner.CreateAsync(name, isBase ? wrong : content, cancellationToken);
    }

    public Task ReadAsync(string name, Stream target, CancellationToken cancellationToken) =>
        inner.ReadAsync(name, target, cancellationToken);

    public Task ListAsync(
        string folder, Action<IEnumerable<(string Name, long Bytes)>> addPage, CancellationToken cancellationToken) =>
        inner.ListAsync(folder, addPage, cancellationToken);

    public Task DeleteAsync(string name, CancellationToken cancellationToken) =>
        inner.DeleteAsync(name, cancellationToken);

    public void Dispose() => inner.Dispose();
}
