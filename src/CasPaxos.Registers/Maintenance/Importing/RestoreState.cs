using System.Globalization;
using System.Text.RegularExpressions;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Backups;

namespace CasPaxos.Registers.Maintenance;

/// <summary>An event of the history that begins or finishes an import, a restore or an undo.</summary>
/// <param name="Event">The event.</param>
/// <param name="Name">The same for all runs with one file; it has the checksum of that file.</param>
/// <param name="Cluster">The cluster that the file is from.</param>
internal sealed record ImportEvent(ConfigurationEvent Event, string Name, Guid Cluster)
{
    public bool IsRestore { get; init; }

    public bool IsFinished { get; init; }

    /// <summary>Null unless the event is that of an undo.</summary>
    public string? Purpose { get; init; }

    /// <summary>The <see cref="Purpose"/> without its time, so the same for all undos of one target.</summary>
    public string? Subject => Purpose?[..Math.Max(0, Purpose.LastIndexOf(" to ", StringComparison.Ordinal))];

    /// <summary>True for the beginning of a restore, unless its release let silos run.</summary>
    public bool SilosWait { get; init; }

    /// <summary>The moment of a continuous backup that a run has begun with. Releases up to 0.5 do not say.</summary>
    public DateTimeOffset? Moment { get; init; }

    /// <summary>What has led to that <see cref="Moment"/>.</summary>
    public MomentRequest? Request { get; init; }
}

/// <summary>
/// Writes and reads the sentences of the history by which code decides. Their text is a stored format, which all
/// releases share. So it tells whether a cluster awaits the end of a restore. Silos must not join before that: their
/// grains would find some states missing, and write new ones.
/// </summary>
/// <remarks>
/// The history of the configuration register records the beginning and the end of a restore. But silos join as soon as
/// the init ends, before anything can be written. So a cluster that is made for a restore shows this in its id, which
/// every kind of store gets with the init.
/// </remarks>
internal static partial class RestoreState
{
    /// <summary>The version of UUIDs with a meaning of their own. Other cluster ids have version 4.</summary>
    private const int IdVersion = 8;

    /// <summary>Returns the id for a cluster that awaits a restore from its beginning.</summary>
    public static Guid NewClusterId()
    {
        var bytes = Surroundings.NewGuid().ToByteArray(bigEndian: true);
        bytes[6] = (byte)((IdVersion << 4) | (bytes[6] & 0x0F));
        return new Guid(bytes, bigEndian: true);
    }

    /// <summary>False if no restore can be pending. Each raises the version floor before it writes (rule 30).</summary>
    public static bool MayBePending(Configuration configuration) =>
        configuration.ClusterId.Version == IdVersion || configuration.Floors.Version > 0;

    /// <summary>Names the import of a file by its checksum. See <see cref="ImportOptions.Purpose"/>.</summary>
    public static string NameOf(bool isRestore, ExportTrailer file, Guid cluster, string? purpose = null) =>
        $"{(isRestore ? "restore" : "import")} of file {file.Sha256[..16]} from cluster {cluster}" +
        (purpose is null ? "" : $", {purpose}");

    public static string Begun(string name, bool silosWait = false) =>
        $"begun: {name}{(silosWait ? "; silos wait" : "")}";

    public static string Finished(string name) => $"finished: {name}";

    /// <summary>Returns the reason of an event that begins with a moment. No earlier release decides by it.</summary>
    public static string ReasonOf(DateTimeOffset moment, MomentRequest request) =>
        $"moment {BackupCatalog.Format(moment)}, asked for as '{request.Time}', scope {request.Scope}";

    /// <summary>Names a slot that joins or leaves. Release 0.8 looks for this word in what we store.</summary>
    public static string NameSlot(int slot, string? address) => $"slot {slot} ({address})";

    /// <summary>True if an event has begun a change in which the slot joins or leaves.</summary>
    public static bool Names(ConfigurationEvent begun, int slot) =>
        begun.What.Contains($"slot {slot} (", StringComparison.Ordinal);

