using CasPaxos.Acceptors;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Rejoining;

namespace CasPaxos.Registers.Rejoining;

/// <summary>
/// One pass over all keys, which gives a rejoining store the rows of the other replicas (rules R4 and R5). It keeps no
/// progress, so any number of passes may run at once, and each may stop at any moment.
/// </summary>
/// <param name="tables">The store.</param>
/// <param name="claim">Its claim.</param>
/// <param name="fence">A configuration that lists the incarnation of the claim.</param>
/// <param name="sources">All other members.</param>
internal sealed class Reconciler(
    IRejoinTables tables, RejoinClaim claim, Configuration fence, IReadOnlyList<IAcceptor> sources)
{
    /// <summary>The sizes of the values are not known before they are read, and each may have a mebibyte.</summary>
    private const int ReadsMax = 64;

    private RegisterKey? _after;

    /// <summary>The floors that the store needs at the end.</summary>
    public Floors Floors { get; private set; } = fence.Floors;

    /// <summary>How many rows were written or removed.</summary>
    public long Changed { get; private set; }

    /// <summary>Reconciles the next rows. Returns true if further ones follow.</summary>
    /// <exception cref="AcceptorUnavailableException">A store has not answered in the epoch of the fence.</exception>
    /// <exception cref="ClusterException">Another replica is damaged.</exception>
    public async Task<bool> StepAsync(int limit, CancellationToken stop)
    {
        var request = new ScanRequest(fence.Epoch, Prefix: "", _after, limit);
        var pages = await Task.WhenAll(sources.Select(source => source.ScanAsync(request, stop))
            .Append(tables.ScanAsync(claim, _after, limit, stop)));
        var counterMax = Ballot.CounterLimit(Surroundings.Clock.GetUtcNow());
        Floors = pages[..^1].Aggregate(Floors, static (floors, page) => floors.Merge(page.Floors));
        if (Math.Max(Floors.Ballot.Counter, Floors.Version) > counterMax)
        {
            throw new ClusterException("the floors of another replica are damaged. Replace that replica.");
        }

        // Beyond the end of the shortest page, a missing row proves nothing.
        var through = pages.Where(static page => !page.Complete)
            .Min(static page => (RegisterKey?)page.Rows[^1].Key);
        await ApplyAsync(Decide(pages, through, counterMax), stop);
        _after = through;
        return through is not null;
    }

    private static ClusterException Damaged(RegisterKey key) => new(
        $"register '{key}' is damaged in another replica, so its current value is not " +
        "known. 'caspaxos inspect' shows its copies. See docs/runbooks/damaged-data.md.");

    /// <summary>The last page is that of the rejoining store.</summary>
    private static List<(RegisterKey Key, RowStep Step)> Decide(ScanPage[] pages, RegisterKey? through, long counterMax)
    {
        var next = new int[pages.Length];
        List<AcceptorRow> listed = [];
        List<(RegisterKey, RowStep)> steps = [];
        while (FindNextKey() is { } key && !(key > through))
        {
            listed.Clear();
            for (var source = 0; source < pages.Length - 1; source++)
            {
                if (Take(source, key) is { } row)
                {
                    listed.Add(row);
                }
            }

            if (Reconciliation.Decide(key, Take(pages.Length - 1, key), listed, counterMax)
                is not RowStep.Keep and var step)
            {
                steps.Add((key, step is RowStep.Damaged ? throw Damaged(key) : step));
            }
        }

        return steps;

        RegisterKey? FindNextKey() =>
            pages.Select((page, i) => next[i] < page.Rows.Count ? page.Rows[next[i]].Key : (RegisterKey?)null).Min();

        AcceptorRow? Take(int page, RegisterKey key)
        {
            if (next[page] == pages[page].Rows.Count || pages[page].Rows[next[page]].Key != key)
            {
                return null;
            }

            var row = pages[page].Rows[next[page]++];
            return new(row.Promised, row.AcceptedBallot, row.Value);
        }
    }

    private async Task ApplyAsync(List<(RegisterKey Key, RowStep Step)> steps, CancellationToken stop)
    {
        List<(RegisterKey Key, AcceptorRow? Row)> rows = [];
        var left = steps.Count;
        foreach (var chunk in steps.Chunk(ReadsMax))
        {
            var copies = await ReadAsync(chunk, stop);
            rows.AddRange(chunk.Select(one => (one.Key, one.Step is RowStep.Remove ? null : copies[one.Key])));
            left -= chunk.Length;
            if (left == 0 || rows.Sum(static one => (long)(one.Row?.Value.Length ?? 0)) >= ScanRequest.ValueBytesMax)
            {
                await tables.WriteAsync(claim, rows, stop);
                Changed += rows.Count;
                rows = [];
            }
        }
    }

    /// <summary>Asks one source after the other, until each record was found intact.</summary>
    private async Task<Dictionary<RegisterKey, AcceptorRow>> ReadAsync(
        (RegisterKey Key, RowStep Step)[] steps, CancellationToken stop)
    {
        var found = new Dictionary<RegisterKey, AcceptorRow>();
        var missing = steps.Where(static one => one.Step is RowStep.Copy)
            .Select(static one => (one.Key, Copy: (RowStep.Copy)one.Step)).ToList();
        foreach (var source in sources.TakeWhile(_ => missing.Count > 0))
        {
            var replies = await source.AskAsync(
                [.. missing.Select(one => new AcceptorCall(one.Key, new AcceptorRequest.Read(fence.Epoch)))], stop);
            if (!replies.All(static reply => reply is AcceptorReply.Report))
            {
                throw new AcceptorUnavailableException(
                    $"Another replica has not answered a read in epoch {fence.Epoch}.", mayHaveTakenEffect: false);
            }

            foreach (var ((key, copy), reply) in missing.Zip(replies))
            {
                if (Reconciliation.RowOf(key, copy, reply) is { } row)
                {
                    found[key] = row;
                }
            }

            missing.RemoveAll(one => found.ContainsKey(one.Key));
        }

        return missing is [var lost, ..] ? throw Damaged(lost.Key) : found;
    }
}
