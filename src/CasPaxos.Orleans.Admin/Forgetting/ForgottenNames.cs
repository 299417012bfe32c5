using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Forgetting;

/// <summary>A grain that the command or the API has begun to forget.</summary>
/// <param name="Service">The service id.</param>
/// <param name="Digest">Stands for its type and key, which would otherwise be kept in the clear.</param>
internal sealed record ForgottenName(string Service, string Digest)
{
    public static ForgottenName Of(SelectedGrain grain) =>
        new(grain.Service, Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{grain}")), 0, 8));
}

/// <summary>
/// The grains that were forgotten last. A repeated run finds no data, and only this tells it from a run with a misspelt
/// name once the tombstones are erased. It also keeps imports and undos from bringing these grains back.
/// </summary>
internal sealed record ForgottenNames(IReadOnlyList<ForgottenName> Names)
{
    public const int CountMax = 1000;

    /// <summary>
    /// By digest: when the deletion has ended. It is missing before that, and from release 0.5. If another service
    /// erases the same name, the earlier time moves to <see cref="OwnKeyOf"/>. Release 0.8 drops such keys, which only
    /// makes an erasure look later.
    /// </summary>
    public IReadOnlyDictionary<string, DateTimeOffset> Ended { get; init; } = new Dictionary<string, DateTimeOffset>();

    /// <summary>All names that are no longer in the list were forgotten before this time; null if it has all.</summary>
    public DateTimeOffset? DroppedBefore { get; init; }

    public static SystemRecord<ForgottenNames> In(RegisterClient registers) => new(registers, Exporter.ForgottenRecord);

    /// <summary>Returns null for a backup that knows of no erasure.</summary>
    public static ForgottenNames? In(ExportHeader backup) =>
        backup.Forgotten is null ? null : Documents.Read<ForgottenNames>(Documents.Write(backup.Forgotten));

    /// <summary>Runs the deletion of a grain, and keeps its name. A misspelt name is not kept.</summary>
    /// <param name="registers">The cluster.</param>
    /// <param name="grain">The grain.</param>
    /// <param name="preview">What the grain has stored.</param>
    /// <param name="delete">The deletion.</param>
    /// <param name="stop">Stops the work.</param>
    public static async Task<ForgetReport> RememberAsync(
        RegisterClient registers,
        SelectedGrain grain,
        ForgetReport preview,
        Func<Task<ForgetReport>> delete,
        CancellationToken stop)
    {
        // This comes first, because the process may be killed.
        await (HasData(preview) ? AddAsync(registers, grain, stop) : Task.CompletedTask);
        var report = await delete();
        await (HasData(preview) || HasData(report)
            ? AddAsync(registers, grain, registers.Time.GetUtcNow(), stop)
            : Task.CompletedTask);
        return report;

        static bool HasData(ForgetReport report) => report.Changes.Exists(static change => change.Stored is not null);
    }

    public static Task AddAsync(RegisterClient registers, SelectedGrain grain, CancellationToken stop) =>
        AddAsync(registers, grain, ended: null, stop);

    /// <summary>Returns a warning for each forgotten grain that an undo would bring back.</summary>
    /// <param name="registers">The cluster.</param>
    /// <param name="changes">The plan of the undo.</param>
    /// <param name="moment">The time of its backup.</param>
    /// <param name="stop">Stops waiting.</param>
    public static async Task<List<string>> WarnAsync(
        RegisterClient registers, IEnumerable<UndoChange> changes, DateTimeOffset moment, CancellationToken stop) =>
        (await In(registers).ReadAsync(stop)).Value?.Warn(
            from change in changes
            where change is { Action: UndoAction.Create or UndoAction.Change, Owner: not null }
            select new SelectedGrain(change.Owner!.Service, change.Owner.Id.Type, change.Owner.Id.Key),
            moment) ?? [];

    /// <summary>Returns the list with one more name. Pure.</summary>
    public ForgottenNames With(ForgottenName name, DateTimeOffset? ended, DateTimeOffset now)
    {
        var others = Names.Where(one => one != name).ToList();
        var kept = others.TakeLast(CountMax - 1).ToList();
        var times = new Dictionary<string, DateTimeOffset>();
        foreach (var one in kept)
        {
            if (one.Digest == name.Digest || Ended.ContainsKey(OwnKeyOf(one)))
            {
                times[OwnKeyOf(one)] = FindEnd(one) ?? default;
            }
            else if (FindEnd(one) is { } end)
            {
                times[one.Digest] = end;
            }
        }

        if (ended is { } time)
        {
            times[name.Digest] = time;
        }

        var dropped = others.SkipLast(kept.Count).Select(one => (DateTimeOffset?)(FindEnd(one) ?? now));
        return new([.. kept, name]) { Ended = times, DroppedBefore = dropped.Append(DroppedBefore).Max() };
    }

