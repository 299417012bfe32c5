using CasPaxos.Partitions;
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

    /// <returns>The page of each team, all with one end; null if the rows themselves must be compared.</returns>
    public async Task<(Configuration Team, PageDigest Page)[]?> TryAsync(
        ListQuery query, int limit, CancellationToken cancellationToken)
    {
        var configuration = registers.Configuration;
        var teams = configuration.Teams;
        if (configuration.IsHandingOver || configuration.Map?.Teams.Any(static team => team.HasLeftovers) == true
            || teams.Any(team => FindNodes(team).Contains(null))
            || (_difference.IsKnown && !(query.After >= _difference.Through))
            || (_failedAt is { } at && registers.Time.GetElapsedTime(at) < AskAgainAfter))
        {
            return null;
        }

        try
        {
            var request = new ScanRequest(configuration.Epoch, query.Prefix, query.After, limit);
            var pages = await Task.WhenAll(teams.Select(team => AskAsync(team, request, cancellationToken)));

            // The pages of teams end at different keys, so all but the shortest are made again.
            var end = pages.Min(static page => page.Next);
            pages = await Task.WhenAll(teams.Zip(pages, async (team, page) => page.Next == end
                ? page
                : await AskAsync(team, request with { Through = end }, cancellationToken)));
            _difference = (!pages.All(page => page.IsPlain && (page.Next ?? end) == end), end);
            return _difference.IsKnown ? null : [.. teams.Zip(pages, (team, page) => (team, page with { Next = end }))];
        }
        catch (Exception failure) when (failure is AcceptorUnavailableException or ObjectDisposedException)
        {
            _failedAt = registers.Time.GetTimestamp();
            return null;
        }
    }

    private List<IJournaledStore?> FindNodes(Configuration team) => team.Halves[0].Slots.ToList().ConvertAll(
        slot => IJournalSource.Of(registers.Configurations.Stripes[0].Find(team, slot)?.Acceptor));

    /// <returns>A page that is not plain if the nodes differ.</returns>
    private async Task<PageDigest> AskAsync(Configuration team, ScanRequest request, CancellationToken stop)
    {
        var pages = await Task.WhenAll(FindNodes(team).Select(node => node?.DigestAsync(request, stop)
            ?? throw new AcceptorUnavailableException("A node has left.", mayHaveTakenEffect: false)));
        return pages.All(page => page == pages[0]) ? pages[0] : pages[0] with { IsPlain = false };
    }
}
