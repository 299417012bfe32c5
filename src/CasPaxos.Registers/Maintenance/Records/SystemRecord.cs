using System.Text.Json;
using CasPaxos.Changes;
using CasPaxos.Reconfiguration;

namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// JSON in one of the <see cref="SystemKeys"/>, by which processes share work. It holds nothing that must last, so a
/// record that cannot be read counts as absent. Each method throws <see cref="RegisterException"/> without a quorum.
/// </summary>
/// <param name="execute">Changes or reads a register, although its key is reserved.</param>
/// <param name="name">The last part of the key.</param>
internal sealed class SystemRecord<T>(
    Func<RegisterKey, Change, CancellationToken, Task<(Snapshot Current, RefusalReason? Refusal)>> execute, string name)
    where T : class
{
    private readonly RegisterKey _key = new($"{ConfigurationRecord.Key.Text}/{name}");

    public SystemRecord(RegisterClient registers, string name)
        : this((key, change, stop) => registers.Slots.ExecuteOrThrowAsync(key, change, stop), name)
    {
    }

    public async Task<(T? Value, ETag ETag)> ReadAsync(CancellationToken cancellationToken)
    {
        var (stored, _) = await execute(_key, new Change.Read(), cancellationToken);
        try
        {
            return (stored.Exists ? Documents.Read<T>(stored.Payload.Span) : null, stored.ETag);
        }
        catch (JsonException)
        {
            return (null, stored.ETag);
        }
    }

    /// <returns>False if the record has changed since it was read.</returns>
    public async Task<bool> SwapAsync(ETag read, T next, CancellationToken cancellationToken) =>
        await execute(_key, new Change.CompareAndSwap(read, Documents.Write(next)), cancellationToken) is (_, null);

    /// <summary>Changes the record, unless the function returns null. The function may run again.</summary>
    /// <returns>What it has returned last.</returns>
    public async Task<T?> UpdateAsync(Func<T?, T?> change, CancellationToken cancellationToken)
    {
        while (true)
        {
            var (before, read) = await ReadAsync(cancellationToken);
            if (change(before) is var after && (after is null || await SwapAsync(read, after, cancellationToken)))
            {
                return after;
            }
        }
    }
}
