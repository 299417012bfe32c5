using CasPaxos.Changes;
using CasPaxos.Erasing;
using CasPaxos.Partitions;
using CasPaxos.Roots;

namespace CasPaxos.Registers.Roots;

/// <summary>
/// The registers of the parts, through the proposers of a client. Unlike a public client, it does not copy the bytes.
/// </summary>
internal sealed class PartRegisters(RegisterClient client) : IRegisterClient
{
    private static readonly TimeSpan ErasingPause = TimeSpan.FromSeconds(10);

    private long _erasesAfter = long.MinValue;

    public TimeProvider Time => client.Time;

    public static bool Takes(RegisterKey key) => key == SystemKeys.Rests || PartKeys.TryParse(key, out _, out _);

    public async Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        if (!Takes(key) || operation.Token is not null)
        {
            throw new ArgumentException("The key is not that of a part, or the operation has a token.", nameof(key));
        }

        var outcome = await client.ExecuteAnyAsync(key, operation, timeout, cancellationToken)
            .ConfigureAwait(Surroundings.AnyThread);
        if (operation.Change is Change.Delete && outcome is Outcome.Applied)
        {
            await EraseAsync(key, cancellationToken).ConfigureAwait(Surroundings.AnyThread);
        }

        // Parts would push the proposers of other registers out of the memory. That of a new part stays, because it
        // can delete the part without reading it first.
        if (operation.Change is Change.Read or Change.Delete && key != SystemKeys.Rests
            && client.Hosts.Find(key) is { } host && host.TryRetire())
        {
            client.Hosts.Forget(key, host);
        }

        return outcome;
    }

    public Task<Outcome> ReadPossiblyStaleAsync(RegisterKey key, CancellationToken cancellationToken = default) =>
        this.GetAsync(key, cancellationToken);

    public Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default) =>
        client.ListAsync(query with { OfParts = true }, cancellationToken);

    public Exception ToException(RegisterKey key, Outcome outcome) => client.ToException(key, outcome);

    /// <summary>
    /// Erases a tombstone at once, because no retry needs it and each collection would list it again. This is safe at
    /// any time (rule 19). While a slot is down, the tombstone stays for a sweep.
    /// </summary>
    private async Task EraseAsync(RegisterKey key, CancellationToken cancellationToken)
    {
        var slots = client.Configuration.For(key).All;
        if (Time.GetTimestamp() < Volatile.Read(ref _erasesAfter)
            || !client.StripeOf(key).Queues.All(queue => queue.Health.IsWell || !slots.Contains(queue.Slot)))
        {
            return;
        }

        var (result, _) = await client.Sweeper.EraseOneAsync(key, tombstone: null, cancellationToken);
        if (result is ErasureResult.Incomplete or ErasureResult.Denied)
        {
            var pause = (long)(ErasingPause.TotalSeconds * Time.TimestampFrequency);
            Volatile.Write(ref _erasesAfter, Time.GetTimestamp() + pause);
        }
    }
}
