using CasPaxos.Cuts;
using CasPaxos.Increments;

namespace CasPaxos.Simulation.Backups;

/// <summary>
/// Two writers of a continuous backup (rules 46 to 48). Each pauses between any two steps, and then acts on an old head
/// and an old listing. Stores miss cuts, and the clock jumps. Every file must show its moment, and every reported
/// moment must stay restorable.
/// </summary>
internal sealed class ChainRun(SimulationRandom random)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Kept = 30 * Interval;

    /// <summary>A cut adds at most two intervals to an age, so this many of the latest always stay.</summary>
    private static readonly int CutsKeptMin = (int)(Kept / (2 * Interval));

    private readonly ModelStores _stores = new(random);
    private readonly Dictionary<ChainFile, List<CutRow>> _files = [];
    private readonly Dictionary<string, List<CutRow>> _moments = [];
    private (string Id, IReadOnlyList<FollowedStore> Stores)? _head;
    private ChainFile? _reported;
    private DateTimeOffset _clock = DateTimeOffset.UnixEpoch;
    private string? _violation;
    private int _increments;
    private int _deleted;

    /// <summary>Stands for a register that a file reports as damaged.</summary>
    private static Ballot Damaged => new(long.MaxValue, default);

    public static (string? Violation, int Increments, int Deleted) Run(long seed)
    {
        var random = new SimulationRandom(seed);
        var run = new ChainRun(random);
        IEnumerator<bool>[] writers = [run.Write().GetEnumerator(), run.Write().GetEnumerator()];
        var second = random.Pick<double>([0, 0.02, 0.3]);
        for (var step = 0; step < 600 && run._violation is null; step++)
        {
            for (var changes = random.Next(3); changes > 0; changes--)
            {
                run._stores.Step();
            }

            writers[random.Chance(second) ? 1 : 0].MoveNext();
        }

        run.LoseFile();
        run.DamageFile();
        run.Expire();
        return (run._violation, run._increments, run._deleted);
    }

    private IEnumerable<bool> Write()
    {
        while (true)
        {
            var (head, folder) = (_head, new ChainFolder(_files.Keys));
            var parent = head is { } known && folder.CanRestore(known.Id) && !random.Chance(0.03) ? head : null;
            yield return true;
            var positions = _stores.Members.ToDictionary(static store => store, static store => store.Journal.Count);
            yield return true;
            var (step, lines) = ReadCut(parent?.Stores, positions);
            if (lines is null)
            {
                _head = _head == head && random.Chance(0.3) ? null : _head;
                continue;
            }

            _clock += random.Chance(0.02) ? TimeSpan.FromDays(random.Pick<int>([-365, 365])) : Interval;
            var file = new ChainFile("", folder.NextNumber, _clock, $"{random.NextBits():x16}", parent?.Id);
            Judge(file, lines, step.Sources);
            yield return true;
            _files[file] = lines;
            _head = _head == head && step.Finish() is { } stores ? (file.Id, stores) : _head;
            foreach (var pause in Tidy())
            {
                yield return pause;
            }
        }
    }

    /// <summary>Reports the newest moment, sometimes merges a chain, and deletes old files.</summary>
    private IEnumerable<bool> Tidy()
    {
        var (head, folder) = (_head, new ChainFolder(_files.Keys));
        _reported = folder.Restorable is [.., var newest] ? newest : _reported;
        if (folder.Restorable.Count > 0 && random.Pick<ChainFile>([.. folder.Restorable]) is var merged
            && random.Chance(0.1) && Restore(folder, merged.Id) is { } lines)
        {
            yield return true;
            _files[merged with { Parent = null }] = lines;
        }

        foreach (var file in folder.FindUnneeded(head?.Id, Kept, 2 * Interval))
        {
            if (random.Chance(0.2))
            {
                yield return true;
            }

            var before = new ChainFolder(_files.Keys).Restorable.TakeLast(CutsKeptMin).ToList();
            _deleted += _files.Remove(file) ? 1 : 0;
            var after = new ChainFolder(_files.Keys);

            // A writer that has paused for long may have built on a parent that another one was about to delete.
            if (before.Find(
                one => one.Number < folder.NextNumber && folder.CanRestore(one.Id) && !after.CanRestore(one.Id))
                is { } lost)
            {
                _violation ??= $"The deletion of file {file.Number} has cost the recent moment {lost.Number}";
            }
        }

        folder = new ChainFolder(_files.Keys);
        foreach (var file in folder.Restorable.TakeLast(2).Append(_reported).OfType<ChainFile>())
        {
            if ((file != _reported || file.Number >= folder.NextNumber - 1)
                && Restore(folder, file.Id)?.SequenceEqual(_moments[file.Id]) != true)
            {
                _violation ??= $"The files do not restore moment {file.Number} as it was written";
            }
        }
    }

    /// <summary>Somebody deletes a file. No moment that needs it may still be offered.</summary>
    private void LoseFile()
    {
        var lost = _files.Count == 0 ? null : random.Pick<ChainFile>([.. _files.Keys]);
        var folder = new ChainFolder(_files.Keys.Where(file => file != lost));
        if (folder.Restorable.FirstOrDefault(file => Restore(folder, file.Id)?.SequenceEqual(_moments[file.Id]) != true)
            is { } offered)
        {
            _violation ??= $"Moment {offered.Number} is offered, but needs the lost file {lost?.Number}";
        }
    }

    /// <summary>A file is found damaged. No offered moment may need it, and no recent file may go for that.</summary>
    private void DamageFile()
    {
        var damaged = _files.Count == 0 ? null : random.Pick<ChainFile>([.. _files.Keys]);
        var folder = new ChainFolder(_files.Keys.Select(file => file with { IsDamaged = file == damaged }));
        if (folder.Restorable.Any(file => folder.ChainOf(file.Id).Exists(static one => one.IsDamaged)))
        {
            _violation ??= $"A moment is offered, but needs the damaged file {damaged?.Number}";
        }

        if (folder.FindUnneeded(null, Kept, 2 * Interval).Intersect(folder.Files.TakeLast(CutsKeptMin)).Any())
        {
            _violation ??= $"Recent files are deleted, although a copy of file {damaged?.Number} would mend them";
        }
    }

    /// <summary>
    /// One writer goes on with a steady clock. The kept time must stay restorable, and no file may stay much longer.
    /// </summary>
    private void Expire()
    {
        var files = _files.Keys.ToList();
        var first = new ChainFolder(files).NextNumber;
        var limit = (int)(ChainFolder.RetentionOf(Kept) / Interval);
        for (var step = 0; step < 2 * limit && _violation is null; step++)
        {
            var parent = step == 0 || random.Chance(0.02) ? null : $"{step - 1}";
            files.Add(new ChainFile("", first + step, _clock += Interval, $"{step}", parent));
            if (new ChainFolder(files).FindExpiredChain(Kept, 2 * Interval) is [.., var last])
            {
                files.Add(last with { Parent = null });
            }

            files = [.. files.Except(new ChainFolder(files).FindUnneeded($"{step}", Kept, 2 * Interval))];
            if (files.Find(file => step > limit && file.Number < first + step - limit) is { } old)
            {
                _violation = $"File {old.Number} still exists when file {first + step} is written";
            }
            else if (!new ChainFolder(files).CanRestore($"{Math.Max(0, step - (int)(Kept / Interval))}"))
            {
                _violation = $"The oldest kept moment is lost when file {first + step} is written";
            }
        }
    }

    private List<CutRow>? Restore(ChainFolder folder, string id) =>
        folder.ChainOf(id) is [{ Parent: null }, ..] chain && chain.TrueForAll(_files.ContainsKey)
            ? [.. ChainMerge.Of(chain.Select(file => _files[file]), static row => row.Key).Where(ModelStores.IsValue)]
            : null;

    /// <summary>
    /// Takes a cut of two or three stores at once, and reads it key by key. A store may fail meanwhile.
    /// </summary>
    private (ChainStep Step, List<CutRow>? Lines) ReadCut(
        IReadOnlyList<FollowedStore>? parent, Dictionary<ModelStore, int> positions)
    {
        var (step, away) = (new ChainStep(_stores.Configuration, parent ?? []), random.Next(5));
        foreach (var (slot, store) in _stores.Members.Index().Where(one => one.Index != away))
        {
            if (parent is null)
            {
                step.AddToBase(slot, positions.TryGetValue(store, out var known) ? known : null);
            }
            else if (step.FindInParent(slot) is { Position: var from })
            {
                step.AddToIncrement(slot, positions[store], from < store.Trimmed ? null : store.Journal[(int)from..]);
            }
        }

        var lines = new List<CutRow>();
        foreach (var key in parent is null ? [.. ModelStores.Keys] : step.ListKeys())
        {
            int[] answering = [.. step.Sources];
            var (rows, damaged, _) = step.Decide(answering.Where(_ => !random.Chance(0.03)).ToDictionary(
                static slot => slot, slot => new CutPage([_stores.Members[slot].RowOf(key)], Complete: false)));
            lines.Add(damaged.Count > 0 ? new(key, Damaged, (byte[])[.. new byte[10], 1])
                : rows is [var row] ? row
                : new CutRow(key, Ballot.Zero, default));
        }

        return (step, step.IsPossible ? lines : null);
    }

    /// <summary>A file must show each chosen value or a later one, and no value that the stores do not have.</summary>
    private void Judge(ChainFile file, List<CutRow> lines, SlotSet sources)
    {
        var earlier = file.Parent is null ? [] : _moments[file.Parent];
        var state = lines.UnionBy(earlier, static row => row.Key).OrderBy(static row => row.Key).ToList();
        _moments[file.Id] = state.FindAll(ModelStores.IsValue);
        _increments += file.Parent is null ? 0 : 1;
        foreach (var key in ModelStores.Keys)
        {
            var (shown, chosen) =
                (_moments[file.Id].Find(row => row.Key == key), _stores.Chosen.GetValueOrDefault(key));
            var held = _stores.Members.Select(store => store.RowOf(key)).ToList();
            var isRight = shown.Accepted == Damaged || (shown.Accepted.IsZero
                ? !ModelStores.IsValue(chosen)
                    || held.Exists(row => row.Accepted > chosen.Accepted && !ModelStores.IsValue(row))
                : shown.Accepted >= chosen.Accepted && held.Exists(row => row.Accepted == shown.Accepted));
            _violation ??= isRight ? null
                : $"File {file.Number} shows {key} at {shown.Accepted.Counter} from {sources.Count} stores, but " +
                    $"{chosen.Accepted.Counter} is chosen, and the stores hold " +
                    string.Join(", ", held.Select(static row => row.Accepted.Counter));
        }
    }
}
