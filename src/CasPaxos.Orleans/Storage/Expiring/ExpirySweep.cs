using CasPaxos.Orleans.Direct.Expiry;
using CasPaxos.Registers;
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
    private const int ChangesAtOnce = 32;

    /// <summary>After each request, it waits so many times as long. So it slows down when the nodes are busy.</summary>
    private const int PauseFactor = 4;

    /// <summary>While nothing is due, it waits so many times as long as a sweep has worked.</summary>
    private const int IdleFactor = 200;

    private const long IntervalMax = 30 * 60_000;

    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(1);

    /// <summary>The sweep that a failure has interrupted. It goes on at the same page.</summary>
    private Pass? _pass;

    /// <summary>Sweeps if it is time, and the turn of this silo.</summary>
    /// <returns>The counts of a sweep that has ended; otherwise null.</returns>
    public async Task<SweepCounts?> RunAsync(CancellationToken cancellationToken)
    {
        if (keeper.Last is not { } last || last.Now < last.NextSweep || keeper.FindRest(last) is not null
            || keeper.Silo.ListLive().Min(StringComparer.Ordinal) != keeper.Silo.Self)
        {
            _pass = null;
            return null;
        }

        var pass = _pass ??= new(keeper.Settings);
        while (pass.Queries.TryPeek(out var query))
        {
            var page = await PaceAsync(pass, registers.ListAsync(query, cancellationToken), cancellationToken);
            var record = await keeper.ReadAsync(cancellationToken);
            if (keeper.FindRest(record) is not null)
            {
                return null;
            }

            await SweepAsync(pass, page, record, cancellationToken);
            pass.Queries.Pop();
            if (page.Next is { } next)
            {
                pass.Queries.Push(query with { After = next });
            }
        }

        _pass = null;
        var counts = new SweepCounts(registers.Time.GetUtcNow(), pass.Expiring, pass.Deleted, pass.Failed);
        await keeper.ChangeAsync(
            record => record.Settings.IsSameAs(keeper.Settings)
                ? record with { NextSweep = FindNext(pass, record.Now), LastSweep = counts }
                : record,
            cancellationToken);
        return counts;
    }

    /// <summary>No state that was written since the sweep can be due before the shortest age is over.</summary>
    private long FindNext(Pass pass, long now)
    {
        var age = keeper.Settings.ShortestAge;
        var idle = Math.Min(Math.Min(age, IdleFactor * (long)pass.Work.TotalMilliseconds), pass.FirstDue - now);
        return now + Math.Max(idle, Math.Min(ExpiryRules.RenewalAge(age), IntervalMax));
    }

    private async Task SweepAsync(Pass pass, RegisterPage page, ExpiryRecord record, CancellationToken stop)
    {
        var work = new List<(ScannedState State, Fate Fate)>();
        pass.Failed += page.Unreadable.Count;
        foreach (var register in page.Registers)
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

        foreach (var some in work.Chunk(ChangesAtOnce))
        {
            var changing = some.Select(one => one.Fate.NextMark is { } mark
                ? changes.RemarkAsync(one.State.Register, one.State.Stored, mark, stop)
                : changes.DeleteAsync(one.State.Register, one.State.Stored, stop));
            foreach (var (outcome, (_, fate)) in (await PaceAsync(pass, Task.WhenAll(changing), stop)).Zip(some))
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

    private async Task<T> PaceAsync<T>(Pass pass, Task<T> request, CancellationToken cancellationToken)
    {
        var began = registers.Time.GetTimestamp();
        var result = await request;
        var took = registers.Time.GetElapsedTime(began);
        pass.Work += took;
        var pause = PauseFactor * took;
        await Task.Delay(pause < PauseMax ? pause : PauseMax, registers.Time, cancellationToken);
        return result;
    }

    private sealed class Pass(ExpirySettings settings)
    {
        /// <summary>A silent team keeps only its own states, until the next sweep.</summary>
        public Stack<ListQuery> Queries { get; } = new(settings.ListPrefixes().Select(static prefix =>
            new ListQuery(prefix) { WithValues = true, Limit = PageRows, OnSilentTeam = static _ => { } }));

        public long FirstDue { get; private set; } = long.MaxValue;

        public long Expiring { get; private set; }

        public long Deleted { get; private set; }

        public long Failed { get; set; }

        public TimeSpan Work { get; set; }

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
