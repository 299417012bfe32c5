using CasPaxos.Orleans.Expiry;
using CasPaxos.Registers;
using CasPaxos.Registers.Background;

namespace CasPaxos.Orleans.Storage.Expiring;

/// <summary>
/// How far one sweep of a scope has come, and what it has found. It lists all states, or reads only the candidates of
/// an earlier listing. Times are milliseconds.
/// </summary>
internal sealed class ExpiryPass(SweepScope scope, SweptScope before, BackgroundBudget budget)
{
    public const int PageRows = 250;

    /// <summary>Candidates are read one by one, so their pages are smaller.</summary>
    private const int PageCandidates = 50;

    /// <summary>A store that has just started shows within so many rows whether it is cold.</summary>
    private const int WarmRows = 10_000;

    /// <summary>A candidate costs about as much as so many rows of a listing.</summary>
    private const int RowsPerCandidate = 10;

    /// <summary>While nothing is due, a scope waits so many times as long as its listing has worked.</summary>
    private const int IdleFactor = 1000;

    /// <summary>Then a sweep deletes at full speed. Otherwise users could make states faster than they go.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(20);

    private RegisterKey? _after;
    private Queue<RegisterKey[]>? _chosen; // Null in a listing.
    private long _firstDue = long.MaxValue;
    private bool _wasCold;

    public SweepScope Scope => scope;

    /// <summary>What the record said when the pass began.</summary>
    public SweptScope Before => before;

    public required ExpiryCandidates Candidates { get; init; }

    public bool HasEnded { get; private set; }

    public long Expiring { get; private set; }

    public long Deleted { get; private set; }

    public long Failed { get; private set; }

    public UsersFirst Listing { get; } = UsersFirst.ForWriter(budget, patience: TimeSpan.MaxValue);

    public UsersFirst Changing { get; } = UsersFirst.ForWriter(budget, Patience);

    /// <summary>Returns true if to read so many candidates costs less than to list a scope.</summary>
    public static bool AreFew(int candidates, SweptScope scope) =>
        candidates <= Math.Max(PageCandidates, scope.Expiring / RowsPerCandidate);

    /// <summary>Makes it read only the candidates that may be due. The other states count as before.</summary>
    public ExpiryPass ChooseDue(long now)
    {
        var keys = Candidates.TakeDue(now);
        _chosen = new(keys.Chunk(PageCandidates));
        (Expiring, HasEnded) = (before.Expiring + Candidates.Unreadable - keys.Count, keys.Count == 0);
        (Candidates.Unreadable, _wasCold) = (0, true);
        return this;
    }

    /// <summary>Reads the same page again until <see cref="Advance"/> is called.</summary>
    public async Task<RegisterPage> ReadAsync(IRegisterClient registers, CancellationToken stop)
    {
        // The pass of one team waits while it is silent. One of all teams goes on, and then lacks candidates.
        var query = new ListQuery(scope.Prefix)
        {
            After = _after,
            WithValues = true,
            KeepsPacked = true,
            Limit = PageRows,
            Team = before.Team?.Number,
            OnSilentTeam = before.Team is null ? _ => Candidates.Void() : null,
        };
        if (_chosen is null)
        {
            return await registers.ListAsync(query, stop);
        }

        var (found, unreadable) = (new List<ListedRegister>(), new List<UnreadableRegister>());
        foreach (var key in _chosen.Peek().TakeWhile(_ => Candidates.Horizon > 0))
        {
            var page = await registers.ListAsync(query with { Prefix = key.Text, Through = key, Limit = 1 }, stop);
            found.AddRange(page.Registers);
            unreadable.AddRange(page.Unreadable);
        }

        return new RegisterPage(found, Next: null) { Unreadable = unreadable };
    }

    public void Advance(RegisterPage page, bool isCold)
    {
        _chosen?.Dequeue();
        _after = page.Next is { } next ? scope.Skip(next) : null;
        HasEnded = _after is null && _chosen is not { Count: > 0 };

        // A listing of cached states costs little, so candidates would only take memory.
        _wasCold |= isCold;
        if (!_wasCold && (HasEnded || Expiring > WarmRows))
        {
            Candidates.Void();
        }
    }

    /// <summary>Returns when the scope should be swept again.</summary>
    public long End(long now)
    {
        Candidates.EndBy(now + scope.ShortestAge); // The clock may have been lost, and have begun again.
        if (_chosen is not null)
        {
            return Candidates.FirstDue;
        }

        // No state that was written since the sweep can be due before the shortest age is over.
        var worked = (long)(Listing.Worked + Changing.Worked).TotalMilliseconds;
        var idleEnd = now + Math.Min(scope.ShortestAge, IdleFactor * worked);
        Candidates.EndBy(idleEnd);
        return Math.Min(idleEnd, _firstDue);
    }

    public void Keep(RegisterKey key, long due)
    {
        (Expiring, _firstDue) = (Expiring + 1, Math.Min(_firstDue, due));
        Candidates.Add(key, due);
    }

    public void CountUnreadable(RegisterKey key)
    {
        Failed++;
        Candidates.Unreadable++;
        Candidates.Add(key, due: 0);
    }

    public void Count(RegisterKey key, Outcome outcome, Fate fate)
    {
        Failed += outcome is Outcome.Applied or Outcome.Refused ? 0 : 1;
        if (outcome is Outcome.Applied && fate.NextMark is null)
        {
            Deleted++;
        }
        else if (outcome is not Outcome.Applied || fate.NextMark is { IsSet: true })
        {
            // Unless it has got a stamp, the next sweep must look at it soon.
            Keep(key, outcome is Outcome.Applied && fate.NextMark?.Stamp > 0 ? fate.Due : 0);
        }
    }
}
