using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Registers;
using CasPaxos.Registers.Background;

namespace CasPaxos.Orleans.Storage.Expiring;

/// <summary>A change that a sweep makes.</summary>
internal sealed record Chore(RegisterKey Key, Fate Fate, Func<Task<Outcome>> RunAsync);

/// <summary>What a sweep looks for: grain states, or registers with a time to live.</summary>
internal interface IChores
{
    List<SweepScope> ListScopes();

    /// <summary>Returns null if a register needs no change now. If it expires later, the pass keeps it.</summary>
    ValueTask<Chore?> FindAsync(ExpiryPass pass, ListedRegister register, ExpiryRecord record, CancellationToken stop);
}

/// <summary>
/// Reads the states of a storage, and deletes those that are due (rules E3 and E5). One silo does it for each team, but
/// several at a time are harmless. Times are milliseconds.
/// </summary>
internal sealed class ExpirySweep(ExpiryKeeper keeper, IRegisterClient registers, IChores chores)
{
    private const long IntervalMax = 30 * 60_000;
    private const long TurnMin = 60_000;

    /// <summary>By the entry that their latest pass has made. Any other entry voids them.</summary>
    private readonly Dictionary<SweptScope, ExpiryCandidates> _candidates = [];

    /// <summary>The passes that have failed, or have used up their turns. Each goes on at the same page.</summary>
    private List<ExpiryPass> _passes = [];

    private BackgroundBudget Budget => registers.Find<HostedRegisters>()?.Client.Background ?? new(registers.Time);

    /// <summary>Frees what the sweeps have seen, when another silo has taken them over.</summary>
    public void Forget()
    {
        _candidates.Clear();
        _passes = [];
    }

    /// <summary>Sweeps if it is time.</summary>
    /// <returns>The counts of a sweep that has ended; otherwise null.</returns>
    public async Task<SweepCounts?> RunAsync(CancellationToken cancellationToken)
    {
        var share = keeper.Silo.FindShare(registers) ?? SweepShare.Whole;
        var passes = _passes = keeper.Last is { } last && keeper.FindRest(last) is null ? ListDue(last, share) : [];
        foreach (var pass in passes)
        {
            if (!await TakeTurnAsync(pass, cancellationToken))
            {
                return null;
            }
        }

        passes = passes.FindAll(static pass => pass.HasEnded);
        if (passes.Count == 0)
        {
            return null;
        }

        var ended = await keeper.ChangeAsync(
            record => record.Settings.IsSameAs(keeper.Settings) ? Enter(record, passes, share) : record,
            cancellationToken);
        _passes.RemoveAll(passes.Contains);
        if (!ended.Settings.IsSameAs(keeper.Settings))
        {
            return null;
        }

        KeepCandidates(passes, ended);
        return ended.LastSweep;
    }

    private static long FindNext(ExpiryPass pass, long now) =>
        Math.Max(pass.End(now), now + Math.Min(ExpiryRules.RenewalAge(pass.Scope.ShortestAge), IntervalMax));

    private static IEnumerable<SweptScope> ListSwept(ExpiryRecord record) => record.NextSweep > 0 ? record.Swept : [];

    private static SweptScope? FindEntry(ExpiryRecord record, SweepScope scope, SweptTeam? team) =>
        ListSwept(record).FirstOrDefault(one => (one.Prefix, one.Team) == (scope.Prefix, team));

    /// <summary>An interrupted pass goes on, unless another silo has swept its states meanwhile.</summary>
    private List<ExpiryPass> ListDue(ExpiryRecord record, SweepShare share) =>
    [
        .. from team in share.Own
           from scope in chores.ListScopes()
           let before = FindEntry(record, scope, team)
               ?? new(scope.Prefix, Next: 0, Expiring: 0, Failed: 0) { Team = team }
           where before.Next <= record.Now
           select _passes.Find(pass => pass.Before == before) ?? Begin(scope, before, record.Now, share),
    ];

