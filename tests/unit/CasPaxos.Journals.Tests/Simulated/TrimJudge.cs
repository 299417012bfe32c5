using CasPaxos.Logs.Formats;
using CasPaxos.Orleans.EventSourcing;
using CasPaxos.Simulation;

namespace CasPaxos.Journals.Tests.Simulated;

/// <summary>Checks each root of a journal against the settings, by the true time. It uses none of the rules.</summary>
internal sealed class TrimJudge(EventQueue events, HistoryJudge history, Retention keep, Action<string> fail)
{
    private readonly Dictionary<string, DateTimeOffset> _raisedAt = [];

    public Retention Keep => keep;

    public DateTimeOffset Now => DateTimeOffset.UnixEpoch.AddTicks(events.Now);

    /// <summary>How many events the journal lacks now.</summary>
    public int Trimmed { get; private set; }

    /// <summary>How often that number has risen.</summary>
    public int Trims { get; private set; }

    public void TakeRaised(string raised) => _raisedAt[raised] = Now;

    /// <summary>Comes after <see cref="HistoryJudge.TakeRoot"/>.</summary>
    public void TakeRoot(Snapshot register)
    {
        var (root, entries) = (LogRootFormat.Decode(register.Payload), history.Entries);
        var trimmed = (int)Math.Max(0, entries.Count - (root.Next - root.First));
        (Trims, Trimmed) = (Trims + (trimmed > Trimmed ? 1 : 0), trimmed);
        if (trimmed == 0)
        {
            return;
        }

        var violation = !keep.Trims ? "a journal was trimmed without a setting"
            : entries.Count - trimmed < keep.Events ? "a trim has left too few events"
            : Now - _raisedAt[entries[trimmed - 1]] < keep.Age ? "a trim has taken an event before its time"
            : !(root.Snapshot?.Index >= root.First) ? "no snapshot stands for the trimmed events"
            : null;
        if (violation is not null)
        {
            fail(violation);
        }
    }
}
