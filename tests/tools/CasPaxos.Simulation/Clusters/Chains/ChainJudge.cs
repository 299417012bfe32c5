using System.Collections.Immutable;
using CasPaxos.Increments;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Simulation.Clients;

namespace CasPaxos.Simulation.Clusters;

/// <summary>
/// Judges the files of a continuous backup (rules 46 to 48). It follows chains and counts ages by itself, so that it
/// shares no mistake with <see cref="ChainFolder"/>.
/// </summary>
/// <param name="world">Gets the violations.</param>
/// <param name="chosen">Knows the states that the cluster has had.</param>
/// <param name="files">The files of the place.</param>
/// <param name="kept">How far back a restore must reach.</param>
internal sealed class ChainJudge(
    ClientWorld world, ChosenRecords chosen, SortedDictionary<string, byte[]> files, TimeSpan kept)
{
    private static readonly TimeSpan GapMax = TimeSpan.FromMinutes(2);

    private readonly Dictionary<string, ImmutableSortedDictionary<RegisterKey, ExportLine>> _states = [];
    private readonly SortedDictionary<string, ChainFile> _written = new(StringComparer.Ordinal);
    private readonly HashSet<string> _damaged = [];
    private readonly HashSet<string> _neverSound = [];

    /// <summary>True if a file was ever damaged.</summary>
    public bool HasDamage { get; private set; }

    /// <summary>The highest number of a file.</summary>
    public long Newest { get; private set; }

    /// <summary>Cuts a file short.</summary>
    /// <param name="name">The file.</param>
    /// <param name="isNew">True if nobody can have read it before.</param>
    public void Damage(string name, bool isNew)
    {
        world.Note("fault", $"{name} is damaged.");
        files[name] = files[name][..(files[name].Length / 2)];
        HasDamage = true;
        _damaged.Add(name);
        _neverSound.UnionWith(isNew ? [name] : []);
    }

    /// <summary>A new cut must show one moment, and a merged base the same as its chain.</summary>
    public void JudgeNew(ChainFile file, byte[] bytes, long began)
    {
        using var reader = new ExportReader(new MemoryStream(bytes));
        var state = file.Parent is { } id ? _states[id] : ImmutableSortedDictionary<RegisterKey, ExportLine>.Empty;
        foreach (var line in reader.ReadAll())
        {
            state = line.Deleted ? state.Remove(new(line.Key!)) : state.SetItem(new(line.Key!), line);
        }

        _written[file.Name] = file;
        Newest = Math.Max(Newest, file.Number);
        _damaged.Remove(file.Name);
        _neverSound.Remove(file.Name);
        if (_states.TryAdd(file.Id, state))
        {
            new MomentJudge(world, chosen).Judge($"file {file.Number}", BackupFile.PageOf(state.Values), began);
        }
        else if (Describe(state.Values) != Describe(_states[file.Id].Values))
        {
            world.Violate($"the merged base {file.Number} differs from its chain");
        }
    }

    /// <summary>No recent file may go, nor one that a recent moment needs.</summary>
    /// <param name="name">The file, which still exists.</param>
    /// <param name="listed">
    /// What its deleter has seen. Another writer may have built on the file since, and then begins a new base.
    /// </param>
    public void JudgeDeletion(string name, List<string> listed)
    {
        if (!_written.TryGetValue(name, out var file) || _damaged.Contains(name) || !files.ContainsKey(name))
        {
            return;
        }

        var sound = files.Keys.Except(_neverSound).ToList();
        var lost = ListWhole(sound).Except(ListWhole(sound.Where(other => other != name)))
            .Intersect(ListWhole(listed.Where(one => !listed.Contains($"{one}.damaged"))));
        if (ListRecent().Find(recent => recent == file || lost.Contains(recent.Id)) is { } victim)
        {
            world.Violate($"the deletion of file {file.Number} costs the restore point {victim.Number}, which is kept");
        }
    }

    /// <summary>Restores each moment that the shipped code offers, with the shipped reader.</summary>
    public async Task JudgeRestoresAsync(ChainStore store)
    {
        var folder = new ChainFolder(await store.ListAsync("", default));
        foreach (var point in folder.Restorable)
        {
            var chain = folder.ChainOf(point.Id);
            if (chain is not [{ Parent: null }, ..] || chain.Exists(static one => one.IsDamaged))
            {
                world.Violate($"the restore point {point.Number} is offered, but needs a lost or damaged file");
            }
            else if (!chain.Exists(one => _damaged.Contains(one.Name)))
            {
                using var reader = await ChainReader.OpenAsync(store, chain, new Pace(Surroundings.Clock), default);
                if (Describe(reader.Lines) != Describe(_states[point.Id].Values))
                {
                    world.Violate($"the restore point {point.Number} does not give what was written");
                }
            }
        }
    }

    /// <summary>Call it when a writer has written so many files without a fault, each after about a minute.</summary>
    public void JudgeRetention(int count)
    {
        var whole = ListWhole(files.Keys.Except(_damaged));
        if (ListRecent().Find(file => file.Number > Newest - count + 2 && !whole.Contains(file.Id)) is { } lost)
        {
            world.Violate($"after the faults have ended, the restore point {lost.Number} is missing");
        }

        // After a merge has failed, the writer keeps old files for a while.
        if (!HasDamage && ListFiles(files.Keys).FirstOrDefault(file => file.Number <= Newest - count) is { } old)
        {
            world.Violate($"file {old.Number} still has deleted values when file {Newest} is written");
        }
    }

    private static string Describe(IEnumerable<ExportLine> lines) => string.Concat(lines.Select(
        static line => $"{line.Key}:{line.Etag}:{Convert.ToHexString(line.Value.GetValueOrDefault().Span)} "));

    private IEnumerable<ChainFile> ListFiles(IEnumerable<string> names) =>
        names.Select(_written.GetValueOrDefault).OfType<ChainFile>();

    /// <summary>Returns the cuts that some files can restore. A child's name comes after its parent's.</summary>
    private HashSet<string> ListWhole(IEnumerable<string> names)
    {
        var whole = new HashSet<string>();
        foreach (var file in ListFiles(names).Where(file => file.Parent is null || whole.Contains(file.Parent)))
        {
            whole.Add(file.Id);
        }

        return whole;
    }

    /// <summary>Returns the files within the kept time. No listing can make them older than all files do.</summary>
    private List<ChainFile> ListRecent()
    {
        var recent = new List<ChainFile>();
        var age = TimeSpan.Zero;
        foreach (var file in _written.Values.Reverse())
        {
            var gap = recent is [.., var later] ? later.Moment - file.Moment : TimeSpan.Zero;
            age += TimeSpan.FromTicks(Math.Clamp(gap.Ticks, 0, GapMax.Ticks));
            if (age >= kept)
            {
                break;
            }

            recent.Add(file);
        }

        return recent;
    }
}
