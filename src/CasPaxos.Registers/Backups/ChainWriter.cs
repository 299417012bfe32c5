using CasPaxos.Increments;
using CasPaxos.Partitions;
using CasPaxos.Registers.Copies;
using CasPaxos.Registers.Cuts;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Registers.Backups;

/// <summary>The parent of the next increment.</summary>
/// <param name="Id">Its cut.</param>
/// <param name="Stores">What the chain has read of the stores.</param>
internal sealed record ChainHead(string Id, IReadOnlyList<FollowedStore> Stores);

/// <summary>A file that is in the storage.</summary>
/// <param name="File">The file.</param>
/// <param name="Head">Null if it can have no child.</param>
/// <param name="Unreadable">How many registers it lacks.</param>
/// <param name="MissesNode">True if the cut has a node whose journal the chain does not follow.</param>
internal sealed record WrittenCut(ChainFile File, ChainHead? Head, long Unreadable, bool MissesNode);

/// <summary>
/// Takes a cut, and writes it as a base or as an increment (rule 46). Each method throws <see cref="CutException"/>,
/// <see cref="RegisterException"/> or <see cref="IOException"/> if the cluster or the storage fails.
/// </summary>
internal sealed class ChainWriter(RegisterClient registers, ChainStore store, ChainSettings settings)
{
    /// <summary>A slow store may miss one hold, which is no reason for a new base.</summary>
    private const int CutsMax = 3;

    /// <summary>Returns false if too few members have a journal, so that only bases are possible.</summary>
    /// <remarks>
    /// A journal that does not answer counts only while the chain is still growing, or no cut is possible without it.
    /// Otherwise every increment would fail for lack of it, and cause a base.
    /// </remarks>
    public async Task<bool> HasJournalsAsync(bool isGrowing, CancellationToken stop)
    {
        var configuration = registers.Configuration;
        var answers = await AskAsync(configuration, stop);
        var (able, heard) = (Select(static one => one.HasJournal), Select(static one => one.Position is not null));
        var present = Select(static one => one.Position is not null || !one.HasJournal);
        return configuration.Views.All(
            view => view.IsReadQuorum(!isGrowing && view.IsReadQuorum(present) ? heard : able));

        SlotSet Select(Func<(long? Position, bool HasJournal), bool> holds) =>
            SlotSet.Of(answers.Where(one => holds(one.Value)).Select(static one => one.Key));
    }

    /// <param name="number">The number of the file.</param>
    /// <param name="tails">Collects the changes for its first child meanwhile.</param>
    /// <param name="stop">Stops the work.</param>
    public async Task<WrittenCut> WriteBaseAsync(long number, JournalTails tails, CancellationToken stop)
    {
        var header = await Exporter.DescribeAsync(registers, ExportKind.Backup, prefix: "", stop);
        for (var attempt = 1; ; attempt++)
        {
            var positions = await FollowAsync(tails, stop);
            await using var cut = await Cut.TakeAsync(registers, stop);
            var step = new ChainStep(cut.Configuration, parent: []);
            foreach (var slot in cut.Counted.Select(static one => one.Slot))
            {
                step.AddToBase(slot, Find(positions, cut, slot));
            }

            if (attempt == CutsMax || ListNodes(positions, cut).All(step.Sources.Contains))
            {
                // No increment can follow before the base has ended.
                var pace = Pace.ForPeriodic(registers, settings.Rate, patience: 5 * settings.Interval);
                var pages = new ChainPages(cut, step, pace.PageSize).ReadAllAsync(stop);
                return await WriteAsync(NameOf(cut, number, parent: null), new(header, pages), step, pace, stop);
            }
        }
    }

