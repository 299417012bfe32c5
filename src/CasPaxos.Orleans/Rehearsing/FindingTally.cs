using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>What one state or journal has shown; see <see cref="RehearsalFinding"/>.</summary>
internal readonly record struct Observation(FindingKind Kind, string Type, string Member, string Reason)
{
    public static Observation NotChecked(string reason) => new(FindingKind.NotChecked, "", "", reason);
}

/// <summary>Sums up a rehearsal, in memory that does not grow with the data. Safe for concurrent use.</summary>
internal sealed class FindingTally
{
    public const int FindingsMax = 1000;

    private const int KeysMax = 3;

    private readonly Lock _gate = new();
    private readonly Dictionary<(string GrainType, Observation Seen), RehearsalFinding> _findings = [];
    private readonly List<string> _warnings = [];
    private long _states;
    private long _journals;
    private long _events;
    private long _others;

    public void CountState() => Interlocked.Increment(ref _states);

    public void CountOther() => Interlocked.Increment(ref _others);

    public void CountJournal(long events)
    {
        Interlocked.Increment(ref _journals);
        Interlocked.Add(ref _events, events);
    }

    public void Warn(string warning)
    {
        lock (_gate)
        {
            _warnings.Add(warning);
        }
    }

    /// <summary>Escapes the grain's key, which may contain line breaks, or codes that a terminal would obey.</summary>
    public void Add(GrainId grain, IReadOnlyCollection<Observation> observations)
    {
        if (observations.Count > 0)
        {
            Add($"{grain.Type}", $"{grain.Type}/{GrainStateKey.Escape(grain.Key.AsSpan())}", observations);
        }
    }

    /// <param name="grainType">Empty if the data belongs to no grain.</param>
    /// <param name="key">Names the data; null if the rehearsal has not seen it.</param>
    /// <param name="observations">What the data has shown.</param>
    public void Add(string grainType, string? key, IEnumerable<Observation> observations)
    {
        foreach (var seen in observations.Distinct())
        {
            lock (_gate)
            {
                var finding = Find(grainType, seen);
                if (key is not null)
                {
                    // The least keys, so that two runs give the same report.
                    finding.Keys = [.. finding.Keys.Union([key]).Order(StringComparer.Ordinal).Take(KeysMax)];
                    finding.Count++;
                }
            }
        }
    }

    public RehearsalReport ToReport(string source, IEnumerable<string> accepted)
    {
        foreach (var name in accepted.Select(static name => name.Trim()))
        {
            var named = _findings.Values.Where(finding => finding.Name.Equals(name, StringComparison.OrdinalIgnoreCase)
                && finding.Kind is not (FindingKind.Refused or FindingKind.WriteRefused)).ToList();
            named.ForEach(static finding => finding.IsAccepted = true);
            if (named is [])
            {
                Warn($"'{name}' is accepted, but no finding that can be accepted has this name.");
            }
        }

        var findings = from finding in _findings.Values.OrderBy(static one => $"{one}", StringComparer.Ordinal)
                       orderby finding.IsProblem descending, finding.Kind
                       select finding;
        return new RehearsalReport
        {
            Source = source,
            States = _states,
            Journals = _journals,
            Events = _events,
            Others = _others,
            Findings = [.. findings],
            Warnings = _warnings,
        };
    }

    private RehearsalFinding Find(string grainType, Observation seen)
    {
        if (_findings.Count >= FindingsMax && !_findings.ContainsKey((grainType, seen)))
        {
            (grainType, seen) = ("", new(seen.Kind, "", "", $"Further findings, after the first {FindingsMax}."));
        }

        if (!_findings.TryGetValue((grainType, seen), out var finding))
        {
            _findings[(grainType, seen)] = finding = new RehearsalFinding(grainType, seen);
        }

        return finding;
    }
}