    /// <summary>
    /// Returns a test of whether a grain was erased after a time. Data from after the deletion is only what the grain
    /// has stored since. Pure.
    /// </summary>
    public Func<SelectedGrain, DateTimeOffset, bool> ToTest()
    {
        var names = Names.ToHashSet();
        return (grain, moment) => names.Count > 0 && ForgottenName.Of(grain) is var name && names.Contains(name)
            && moment <= (FindEnd(name) ?? moment);
    }

    /// <summary>
    /// Leaves out what an earlier list has too. A backup with that list has only data that these grains were meant to
    /// keep, whatever the clocks say. Pure.
    /// </summary>
    public ForgottenNames Since(ForgottenNames? earlier)
    {
        var known = earlier?.Names.Select(earlier.EntryOf).ToHashSet() ?? [];
        return this with
        {
            Names = [.. Names.Where(name => !known.Contains(EntryOf(name)))],
            DroppedBefore = DroppedBefore == earlier?.DroppedBefore ? null : DroppedBefore,
        };
    }

    /// <summary>Adds the list of a later backup, whose cluster may have begun with an older list. Pure.</summary>
    public ForgottenNames Union(ForgottenNames later, DateTimeOffset now)
    {
        var all = this with { DroppedBefore = new[] { DroppedBefore, later.DroppedBefore }.Max() };
        foreach (var (name, ended) in later.Since(this).Names.Select(later.EntryOf))
        {
            var isOutdated = ended != default && Names.Contains(name) && ended < EntryOf(name).Item2;
            all = isOutdated ? all : all.With(name, ended == default ? null : ended, now);
        }

        return all;
    }

    /// <param name="moment">The time of a backup.</param>
    /// <param name="command">The command that would write its grains.</param>
    /// <exception cref="AdminException">The list lacks grains that were erased since.</exception>
    public void RequireAllSince(DateTimeOffset moment, string command)
    {
        if (moment <= DroppedBefore)
        {
            throw AdminException.Refuse(string.Create(
                CultureInfo.InvariantCulture,
                $"More than {CountMax:N0} grains were erased since this backup, and only the last ones are known. " +
                $"The {command} could bring the others back. Use a later backup. Or add --accept-loss, and then " +
                $"erase the grains of your own list again."));
        }
    }

    /// <summary>Returns the warnings of an undo that brings back grains as they were at a moment. Pure.</summary>
    public List<string> Warn(IEnumerable<SelectedGrain> restored, DateTimeOffset moment)
    {
        var (grains, wasErased) = (restored.Distinct().ToList(), ToTest());
        List<string> warnings =
        [
            .. from grain in grains
               where wasErased(grain, moment)
               select $"The grain {ShellText.Escape($"{grain}")} was forgotten, and this undo brings its data back. " +
                   "If it must stay erased, forget it again afterwards.",
        ];
        if (grains.Count > warnings.Count && moment <= DroppedBefore)
        {
            warnings.Add(string.Create(
                CultureInfo.InvariantCulture,
                $"More than {CountMax:N0} grains were forgotten since the backup, so the cluster no longer knows " +
                $"all. Compare the restored grains with your own list."));
        }

        return warnings;
    }

    private (ForgottenName, DateTimeOffset) EntryOf(ForgottenName name) => (name, FindEnd(name) ?? default);

    private static string OwnKeyOf(ForgottenName name) => $"{name.Service}/{name.Digest}";

    private DateTimeOffset? FindEnd(ForgottenName name) =>
        Ended.GetValueOrDefault(OwnKeyOf(name), Ended.GetValueOrDefault(name.Digest)) is var end && end != default
            ? end
            : null;

    private static Task<ForgottenNames?> AddAsync(
        RegisterClient registers, SelectedGrain grain, DateTimeOffset? ended, CancellationToken stop) =>
        In(registers).UpdateAsync(
            found => (found ?? new([])).With(ForgottenName.Of(grain), ended, registers.Time.GetUtcNow()), stop);
}
