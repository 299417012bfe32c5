using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Direct.Expiry;
using CasPaxos.Registers;
using CasPaxos.Registers.Background;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.Storage.Expiring;

/// <summary>
/// Lists the states of a storage, and deletes those that are due (rules E3 and E5). One silo does it, but several at a
/// time are harmless. Times are milliseconds.
/// </summary>
internal sealed class ExpirySweep(
    ExpiryKeeper keeper, IRegisterClient registers, MarkChanges changes, ExemptStates exempt)
{
    private const int PageRows = 250;

    /// <summary>While nothing is due, it waits so many times as long as a sweep has worked.</summary>
    private const int IdleFactor = 1000;

    private const long IntervalMax = 30 * 60_000;

    /// <summary>Then a sweep deletes at full speed. Otherwise users could make states faster than they go.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(20);

    /// <summary>The sweep that a failure has interrupted. It goes on at the same page.</summary>
    private List<Pass>? _passes;

    /// <summary>When that sweep was due. If the record has another time, another silo has swept meanwhile.</summary>
    private long _due;

    private BackgroundBudget Budget => registers.Find<HostedRegisters>()?.Client.Background ?? new(registers.Time);

    /// <summary>Sweeps if it is time.</summary>
    /// <returns>The counts of a sweep that has ended; otherwise null.</returns>
    public async Task<SweepCounts?> RunAsync(CancellationToken cancellationToken)
    {
        if (keeper.Last is not { } last || last.Now < last.NextSweep || keeper.FindRest(last) is not null)
        {
            _passes = null;
            return null;
        }

        if (_due != last.NextSweep)
        {
            (_passes, _due) = (null, last.NextSweep);
        }

        var waiting = last.Swept.Where(one => last.NextSweep > 0 && one.Next > last.Now).ToList();
        var passes = _passes ??=
        [
            .. from scope in keeper.Settings.ListScopes()
               where !waiting.Exists(one => one.Prefix == scope.Prefix)
               select new Pass(scope, Budget),
        ];
        foreach (var pass in passes)
        {
            if (!await FinishAsync(pass, cancellationToken))
            {
                return null;
            }
        }

        _passes = null;
        var ended = await keeper.ChangeAsync(
            record => record.Settings.IsSameAs(keeper.Settings) ? Enter(record, passes) : record, cancellationToken);
        return ended.Settings.IsSameAs(keeper.Settings) ? ended.LastSweep : null;
    }

    /// <summary>No state that was written since the sweep can be due before the shortest age is over.</summary>
    private static long FindNext(Pass pass, long now)
    {
        var age = pass.Scope.ShortestAge;
        var idle = Math.Min(Math.Min(age, IdleFactor * pass.Worked), pass.FirstDue - now);
        return now + Math.Max(idle, Math.Min(ExpiryRules.RenewalAge(age), IntervalMax));
    }

    private ExpiryRecord Enter(ExpiryRecord record, List<Pass> passes)
    {
        var swept = passes
            .Select(pass => new SweptScope(pass.Scope.Prefix, FindNext(pass, record.Now), pass.Expiring, pass.Failed))
            .UnionBy(record.NextSweep > 0 ? record.Swept : [], static one => one.Prefix).ToList();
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

    /// <returns>False if expiry rests.</returns>
    private async Task<bool> FinishAsync(Pass pass, CancellationToken cancellationToken)
    {
        while (pass.Query is { } query)
        {
            var page = await pass.Listing.RunAsync(
                () => registers.ListAsync(query, cancellationToken), cancellationToken);
            var record = await keeper.ReadAsync(cancellationToken);
            if (keeper.FindRest(record) is not null)
            {
                return false;
            }

            await SweepAsync(pass, page, record, cancellationToken);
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

    private sealed class Pass(SweepScope scope, BackgroundBudget budget)
    {
        public SweepScope Scope => scope;

        /// <summary>The next page; null at the end. A silent team keeps only its own states.</summary>
        public ListQuery? Query { get; set; } = new ListQuery(scope.Prefix)
        {
            WithValues = true,
            KeepsPacked = true,
            Limit = PageRows,
            OnSilentTeam = static _ => { },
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
