using CasPaxos.Locks;
using CasPaxos.Reconfiguration;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Proposers;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Maintenance;

/// <summary>
/// Raises rows to the version floor that an import has set (rule 30). They would otherwise continue from their own, low
/// versions.
/// </summary>
internal sealed class VersionRaiser(RegisterClient registers, long floor)
{
    /// <summary>A pace counts so many bytes as one register. This limits the rate, and is no progress.</summary>
    private const int BytesPerRegister = 4096;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(20);

    /// <summary>Tells before an import begins why its rows could not be raised; null if they can.</summary>
    public static async Task<string?> FindRefusalAsync(RegisterClient registers, CancellationToken cancellationToken)
    {
        var (members, query) = (registers.Configuration, new ListQuery(LockQueue.KeyPrefix) { Limit = 1 });
        return !CanList(members) ? null : FindRefusal(
            members, await registers.Lister.ScanAsync(query, members.All, isPatient: true, cancellationToken));
    }

    /// <summary>
    /// Raises all locks, because the file shows only those that were held. Also raises the deleted registers that the
    /// import may concern. Those that exist keep their ETags, unless this is a restore.
    /// </summary>
    /// <exception cref="InvalidOperationException">A slot that does not answer may have further rows.</exception>
    public async Task RaiseRowsAsync(ImportOptions options, Pace pace, CancellationToken cancellationToken)
    {
        if (CanList(registers.Configuration))
        {
            await RaiseRowsAsync(LockQueue.KeyPrefix, static _ => true, onlyDeleted: false, pace, cancellationToken);
            await RaiseRowsAsync(options.Prefix, options.Wants, !options.IsRestore, pace, cancellationToken);
        }
    }

    /// <summary>Raises one register, unless the version that it has reached is high enough.</summary>
    /// <exception cref="AcceptorUnavailableException">Too few slots answer.</exception>
    /// <exception cref="InvalidOperationException">The register cannot be read.</exception>
    public Task RaiseAsync(RegisterKey key, long reached, CancellationToken cancellationToken) =>
        reached < floor ? RaiseAsync(key, onlyDeleted: false, cancellationToken) : Task.CompletedTask;

    private async Task RaiseAsync(RegisterKey key, bool onlyDeleted, CancellationToken cancellationToken)
    {
        var timeout = new GrowingTimeout(registers.Options.Proposer.PhaseTimeout, registers.Time);
        var began = registers.Time.GetTimestamp();
        while (true)
        {
            switch (await registers.Slots.RaiseVersionAsync(key, floor, onlyDeleted, timeout, cancellationToken))
            {
                case RewriteResult.Rewritten:
                    return;
                case RewriteResult.Unreadable:
                case RewriteResult.Damaged when registers.Time.GetElapsedTime(began) > Patience:
                    throw new InvalidOperationException(
                        $"The version of '{key}' cannot be raised, because the register cannot be read. Repair it.");
                case RewriteResult.Incomplete when registers.Time.GetElapsedTime(began) > Patience:
                    throw new AcceptorUnavailableException(
                        $"The version of '{key}' was not raised: too few replicas answered.", mayHaveTakenEffect: true);
            }

            await Task.Delay(RetryAfter, registers.Time, cancellationToken);
            await registers.Configurations.ExchangeAsync(cancellationToken); // The members may have changed.
        }
    }

    private async Task RaiseRowsAsync(
        string prefix,
        Func<RegisterKey, bool> isWanted,
        bool onlyDeleted,
        Pace pace,
        CancellationToken cancellationToken)
    {
        var (query, awaited) = (new ListQuery(prefix) { Limit = pace.PageSize }, registers.Configuration.All);
        do
        {
            var page = await pace.RetryAsync(
                () => registers.Lister.ScanAsync(query, awaited, isPatient: true, cancellationToken),
                cancellationToken);
            if (FindRefusal(registers.Configuration, page) is { } refusal)
            {
                throw new InvalidOperationException(refusal);
            }

            // Any slot's copy may still be chosen. A promise may belong to a copy at a slot that has not answered.
            // But a slot may also have missed a write, so only the rewriter can tell that a register is deleted.
            var low = page.Rows.Where(rows => isWanted(rows.Key) && rows.Select(static found => HeadOf(found.Row))
                .Any(head => head is not { } known || (known.Version < floor && (known.IsTombstone || !onlyDeleted))))
                .ToList();
            await Task.WhenAll(low.Select(rows => RaiseAsync(rows.Key, onlyDeleted, cancellationToken)));
            await pace.AddAsync(registers: 0, (long)low.Count * BytesPerRegister, cancellationToken);
            (query, awaited) = (query with { After = page.Next }, page.Answered);
        }
        while (query.After is not null);
    }

    private static int CountListing(Configuration members) => ClusterDecisions.FindListing(members).Count;

    private static bool CanList(Configuration members) =>
        members.Halves[^1].IsReadQuorum(ClusterDecisions.FindListing(members));

    /// <summary>Each row has left at least a promise at a quorum, unless that was erased.</summary>
    private static string? FindRefusal(Configuration members, FoundPage page) =>
        page.HasErased && page.Answered.Count < CountListing(members) - members.All.Except(page.Asked).Count
            ? $"Only {page.Answered.Count} of {CountListing(members)} replicas answer. The others may still have a " +
                "lock or a register that was erased here, and its tokens or versions would fall. Start or replace " +
                "them, and run this again."
            : null;

    /// <returns>Null for a row with only a promise, and for one that cannot be read.</returns>
    private static RecordHead? HeadOf(ScannedRow row)
    {
        try
        {
            var isIntact = new ValueChecksum(row.Key).IsHeadIntact(row.Value.Span, row.AcceptedBallot);
            return isIntact && !row.AcceptedBallot.IsZero ? RecordCodec.DecodeHead(row.Value.Span) : null;
        }
        catch (RecordFormatException)
        {
            return null;
        }
    }
}