    private ExpiryPass Begin(SweepScope scope, SweptScope before, long now, SweepShare share)
    {
        if (_candidates.Remove(before, out var known) && now < known.Horizon
            && ExpiryPass.AreFew(known.CountDue(now), before))
        {
            return new ExpiryPass(scope, before, Budget) { Candidates = known }.ChooseDue(now);
        }

        var bytes = MemoryBudget.OfProcess.CandidateBytes / (share.Own.Count * chores.ListScopes().Count);
        return new(scope, before, Budget) { Candidates = new(horizon: now + scope.ShortestAge, bytes) };
    }

    private void KeepCandidates(List<ExpiryPass> passes, ExpiryRecord record)
    {
        _candidates.Keys.Except(record.Swept).ToList().ForEach(entry => _candidates.Remove(entry));
        foreach (var pass in passes)
        {
            if (FindEntry(record, pass.Scope, pass.Before.Team) is { } entry)
            {
                _candidates[entry] = pass.Candidates;
            }
        }
    }

    private ExpiryRecord Enter(ExpiryRecord record, List<ExpiryPass> passes, SweepShare share)
    {
        var scopes = chores.ListScopes();
        var swept = passes
            .Select(pass =>
                pass.Before with { Next = FindNext(pass, record.Now), Expiring = pass.Expiring, Failed = pass.Failed })
            .UnionBy(
                ListSwept(record).Where(one => share.All.Any(team => team?.Number == one.Team?.Number)
                    && scopes.Exists(scope => scope.Prefix == one.Prefix)),
                static one => (one.Prefix, one.Team?.Number))
            .ToList();
        return record with
        {
            Swept = swept,
            NextSweep = swept.Select(static one => one.Next).DefaultIfEmpty().Min(),
            LastSweep = new(
                registers.Time.GetUtcNow(),
                swept.Sum(static one => one.Expiring),
                passes.Sum(static pass => pass.Deleted),
                swept.Sum(static one => one.Failed)),
        };
    }

    /// <summary>To list a slow disk can take hours, and states with a short age must not wait so long.</summary>
    /// <returns>False if expiry rests.</returns>
    private async Task<bool> TakeTurnAsync(ExpiryPass pass, CancellationToken cancellationToken)
    {
        var left = TimeSpan.FromMilliseconds(
            Math.Clamp(ExpiryRules.RenewalAge(keeper.Settings.ShortestAge), TurnMin, IntervalMax));
        while (!pass.HasEnded && left > TimeSpan.Zero)
        {
            var began = registers.Time.GetTimestamp();
            var page = await pass.Listing.ScanAsync(
                () => pass.ReadAsync(registers, cancellationToken), cancellationToken);
            left -= registers.Time.GetElapsedTime(began);
            var deleted = pass.Deleted;
            var record = await keeper.ReadAsync(cancellationToken);
            if (keeper.FindRest(record) is not null)
            {
                return false;
            }

            await SweepAsync(pass, page, record, cancellationToken);
            pass.Listing.OnDeleted(pass.Deleted - deleted);
            pass.Advance(page, keeper.Silo.IsCold(registers));
        }

        return true;
    }

    private async Task SweepAsync(ExpiryPass pass, RegisterPage page, ExpiryRecord record, CancellationToken stop)
    {
        var work = new List<Chore>();
        page.Unreadable.Select(static one => one.Key).Where(pass.Scope.Has).ToList().ForEach(pass.CountUnreadable);
        foreach (var register in page.Registers.Where(one => pass.Scope.Has(one.Key)))
        {
            if (await chores.FindAsync(pass, register, record, stop) is { } chore)
            {
                work.Add(chore);
            }
        }

        foreach (var some in work.Chunk(pass.Changing.LimitChanges(ExpiryPass.PageRows)))
        {
            var changing = some.Select(static one => one.RunAsync());
            var outcomes = await pass.Changing.RunAsync(() => Task.WhenAll(changing), stop);
            foreach (var (outcome, chore) in outcomes.Zip(some))
            {
                pass.Count(chore.Key, outcome, chore.Fate);
            }
        }
    }
}
