using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Direct.Expiry;
using CasPaxos.Registers;
using CasPaxos.Registers.Background;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Storage.Expiring;

/// <summary>
/// Lists the states of a storage, and deletes those that are due (rules E3 and E5). One silo does it for each team, but
/// several at a time are harmless. Times are milliseconds.
/// </summary>
internal sealed class ExpirySweep(
    ExpiryKeeper keeper, IRegisterClient registers, MarkChanges changes, ExemptStates exempt)
{
    private const int PageRows = 250;

    /// <summary>While nothing is due, it waits so many times as long as a sweep has worked.</summary>
    private const int IdleFactor = 1000;

    private const long IntervalMax = 30 * 60_000;
    private const long TurnMin = 60_000;

    /// <summary>Then a sweep deletes at full speed. Otherwise users could make states faster than they go.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(20);

    /// <summary>The passes that have failed, or have used up their turns. Each goes on at the same page.</summary>
    private List<Pass> _passes = [];

    private BackgroundBudget Budget => registers.Find<HostedRegisters>()?.Client.Background ?? new(registers.Time);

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

        _passes = passes.FindAll(static pass => pass.Query is not null);
        passes.RemoveAll(_passes.Contains);
        if (passes.Count == 0)
        {
            return null;
        }

        var ended = await keeper.ChangeAsync(
            record => record.Settings.IsSameAs(keeper.Settings) ? Enter(record, passes, share) : record,
            cancellationToken);
        return ended.Settings.IsSameAs(keeper.Settings) ? ended.LastSweep : null;
    }

    /// <summary>No state that was written since the sweep can be due before the shortest age is over.</summary>
    private static long FindNext(Pass pass, long now)
    {
        var age = pass.Scope.ShortestAge;
        var idle = Math.Min(Math.Min(age, IdleFactor * pass.Worked), pass.FirstDue - now);
        return now + Math.Max(idle, Math.Min(ExpiryRules.RenewalAge(age), IntervalMax));
    }

    private static IEnumerable<SweptScope> ListSwept(ExpiryRecord record) => record.NextSweep > 0 ? record.Swept : [];

    /// <summary>An interrupted pass goes on, unless another silo has swept its states meanwhile.</summary>
    private List<Pass> ListDue(ExpiryRecord record, SweepShare share) =>
    [
        .. from team in share.Own
           from scope in keeper.Settings.ListScopes()
           let before = ListSwept(record).FirstOrDefault(one => (one.Prefix, one.Team) == (scope.Prefix, team))
               ?? new(scope.Prefix, Next: 0, Expiring: 0, Failed: 0) { Team = team }
           where before.Next <= record.Now
           select _passes.Find(pass => pass.Before == before) ?? new Pass(scope, before, Budget),
    ];

    private ExpiryRecord Enter(ExpiryRecord record, List<Pass> passes, SweepShare share)
    {
        var swept = passes
            .Select(pass =>
                pass.Before with { Next = FindNext(pass, record.Now), Expiring = pass.Expiring, Failed = pass.Failed })
            .UnionBy(
                ListSwept(record).Where(one => share.All.Any(team => team?.Number == one.Team?.Number)),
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
    private async Task<bool> TakeTurnAsync(Pass pass, CancellationToken cancellationToken)
    {
        var left = TimeSpan.FromMilliseconds(
            Math.Clamp(ExpiryRules.RenewalAge(keeper.Settings.ShortestAge), TurnMin, IntervalMax));
        while (pass.Query is { } query && left > TimeSpan.Zero)
        {
            var began = registers.Time.GetTimestamp();
            var page = await pass.Listing.ScanAsync(
                () => registers.ListAsync(query, cancellationToken), cancellationToken);
            left -= registers.Time.GetElapsedTime(began);
            var deleted = pass.Deleted;
            var record = await keeper.ReadAsync(cancellationToken);
            if (keeper.FindRest(record) is not null)
            {
                return false;
            }

            await SweepAsync(pass, page, record, cancellationToken);
            pass.Listing.OnDeleted(pass.Deleted - deleted);
            pass.Query = page.Next is { } next ? query with { After = pass.Scope.Skip(next) } : null;
        }

        return true;
    }

    private async Task SweepAsync(Pass pass, RegisterPage page, ExpiryRecord record, CancellationToken stop)
    {
        var work = new List<(ScannedState State, Fate Fate)>();
        pass.Failed += page.Unreadable.Count(one => pass.Scope.Has(one.Key));
        foreach (var register in page.Registers.Where(one => pass.Scope.Has(one.Key)))
        {
            if (await ReadAsync(pass, register, stop) is not { } state || FindFate(state, record) is not { } fate)
            {
                continue;
            }

            if (fate.IsDueAt(record.Now) || (fate.NextMark is not null && changes.HasRoom(state.Stored)))
            {
                work.Add((state, fate));
            }
            else if (fate.NextMark is null)
            {
                pass.Keep(fate.Due);
            }
        }

        foreach (var some in work.Chunk(pass.Changing.LimitChanges(PageRows)))
        {
            var changing = some.Select(one => one.Fate.NextMark is { } mark
                ? changes.RemarkAsync(one.State.Register, one.State.Stored, mark, stop)
                : changes.DeleteAsync(one.State.Register, one.State.Stored, stop));
            var outcomes = await pass.Changing.RunAsync(() => Task.WhenAll(changing), stop);
            foreach (var (outcome, (_, fate)) in outcomes.Zip(some))
            {
                pass.Count(outcome, fate);
            }
        }
    }

    /// <summary>Only a silo with the grain's class knows which of its states are exempt (rule E1).</summary>
    private Fate? FindFate(ScannedState state, ExpiryRecord record)
    {
        var isMarked = state.Stored.Mark.IsSet;
        if (exempt.FindReason(state.Type, state.State) is not null)
        {
            // A silo without the class would delete it by that mark.
            return isMarked ? new Fate(Due: 0, NextMark: default(ExpiryMark)) : null;
        }

        return isMarked || exempt.Knows(state.Type) ? state.FindFate(record) : null;
    }

    private async ValueTask<ScannedState?> ReadAsync(Pass pass, ListedRegister register, CancellationToken stop)
    {
        try
        {
            return await ScannedState.ReadAsync(registers, register, stop);
        }
        catch (InvalidDataException)
        {
            pass.Failed++;
            return null;
        }
    }

    private sealed class Pass(SweepScope scope, SweptScope before, BackgroundBudget budget)
    {
        public SweepScope Scope => scope;

        /// <summary>What the record said when the pass began.</summary>
        public SweptScope Before => before;

        /// <summary>The next page; null at the end. The pass of one team waits while it is silent.</summary>
        public ListQuery? Query { get; set; } = new ListQuery(scope.Prefix)
        {
            WithValues = true,
            KeepsPacked = true,
            Limit = PageRows,
            Team = before.Team?.Number,
            OnSilentTeam = before.Team is null ? static _ => { } : null,
        };

        public long FirstDue { get; private set; } = long.MaxValue;

        public long Expiring { get; private set; }

        public long Deleted { get; private set; }

        public long Failed { get; set; }

        public UsersFirst Listing { get; } = UsersFirst.ForWriter(budget, patience: TimeSpan.MaxValue);

        public UsersFirst Changing { get; } = UsersFirst.ForWriter(budget, Patience);

        public long Worked => (long)(Listing.Worked + Changing.Worked).TotalMilliseconds;

        public void Keep(long due) => (Expiring, FirstDue) = (Expiring + 1, Math.Min(FirstDue, due));

        public void Count(Outcome outcome, Fate fate)
        {
            Failed += outcome is Outcome.Applied or Outcome.Refused ? 0 : 1;
            if (outcome is Outcome.Applied && fate.NextMark is null)
            {
                Deleted++;
            }
            else if (outcome is not Outcome.Applied || fate.NextMark is { IsSet: true })
            {
                // Unless it has got a stamp, the next sweep must look at it soon.
                Keep(outcome is Outcome.Applied && fate.NextMark?.Stamp > 0 ? fate.Due : 0);
            }
        }
    }
}
