using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Copies;

namespace CasPaxos.Registers.Maintenance;

/// <summary>Finds pages that all nodes hold alike and intact, without fetching rows. One call at a time.</summary>
internal sealed class DigestComparer(RegisterClient registers)
{
    /// <summary>A node that is down or hangs delays one page in this time.</summary>
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromMinutes(1);

    private long? _failedAt;
    private (bool IsKnown, RegisterKey? Through) _difference; // The end of the page that differed last.

    /// <returns>Null if the rows themselves must be compared.</returns>
    public async Task<(Configuration Configuration, PageDigest Page)?> TryAsync(
        ListQuery query, int limit, CancellationToken cancellationToken)
    {
        var configuration = registers.Configuration;
        if (configuration.Map is not (null or { Teams: [{ HasLeftovers: false }] }))
        {
            return null; // The pages of different teams end at different keys.
        }

        var nodes = new List<IJournaledStore?>();
        foreach (var slot in configuration.Halves[0].Slots)
        {
            nodes.Add(IJournalSource.Of(registers.Configurations.Shards[0].Find(configuration, slot)?.Acceptor));
        }

        if (nodes.Contains(null)
            || (_difference.IsKnown && !(query.After >= _difference.Through))
            || (_failedAt is { } at && registers.Time.GetElapsedTime(at) < AskAgainAfter))
        {
            return null;
        }

        try
        {
            var request = new ScanRequest(configuration.Epoch, query.Prefix, query.After, limit);
            var pages = await Task.WhenAll(nodes.Select(node => node!.DigestAsync(request, cancellationToken)));
            _difference = (!pages.All(page => page.IsPlain && page == pages[0]), pages[0].Next);
            return _difference.IsKnown ? null : (configuration, pages[0]);
        }
        catch (Exception failure) when (failure is AcceptorUnavailableException or ObjectDisposedException)
        {
            _failedAt = registers.Time.GetTimestamp();
            return null;
        }
    }
}
