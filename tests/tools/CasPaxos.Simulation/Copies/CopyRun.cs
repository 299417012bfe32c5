using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Simulation.Copies;

/// <summary>
/// One seed of rule 5. A node is started again and again, from its original directory or from any copy of it, and the
/// shipped <see cref="SlotMarks"/> decides whether it serves. The other members fail before and between its questions.
/// </summary>
/// <remarks>
/// A copy that serves must have all writes before a mark that any member has heard. From then on, every directory that
/// serves must descend from that copy, even if the node stops before its next mark.
/// </remarks>
internal sealed class CopyRun
{
    private const int Starts = 12;

    private readonly SimulationRandom _random;
    private readonly Configuration _members;
    private readonly List<Folder> _folders = [new() { IsCopy = false }];
    private readonly IReadOnlyList<OpeningMark>[] _heard;

    /// <summary>The writes before a mark that a member has heard.</summary>
    private readonly HashSet<Guid> _marked = [];

    /// <summary>The first write of each copy that has served.</summary>
    private readonly HashSet<Guid> _ofCopies = [];
    private int _copiesServed;
    private int _refused;

    private CopyRun(long seed)
    {
        _random = new SimulationRandom(seed);
        _heard = [.. Enumerable.Repeat<IReadOnlyList<OpeningMark>>([], _random.Pick([3, 4, 5]))];
        _members = Configuration.Majority(_random.NextGuid(), 1, [.. _heard.Select(_ => _random.NextGuid())]);
        if (seed % 3 == 0)
        {
            _members = Weighing.FirstWeights.Apply(_members, [.. _heard.Select(_ => _random.Pick([1, 1, 2, 3]))]);
        }
    }

    /// <summary>Runs a seed. Mutants call this by reflection, so it returns only built-in types.</summary>
    public static (string? Violation, int CopiesServed, int Refused) Run(long seed)
    {
        if (seed >= TeamCopyRun.FirstSeed)
        {
            return TeamCopyRun.Run(seed);
        }

        var (run, violation) = (new CopyRun(seed), (string?)null);
        for (var start = 0; start < Starts && violation is null; start++)
        {
            violation = run.Start();
        }

        return (violation, run._copiesServed, run._refused);
    }

    private string? Start()
    {
        var folder = _folders[_random.Next(_folders.Count)];
        if (_random.Chance(0.3))
        {
            _folders.Add(folder = new() { IsCopy = true, Marks = folder.Marks, Writes = [.. folder.Writes] });
        }

        var wasCopy = folder.IsCopy;
        var (serves, votes) = Admit(folder);
        if (!wasCopy && folder.PutBack is null && serves != (2 * votes > _members.Halves[0].Votes))
        {
            return $"a store {(serves ? "serves" : "waits")}, and has {votes} votes with its witnesses";
        }

        if (!serves)
        {
            _refused += folder.PutBack is null ? 0 : 1;
            return null;
        }

        _copiesServed += wasCopy ? 1 : 0;
        if (!folder.Writes.IsSupersetOf(_ofCopies) || (wasCopy && !folder.Writes.IsSupersetOf(_marked)))
        {
            return $"{(wasCopy ? "a copy" : "an original")} serves without acknowledged writes";
        }

        Write(folder, wasCopy);
        return null;
    }

    private (bool Serves, int Votes) Admit(Folder folder)
    {
        folder.Open(_random.NextGuid());

        // The questions run on other threads, so all failures are drawn before them.
        var answers = Enumerable.Range(1, _heard.Length - 1)
            .ToDictionary(slot => slot, _ => _random.Pick([0, 1, 2, 2, 2]));
        var others = answers.ToDictionary(
            one => _members.Incarnations[one.Key], ISlotWitness (one) => new Member(_heard, one.Key, one.Value));
        using var marks = new SlotMarks(
            _members.Incarnations[0], () => others, static _ => Task.CompletedTask, Timeout.InfiniteTimeSpan);
        return (
            Task.Run(() => marks.AdmitAsync(folder, _members)).GetAwaiter().GetResult() is null,
            answers.Keys.Where(slot => answers[slot] > 0).Append(0).Sum(_members.Halves[0].WeightOf));
    }

    /// <summary>Writes once. The node may stop before it raises its mark, and some members may miss that.</summary>
    private void Write(Folder folder, bool wasCopy)
    {
        var write = _random.NextGuid();
        folder.Writes.Add(write);
        if (wasCopy)
        {
            _ofCopies.Add(write);
        }

        if (_random.Chance(0.5))
        {
            var mark = folder.Raise();
            var told = Enumerable.Range(1, _heard.Length - 1).Where(_ => _random.Chance(0.6)).ToList();
            told.ForEach(slot => _heard[slot] = Openings.Hear(_heard[slot], mark));
            _marked.UnionWith(told.Count > 0 ? folder.Writes : []);
        }
    }

    /// <summary>Another member, which stops after a number of answers.</summary>
    private sealed class Member(IReadOnlyList<OpeningMark>[] heard, int slot, int answers) : ISlotWitness
    {
        private int _asked;

        public Task<IReadOnlyList<OpeningMark>> HearAsync(
            Guid other, OpeningMark? mark, CancellationToken cancellationToken)
        {
            if (Interlocked.Increment(ref _asked) > answers)
            {
                return Task.FromException<IReadOnlyList<OpeningMark>>(
                    new AcceptorUnavailableException("It is down.", mayHaveTakenEffect: false));
            }

            var known = heard[slot];
            if (mark is { } told)
            {
                heard[slot] = Openings.Hear(known, told);
            }

            return Task.FromResult(known);
        }
    }

    /// <summary>A directory of the node. The simulation of the protocol shows that a copy knows what it is.</summary>
    private sealed class Folder : IMarkedStore
    {
        private OpeningMark _mark;
        private bool _serves;

        public required bool IsCopy { get; set; }

        public IReadOnlyList<OpeningMark> Marks { get; set; } = [];

        public HashSet<Guid> Writes { get; init; } = [];

        public string? PutBack { get; private set; }

        public void Open(Guid opening) => (_mark, _serves) = (new OpeningMark(opening, 0), false);

        public OpeningMark Raise()
        {
            _mark = _mark with { Mark = _mark.Mark + 1 };
            Marks = Openings.Hear(Marks, _mark);
            return _mark;
        }

        public Task<StoreOpening> ReadAsync() =>
            Task.FromResult(new StoreOpening(_serves, PutBack, Marks) { HowToConfirmCopy = IsCopy ? "confirm" : null });

        public Task<OpeningMark?> BeginAsync() => Task.FromResult<OpeningMark?>(Raise());

        public Task ServeAsync()
        {
            (_serves, IsCopy) = (true, false);
            return Task.CompletedTask;
        }

        public Task EndServiceAsync(string reason) => Task.FromResult(PutBack = reason);

        public Task<OpeningMark> RaiseAsync() => Task.FromResult(Raise());
    }
}
