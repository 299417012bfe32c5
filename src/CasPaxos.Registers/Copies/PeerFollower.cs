using CasPaxos.Copies;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Background;

namespace CasPaxos.Registers.Copies;

/// <summary>
/// Follows the journal of one peer, and copies what the own store lacks (rule 45). One pass at a time. Any thread may
/// read the <see cref="State"/>.
/// </summary>
/// <param name="incarnation">The store of the peer.</param>
/// <param name="copier">Shared by the followers of a store.</param>
/// <param name="turn">Shared too.</param>
/// <param name="time">The clock.</param>
internal sealed class PeerFollower(Guid incarnation, RowCopier copier, ComparisonTurn turn, TimeProvider time)
{
    /// <summary>To store the position costs a commit. After a kill, so much time is compared again.</summary>
    private static readonly TimeSpan StoreInterval = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan TurnInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>The team survives no further loss until it has caught up, so it waits for no other job.</summary>
    private readonly UsersFirst _users = new(new BackgroundBudget(time));
    private long? _position;
    private long? _stored;
    private long? _storedAt;
    private RegisterKey? _comparedThrough;
    private volatile FollowerState _state = new();

    public FollowerState State => _state;

    /// <summary>Catches up with all that the peer holds now.</summary>
    /// <param name="route">The members.</param>
    /// <param name="peer">The acceptor of the peer. It lists its rows if its journal does not reach far enough.</param>
    /// <param name="began">A timestamp after which the own store was still in the epoch of the route.</param>
    /// <param name="stop">Stops the work. The next pass goes on where this one has stopped.</param>
    /// <exception cref="AcceptorUnavailableException">A store does not answer, or has another epoch.</exception>
    public async Task PassAsync(CopyRoute route, IAcceptor peer, long began, CancellationToken stop)
    {
        _position ??= _stored = await route.Own.ReadPositionAsync(incarnation, stop);
        while (true)
        {
            var page = await ReadChangesAsync(route, stop);
            if (page.Changes is null)
            {
                (_comparedThrough, _storedAt, _state) = (null, null, _state with { Compared = 0 });
            }

            await CopyAsync(route, page.Changes ?? [], page.Left, stop);
            _position = page.Next;
            if (_storedAt is not { } at || time.GetElapsedTime(at) >= StoreInterval)
            {
                await StorePositionAsync(route.Own, stop);
            }

            // The journal goes first. Otherwise it could be trimmed during a long comparison, which would begin again.
            if (page.Left == 0 && _state.Compared is not null)
            {
                await CompareNextAsync(route, peer, stop);
            }
            else if (page.Left == 0)
            {
                _state = _state with { Passed = (route.Configuration.Epoch, began), Lacking = 0 };
                return;
            }
        }
    }

    /// <summary>Stores the position if it has changed, and if the own store holds all rows before it.</summary>
    public async Task StorePositionAsync(IFollowingStore own, CancellationToken stop)
    {
        if (_position is { } position && position != _stored && _state.Compared is null)
        {
            await own.WritePositionAsync(incarnation, position, stop);
            (_stored, _storedAt) = (position, time.GetTimestamp());
        }
    }

    /// <summary>It only saves lookups. So a damaged key, which makes it fail, must not stop the comparison.</summary>
    private static async Task<ScanPage> ListOwnAsync(CopyRoute route, ScanRequest request, CancellationToken stop)
    {
        try
        {
            return await route.Own.ScanAsync(request, stop);
        }
        catch (AcceptorUnavailableException)
        {
            return new ScanPage([], Complete: false);
        }
    }

    private async Task<JournalPage> ReadChangesAsync(CopyRoute route, CancellationToken stop)
    {
        try
        {
            var page = await route.Peer.Store.ReadChangesAsync(route.Configuration.Epoch, _position, stop);
            _state = _state with { Answers = true };
            return page;
        }
        catch (AcceptorUnavailableException)
        {
            _state = _state with { Answers = false };
            throw;
        }
    }

    /// <summary>Compares the next page of all rows. The journal names what changes behind it.</summary>
    private async Task CompareNextAsync(CopyRoute route, IAcceptor peer, CancellationToken stop)
    {
        // One peer usually suffices to be whole. Two comparisons side by side would both end twice as late.
        if (!turn.IsFreeFor(incarnation))
        {
            await Task.Delay(TurnInterval, time, stop);
            return;
        }

        var (epoch, began) = (route.Configuration.Epoch, time.GetTimestamp());
        var request = new ScanRequest(epoch, Prefix: "", _comparedThrough, _users.Limit(JournalPage.KeysMax));
        var pages = await Task.WhenAll(peer.ScanAsync(request, stop), ListOwnAsync(route, request, stop));
        var page = pages[0];
        await CopyAsync(route, CopyChoice.ExceptHeld(RowHeads.Of(page), RowHeads.Of(pages[1])), left: 0, stop);
        _comparedThrough = page.Complete ? null : page.Rows[^1].Key;
        _state = _state with { Compared = page.Complete ? null : _state.Compared + page.Rows.Count };
        if (!page.Complete)
        {
            // The journal does not show users who only read, or a backup.
            _users.AlwaysRests = route.IsWhole();
            await _users.RestAsync(route.Peer.Store, epoch, time.GetElapsedTime(began), stop);
        }

        turn.OnPage(incarnation, isLast: page.Complete);
    }

    private async Task CopyAsync(CopyRoute route, IReadOnlyList<CopiedRow> named, long left, CancellationToken stop)
    {
        var unseen = named.Count + left;
        foreach (var rows in named.Chunk(JournalPage.KeysMax))
        {
            var lacking = await RowCopier.FindLackingAsync(route, rows, stop);
            var erased = lacking.Count == 0
                ? 0
                : await copier.CopyAsync(route, lacking.Select(static pair => pair.Named), stop);

            // The rest of the journal probably has the same share of missed writes.
            unseen -= rows.Length;
            _state = _state with { Lacking = unseen * (lacking.Count - erased) / rows.Length };
        }
    }
}

/// <summary>What a follower knows.</summary>
internal sealed record FollowerState
{
    /// <summary>False if the peer has not answered the latest request for its journal.</summary>
    public bool Answers { get; init; } = true;

    /// <summary>The epoch and the beginning of the latest whole pass; null if there was none.</summary>
    public (long Epoch, long Began)? Passed { get; init; }

    /// <summary>About how many of the peer's rows the own store lacks.</summary>
    public long Lacking { get; init; }

    /// <summary>How far a comparison of all rows has come; null if none is under way.</summary>
    public long? Compared { get; init; }
}
