using CasPaxos.Changes;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Storage.Expiring;

/// <summary>The two changes of expiry. Both lose against any other change of the register (rule E3).</summary>
internal sealed class MarkChanges(IRegisterClient registers, Func<TimeSpan?> timeout)
{
    private readonly Lazy<int> _pieceBytesMax =
        new(() => PartStore.Find(registers)?.InlineBytesMax() ?? LargeValues.InlineBytes);

    /// <summary>False if a value may be stored in one piece, but not with a mark.</summary>
    public bool HasRoom(int length) =>
        length > _pieceBytesMax.Value || length + ExpiryMark.HeadBytes <= _pieceBytesMax.Value;

    public bool HasRoom(StoredValue stored) =>
        stored.Manifest is not null || stored.Length + ExpiryMark.HeadBytes <= _pieceBytesMax.Value;

    public Task<Outcome> ReadAsync(RegisterKey key, CancellationToken cancellationToken) =>
        ExecuteAsync(key, new Change.Read(), fence: null, cancellationToken);

    /// <summary>Gives a state another mark. Its readers and writers go on seeing its ETag.</summary>
    public Task<Outcome> RemarkAsync(
        ListedRegister found, StoredValue stored, ExpiryMark mark, CancellationToken cancellationToken)
    {
        var change = new Change.CompareAndSwap(found.ETag, mark.Attach(stored, shown: stored.ETag));
        return ExecuteAsync(found.Key, change, found.Fence, cancellationToken);
    }

    public async Task<Outcome> DeleteAsync(
        ListedRegister found, StoredValue stored, CancellationToken cancellationToken)
    {
        var outcome = await ExecuteAsync(found.Key, new Change.Delete(found.ETag), found.Fence, cancellationToken);
        if (stored.Manifest is not null)
        {
            PartStore.Find(registers)?.CollectSoon(found.Key);
        }

        return outcome;
    }

    /// <summary>The token of the fence itself neither raises it nor admits a former holder.</summary>
    private Task<Outcome> ExecuteAsync(
        RegisterKey key, Change change, FencingToken? fence, CancellationToken cancellationToken) =>
        registers.ExecuteAsync(
            key,
            new(new OperationId(Guid.NewGuid()), change) { Token = fence, KeepsPacked = true },
            timeout(),
            cancellationToken);
}
