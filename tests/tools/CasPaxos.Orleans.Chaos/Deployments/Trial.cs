namespace CasPaxos.Orleans.Chaos.Deployments;

/// <summary>The answer of a grain.</summary>
/// <param name="Build">The build that has run it.</param>
/// <param name="Count">The number of its writes.</param>
/// <param name="IsWhole">True if it has the sum of these writes, and the values that build 1 has filled in.</param>
/// <param name="NewWrites">The writes that a new member has counted; null if the build has none.</param>
/// <param name="Trimmed">The number of deleted events.</param>
internal sealed record Reading(int Build, int Count, bool IsWhole, int? NewWrites, int Trimmed);

/// <summary>What a rehearsal has reported about a grain type.</summary>
internal sealed record Finding(string GrainType, string Kind, string Name, string Reason);

/// <summary>One change in one storage: its grain, what was written to it, and what it has shown.</summary>
internal sealed class Trial(CodeChange change, Storage storage)
{
    /// <summary>The application's setting <c>KeepEvents</c>.</summary>
    private const int KeptEvents = 4;

    private int _newWrites;
    private bool _isRight = true;
    private bool _wasWrong;
    private bool _wasRefused;
    private int _trimmed;

    /// <summary>The kinds of findings in the rehearsal of the current deployment.</summary>
    private string[] _predicted = [];

    public CodeChange Change => change;

    public Storage Storage => storage;

    public bool IsJournal => storage is Storage.JsonJournal or Storage.BinaryJournal;

    public string GrainType => $"{change.Class}{storage}".ToLowerInvariant();

    public int Count { get; private set; }

    /// <summary>The build that may make the next write. It stays until the outcome of that write is known.</summary>
    public int Build { get; private set; } = 1;

    /// <summary>Why the last call has failed; null if it has not.</summary>
    public string? Failure { get; private set; }

    public bool IsLost => !_isRight || Failure is not null;

    public bool IsLossPredicted { get; private set; }

    public HashSet<string> Problems { get; } = [];

    /// <summary>The word in the manual's table, once the last build runs.</summary>
    public string Outcome => IsLost ? "**lost**"
        : _wasWrong ? "incomplete"
        : _wasRefused ? "refused"
        : "right";

    public string GrainClass => IsJournal
        ? $"[LogConsistencyProvider(ProviderName = \"{storage}\")] {Declaration} JournalGrain<{change.Class}>;"
        : $"[StorageProvider(ProviderName = \"{storage}\")] {Declaration} StateGrain<{change.Class}>;";

    public bool HasEventAfterSnapshot => Count - _trimmed > KeptEvents;

    private string Declaration => $"[GrainType(\"{GrainType}\")] public sealed class {change.Class}{storage} :";

    /// <summary>A change of events does no harm if the snapshot has all of them when the next build arrives.</summary>
    public bool Matches(string? documented) => Outcome == documented
        || (Outcome == "right" && documented is not null && change.Storages is [Storage.JsonJournal, ..]);

    public bool HasTrimmed(int events) => !IsJournal || _trimmed > events;

    public void TakeRehearsal(IEnumerable<Finding> findings)
    {
        _predicted = [.. from one in findings where one.GrainType == GrainType select one.Kind];
        IsLossPredicted |= _predicted.Intersect(["Dropped", "Changed"]).Any();
    }

    /// <param name="reading">The answer.</param>
    /// <param name="deployed">The build that is being deployed. Its rehearsal says nothing about the other one.</param>
    public void Take(Reading reading, int deployed)
    {
        if (reading.Count < Count || reading.Count > Count + 1)
        {
            Problems.Add($"it has {reading.Count} writes, after {Count}");
        }

        _newWrites += reading.Count > Count && Build > 1 ? 1 : 0;
        (Count, Build, _trimmed, Failure) = (reading.Count, reading.Build, reading.Trimmed, null);
        _isRight = reading.IsWhole && !(reading.NewWrites < _newWrites);
        _wasWrong |= !_isRight;
        if (!_isRight && IsJournal && reading.Build == deployed && _predicted.All(kind => kind == "NotChecked"))
        {
            Problems.Add($"build {deployed} shows wrong data, and its rehearsal has found nothing");
        }
    }

    public void TakeFailure(string failure)
    {
        Failure = failure.Split('\n')[0];

        // Calls also fail because a silo stops. These two errors come only from the stored data.
        _wasRefused |= failure.Contains(nameof(InvalidDataException), StringComparison.Ordinal)
            || failure.Contains("Keep the types of stored events", StringComparison.Ordinal);
    }

    /// <summary>Notes that the calls keep failing, although all silos run the same build.</summary>
    public void TakeRefusal(int build)
    {
        _wasRefused = true;
        if (Count == 0)
        {
            Problems.Add($"it has never worked: {Failure}");
        }

        // A write keeps an unknown binary member or fails, depending on what the grain's code does with its object.
        if (storage != Storage.AdoNet
            && !_predicted.Intersect(["Refused", "WriteRefused", "UnreadableEvent", "UnknownMember"]).Any())
        {
            Problems.Add($"build {build} refuses it, which its rehearsal has not predicted: {Failure}");
        }
    }
}
