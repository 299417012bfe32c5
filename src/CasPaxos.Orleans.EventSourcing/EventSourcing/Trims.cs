using CasPaxos.Logs;

namespace CasPaxos.Orleans.EventSourcing;

/// <summary>Finds out how far one activation may trim its journal. Its next snapshot does it.</summary>
internal sealed class Trims(Log log, Retention keep, AgeClock clock, EventReports reports, CancellationToken stop)
{
    private TimeSpan? _lookedAt;

    public bool AreWanted => keep.Trims;

    /// <summary>True at the activation, and whenever further events may have become too old.</summary>
    public bool IsLookDue => keep.Trims && (_lookedAt is not { } last || Elapsed - last >= keep.Slack);

    private TimeSpan Elapsed => log.Register.Context.Now;

    /// <summary>Returns the first index to keep; null if no trim is due.</summary>
    /// <param name="state">The log.</param>
    /// <param name="at">The position of the grain's state.</param>
    /// <param name="entriesMin">Fewer entries are not worth a trim, unless one of them is overdue.</param>
    public async Task<long?> FindAsync(LogState state, EventPosition at, int entriesMin)
    {
        _lookedAt = Elapsed;
        var before = TrimRules.FindLimit(keep, state.First, at, firstYoung: at.Next);
        if (before is null || keep is not { Age: { } age, Slack: { } slack })
        {
            return before - state.First >= entriesMin ? before : null;
        }

        try
        {
            if (await clock.ReadAsync() is not { } now)
            {
                reports.NotTrimmed(log.Name, "No other silo has told its time. Check the network between the silos.");
                return null;
            }

            before = TrimRules.FindLimit(keep, state.First, at, await log.FindTimeAsync(state, now - age, stop));
            return before is null || before - state.First >= entriesMin
                || await log.FindTimeAsync(state, now - age - slack, stop) > state.First
                ? before
                : null;
        }
        catch (LogException failure)
        {
            // The snapshot that may be due does not depend on the old entries.
            reports.NotTrimmed(log.Name, failure.Message);
            return null;
        }
    }
}
