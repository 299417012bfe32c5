using CasPaxos.Cuts;

namespace CasPaxos.Simulation;

/// <summary>
/// Checks that a cut shows one moment (rules 31 to 33): a time after its beginning at which all its values had been
/// proposed, and no newer value had been chosen. So it never has a write without those that were acknowledged before.
/// </summary>
internal sealed class CutJudge(World world)
{
    /// <summary>The seeds from this one on take cuts. Holds would change the runs of all others.</summary>
    public const long FirstSeed = 1_000_000_000;

    private readonly Dictionary<(int Register, Ballot Ballot), long> _proposed = [];
    private readonly List<(long Time, int Register, Ballot Ballot, bool IsTombstone)> _chosen = [];

    /// <summary>Has files only if the stores keep journals.</summary>
    public BackupChain Chain { get; } = new(world);

    /// <summary>Rises with each proposed or chosen value.</summary>
    public long Now { get; private set; }

    /// <summary>How many cuts were read while further values were chosen.</summary>
    public int Overtaken { get; private set; }

    public void Proposed(int register, Ballot ballot) => _proposed.Add((register, ballot), ++Now);

    public void Chosen(int register, Ballot ballot, bool isTombstone) =>
        _chosen.Add((++Now, register, ballot, isTombstone));

    /// <summary>Returns a ballot above the given one that was chosen by some time, and was not deleted since.</summary>
    public Ballot? FindMissed(int register, Ballot held, long time)
    {
        var chosen = _chosen.FindAll(one => one.Register == register);
        var erasable = chosen.Where(static one => one.IsTombstone).Select(static one => one.Ballot).Append(held).Max();
        return chosen.Where(one => one.Time <= time && one.Ballot > erasable).Max(static one => (Ballot?)one.Ballot);
    }

    /// <param name="began">The value of <see cref="Now"/> before the first hold was sent.</param>
    /// <param name="rows">The registers of the cut.</param>
    /// <param name="damaged">Those that it reports as damaged.</param>
    public void Check(long began, IReadOnlyList<CutRow> rows, IReadOnlyList<RegisterKey> damaged)
    {
        var ballots = rows.ToDictionary(row => Array.IndexOf(world.Keys, row.Key), static row => row.Accepted);
        var earliest = ballots.Select(row => _proposed.GetValueOrDefault((row.Key, row.Value), long.MaxValue))
            .Append(began).Max();
        var registers = Enumerable.Range(0, world.Keys.Length).Where(i => !damaged.Contains(world.Keys[i])).ToList();
        var times = _chosen.Select(static one => one.Time).Where(time => time > earliest).Prepend(earliest);
        Overtaken += registers.Exists(register => !Shows(register, Now)) ? 1 : 0;
        if (damaged.Count > 0 && world.Scenario.Faults is { DamageEvery: 0, RowLossEvery: 0 })
        {
            world.Invariants.Violate(-1, "one moment", $"A cut reports {damaged[0]} as damaged, but nothing is.");
        }
        else if (earliest > Now || !times.Any(time => registers.TrueForAll(register => Shows(register, time))))
        {
            var found = string.Join(", ", rows.Select(static row => $"{row.Key} at {row.Accepted}"));
            world.Invariants.Violate(-1, "one moment", $"The cluster never had the state of a cut: {found}.");
        }

        // A register without a row was never written, or its tombstone was erased.
        bool Shows(int register, long time) =>
            _chosen.Where(one => one.Register == register && one.Time <= time).OrderBy(static one => one.Ballot)
                .LastOrDefault() is var newest
            && (ballots.TryGetValue(register, out var ballot)
                ? ballot >= newest.Ballot
                : newest.Ballot.IsZero || newest.IsTombstone);
    }
}