    /// <summary>Returns the events of imports, restores and undos, the oldest first.</summary>
    public static IEnumerable<ImportEvent> ListImports(ConfigurationRecord record) =>
        from one in record.History
        let match = ImportSentence().Match(one.What)
        where match.Success
        let reason = MomentSentence().Match(one.Reason ?? "")
        select new ImportEvent(one, match.Groups["name"].Value, Guid.Parse(match.Groups["cluster"].ValueSpan))
        {
            IsRestore = match.Groups["restore"].Success,
            IsFinished = match.Groups["finished"].Success,
            Purpose = match.Groups["purpose"] is { Success: true } purpose ? purpose.Value : null,
            SilosWait = match.Groups["wait"].Success,
            Moment = ReadMoment(reason.Groups["moment"].Value),
            Request = reason.Success ? new(reason.Groups["time"].Value, reason.Groups["scope"].Value) : null,
        };

    /// <summary>
    /// Finds the last run that matches. Returns it with all others of its file since that was last finished, the oldest
    /// first; none if it is finished.
    /// </summary>
    public static List<ImportEvent> ListUnfinished(ConfigurationRecord record, Func<ImportEvent, bool> matches)
    {
        var events = ListImports(record).ToList();
        var name = events.FindLast(one => !one.IsFinished && matches(one))?.Name;
        return [.. events.Where(one => one.Name == name).Reverse().TakeWhile(static one => !one.IsFinished).Reverse()];
    }

    /// <summary>Returns the clusters whose files were restored or imported here. An undo does not count.</summary>
    public static List<Guid> ListSources(ConfigurationRecord record) =>
    [
        .. from one in ListImports(record)
           where one is { IsFinished: true, Purpose: null } && one.Cluster != record.Configuration.ClusterId
           select one.Cluster,
    ];

    /// <summary>
    /// True if an undo may take a cluster's backup without consent. Many undos push the restore out of the history, so
    /// a full one counts them too.
    /// </summary>
    public static bool MayUndoFrom(ConfigurationRecord record, Guid cluster) => ListImports(record).Any(
        one => one.Cluster == cluster && (one is { IsFinished: true, Purpose: null }
            || (one.Purpose is not null && record.History.Length >= ConfigurationRecord.HistoryMax)));

    /// <summary>Returns the cluster that this one was last restored from; null if the history shows none.</summary>
    public static Guid? FindOrigin(ConfigurationRecord record) =>
        ListImports(record).LastOrDefault(static one => one is { IsRestore: true, IsFinished: true })?.Cluster;

    /// <summary>Says why silos must wait; null if they need not.</summary>
    public static string? FindPending(ConfigurationRecord record) =>
        ListImports(record).LastOrDefault(static one => one.IsRestore && (one.SilosWait || one.IsFinished)) switch
        {
            null when record.Configuration is { ClusterId.Version: IdVersion, Floors.Version: 0 } =>
                "The cluster was made for a restore, which has not begun. Repeat 'caspaxos restore' if it has ended.",
            { IsFinished: false, Event: var last } =>
                $"{last.By} has begun a restore at {last.At:u}. Repeat 'caspaxos restore' if it was interrupted.",
            _ => null,
        };

    private static DateTimeOffset? ReadMoment(string text) =>
        DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, out var moment) ? moment : null;

    [GeneratedRegex(
        @"\A(begun|(?<finished>finished)): (?<name>(import|(?<restore>restore)) of file [0-9a-f]+ from cluster "
        + @"(?<cluster>[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12})(, (?<purpose>.*?))?)(?<wait>; silos wait)?\z",
        RegexOptions.Singleline | RegexOptions.ExplicitCapture)]
    private static partial Regex ImportSentence();

    [GeneratedRegex(
        @"\Amoment (?<moment>\S+), asked for as '(?<time>.*)', scope (?<scope>[0-9a-f]{12})\z",
        RegexOptions.Singleline)]
    private static partial Regex MomentSentence();
}
