using CasPaxos.Increments;
using CasPaxos.Orleans.PointInTime;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers;
using CasPaxos.Registers.Backups;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Registers.Membership;

namespace CasPaxos.Orleans.Admin;

/// <summary>
/// Lets a repeated restore, import or undo finish with the moment that its first run has chosen. A later moment would
/// be mixed with what that run has written, and may already contain the mistake that is to be undone.
/// </summary>
/// <param name="record">The value of the configuration register of the cluster that is written.</param>
/// <param name="request">What this run asks for.</param>
/// <param name="isRestore">True for a restore.</param>
/// <param name="now">The time.</param>
internal sealed class Repetition(ConfigurationRecord record, MomentRequest request, bool isRestore, DateTimeOffset now)
{
    /// <summary>Each try reads a whole moment. So many cover an hour between the choice and the first write.</summary>
    private const int SearchedMax = 60;

    /// <summary>
    /// A cluster in use goes on without the rest of an import, which may run on a schedule. Later, the same words mean
    /// a new one, for which the former moment would overwrite all that was written since.
    /// </summary>
    private static readonly TimeSpan ImportAgeMax = TimeSpan.FromMinutes(15);

    /// <summary>
    /// An undo may run for hours, and its "20m ago" lies after the mistake by then. Only on another day do the same
    /// words mean another mistake.
    /// </summary>
    private static readonly TimeSpan UndoAgeMax = TimeSpan.FromHours(12);

    /// <exception cref="RegisterException">Too few slots answer.</exception>
    public static async Task<Repetition> ReadAsync(
        RegisterClient registers, MomentRequest request, bool isRestore, CancellationToken stop) => new(
        await new MembershipChanges(registers, new MembershipOptions()).ReadAsync(stop),
        request,
        isRestore,
        registers.Time.GetUtcNow());

    /// <summary>Returns the files to choose from, and the time to choose.</summary>
    /// <param name="store">Has the files.</param>
    /// <param name="files">All files of the place.</param>
    /// <param name="at">What the request means now; null for the newest moment.</param>
    /// <param name="note">Learns if an earlier run decides.</param>
    /// <param name="stop">Stops the work.</param>
    /// <exception cref="AdminException">A restore cannot be finished.</exception>
    public async Task<(List<ChainFile> Files, DateTimeOffset? At)> ChooseAsync(
        ChainStore store, List<ChainFile> files, DateTimeOffset? at, Action<string> note, CancellationToken stop)
    {
        // The silos of a new cluster may already back it up into the same place. That is never what it gets.
        var own = ChainFile.FolderOf(record.Configuration.ClusterId);
        if (isRestore && files.Exists(file => file.Folder != own))
        {
            files = files.FindAll(file => file.Folder != own);
        }

        if (FindFirstRun() is not { } first
            || files.FindAll(file => file.Folder is "" || file.Folder == ChainFile.FolderOf(first.Cluster))
                is not [_, ..] same)
        {
            return (files, at);
        }

        // A mark of damage never forbids a restore, because the reader checks each file anyway.
        var folder = new ChainFolder(same.Select(static file => file with { IsDamaged = false }));
        if ((first.Moment ?? await SearchAsync(store, folder, first, at, note, stop)) is not { } moment)
        {
            return (files, at);
        }

        var begun = $"An unfinished run has begun at {first.Event.At:u} with the restore point " +
            BackupCatalog.Format(moment);
        if (!isRestore && (IsAbandoned(first) || IsReplaced(first)))
        {
            note($"{begun}. This one is a new run. To finish that one instead, name its restore point with --at.");
            return (files, at);
        }

        if (folder.Restorable.Any(file => file.Moment == moment))
        {
            var instead = isRestore ? "" : " For another restore point, give --at an exact time.";
            note($"{begun}. This one continues it.{instead}");
            return (same, moment);
        }

        if (isRestore)
        {
            throw AdminException.Refuse(
                $"{begun}, which the backup no longer has. No other restore point fits the registers that are " +
                "restored already. Bring its files back, or begin again with empty replicas.");
        }

        note($"{begun}, which the backup no longer has. This one begins again.");
        return (files, at);
    }

    /// <summary>Returns the unfinished run with this request, or a restore whose request is not known.</summary>
    private ImportEvent? FindFirstRun()
    {
        var runs = RestoreState.ListUnfinished(
            record, one => isRestore ? one.IsRestore : one.Request?.Scope == request.Scope);
        return runs.Find(one => one.Request == request)
            ?? (isRestore && runs is [{ Request: null } unknown, ..] ? unknown : null);
    }

    /// <summary>
    /// True if another undo of the same target has followed, such as the one that takes this one back. The same words
    /// then mean a new mistake, and the former moment would overwrite all that was written since.
    /// </summary>
    private bool IsReplaced(ImportEvent run) => run.Subject is { } subject
        && RestoreState.ListImports(record)
            .Last(one => !one.IsFinished && one.Subject == subject && (one.Request ?? request).Scope == request.Scope)
            .Name != run.Name;

    /// <summary>The age of an undo counts from its last attempt, so one that is repeated keeps its moment.</summary>
    private bool IsAbandoned(ImportEvent first) => first.Purpose is null
        ? now - first.Event.At > ImportAgeMax
        : now - RestoreState.ListImports(record).Last(one => one.Name == first.Name).Event.At > UndoAgeMax;

    /// <summary>Releases up to 0.5 have recorded only the checksum of their moment.</summary>
    private async Task<DateTimeOffset?> SearchAsync(
        ChainStore store,
        ChainFolder folder,
        ImportEvent first,
        DateTimeOffset? at,
        Action<string> note,
        CancellationToken stop)
    {
        var then = MomentText.Read(request.Time, first.Event.At, TimeZoneInfo.Utc);
        if (at is not null && then == MomentText.Read(request.Time, now, TimeZoneInfo.Utc))
        {
            return null; // The time has not moved.
        }

        note($"Looking for the restore point of the unfinished restore that has begun at {first.Event.At:u}.");
        var pace = new Pace(TimeProvider.System);
        foreach (var file in folder.Restorable.Where(file => file.Moment <= (then ?? first.Event.At))
            .Reverse().Take(SearchedMax))
        {
            using var chain = await ChainReader.OpenAsync(store, folder.ChainOf(file.Id), pace, stop);
            var trailer = await new ExportContent(chain.Header, chain.Lines).WriteAsync(Stream.Null, pace, stop);
            if (RestoreState.NameOf(isRestore: true, trailer, chain.Header.ClusterId) == first.Name)
            {
                return file.Moment;
            }
        }

        return null;
    }
}