    /// <returns>Null if the journals cannot say what has changed since the parent.</returns>
    public async Task<WrittenCut?> WriteIncrementAsync(
        long number, ChainHead parent, JournalTails tails, CancellationToken stop)
    {
        var header = await Exporter.DescribeAsync(registers, ExportKind.Backup, prefix: "", stop);
        for (var attempt = 1; attempt <= CutsMax; attempt++)
        {
            var positions = await FollowAsync(tails, stop);
            await using var cut = await Cut.TakeAsync(registers, stop);
            var step = new ChainStep(cut.Configuration, parent.Stores);
            foreach (var slot in cut.Counted.Select(static one => one.Slot))
            {
                if (Find(positions, cut, slot) is { } position && step.FindInParent(slot) is { } followed
                    && await tails.ReadAsync(followed, stop) is { } changes)
                {
                    step.AddToIncrement(slot, position, changes.Keys);
                }
            }

            if (step.IsPossible)
            {
                // An increment that is slower than the changes would never catch up.
                var keys = step.ListKeys().FindAll(static key => !SystemKeys.IsOwn(key));
                var pace = new Pace(
                    registers.Time, Math.Max(settings.Rate, (int)(4 * keys.Count / settings.Interval.TotalSeconds)));
                var pages = new ChainPages(cut, step, Math.Min(pace.PageSize, JournalPage.KeysMax));
                var content = new ExportContent(
                    header with { Kind = ExportKind.Increment }, pages.ReadAsync(keys, stop));
                var written = await WriteAsync(NameOf(cut, number, parent.Id), content, step, pace, stop);
                var misses = !cut.Configuration.IsJoint
                    && ListNodes(positions, cut).Intersect(cut.Counted.Select(static one => one.Slot))
                        .Any(slot => step.FindInParent(slot) is null);
                return written with { MissesNode = misses };
            }
        }

        return null;
    }

    /// <summary>Writes the base that has the same content as a chain, and can take its place.</summary>
    /// <exception cref="InvalidDataException">A file of the chain is damaged, or needs another key.</exception>
    public async Task<(ChainFile File, long Unreadable)> MergeAsync(
        IReadOnlyList<ChainFile> chain, CancellationToken stop)
    {
        var pace = new Pace(registers.Time, settings.ReadRate);
        using var reader = await ChainReader.OpenAsync(store, chain, pace, stop);
        var content = new ExportContent(reader.Header, reader.Lines);
        return await store.WriteAsync(chain[^1] with { Parent = null }, content, pace, settings.NewLogs(), stop);
    }

    private static ChainFile NameOf(Cut cut, long number, string? parent) => new(
        ChainFile.FolderOf(cut.Configuration.ClusterId),
        number,
        ChainFile.Round(cut.Moment),
        Surroundings.Random.GetHexString(16, lowercase: true),
        parent);

    private static long? Find(Dictionary<Guid, long> positions, Cut cut, int slot) =>
        positions.TryGetValue(cut.Configuration.Incarnations[slot], out var position) ? position : null;

    /// <summary>Returns the slots that a cut can read, and that have given a position.</summary>
    private static IEnumerable<int> ListNodes(Dictionary<Guid, long> positions, Cut cut) => positions.Keys
        .Select(cut.Configuration.FindSlot).OfType<int>()
        .Where(SlotSet.UnionOf(cut.Configuration.Views.Select(static view => view.Halves[0].Slots)).Contains);

    private async Task<WrittenCut> WriteAsync(
        ChainFile file, ExportContent content, ChainStep step, Pace pace, CancellationToken stop)
    {
        var header =
            content.Header with { Began = file.Moment, Moment = file.Moment, Link = new(file.Id, file.Parent) };
        (file, var lacks) =
            await store.WriteAsync(file, content with { Header = header }, pace, settings.NewLogs(), stop);
        var head = step.Finish() is [_, ..] stores ? new ChainHead(file.Id, stores) : null;
        return new WrittenCut(file, head, lacks, MissesNode: false);
    }

    /// <summary>Takes the positions before the hold. With later ones, a write in between would be in no file.</summary>
    private async Task<Dictionary<Guid, long>> FollowAsync(JournalTails tails, CancellationToken stop)
    {
        var configuration = registers.Configuration;
        var positions = (await AskAsync(configuration, stop)).Where(static one => one.Value.Position is not null)
            .ToDictionary(one => configuration.Incarnations[one.Key], static one => one.Value.Position!.Value);
        positions.ToList().ForEach(one => tails.Follow(one.Key, one.Value));
        return positions;
    }

    private async Task<Dictionary<int, (long? Position, bool HasJournal)>> AskAsync(
        Configuration configuration, CancellationToken stop)
    {
        int[] slots = [.. configuration.All];
        var answers = await Task.WhenAll(
            slots.Select(one => JournalTails.AskAsync(registers, configuration, one, stop)));
        return slots.Zip(answers).ToDictionary();
    }
}
