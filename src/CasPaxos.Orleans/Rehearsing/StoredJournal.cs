using System.Text;
using System.Text.Json;
using CasPaxos.Logs;

namespace CasPaxos.Orleans.Rehearsing;

/// <summary>
/// Finds the collections and the jobs in a journal of Orleans' JSON format. Each line has the number of a collection
/// and a command, as in <c>[8,["add","x"]]</c>. Collection 0 has the names of the others, and 1 those that are retired.
/// </summary>
internal sealed class StoredJournal
{
    private readonly Dictionary<string, long> _numbers = [];
    private readonly HashSet<long> _filled = [];
    private readonly Dictionary<string, string> _jobs = [];

    /// <summary>The names of the collections that may have data.</summary>
    public IEnumerable<string> Collections => _numbers.Where(one => _filled.Contains(one.Value)).Select(one => one.Key);

    /// <summary>The grains that have jobs left.</summary>
    public IEnumerable<GrainId> JobTargets =>
        _jobs.Values.Distinct().Select(static text => GrainId.Parse(text, provider: null));

    /// <returns>Null if the journal has another format.</returns>
    public static async Task<StoredJournal?> ReadAsync(Log log, LogState state, bool hasJobs, CancellationToken stop)
    {
        var (journal, snapshot) = (new StoredJournal(), await log.ReadSnapshotAsync(state, stop));
        return (snapshot is null || journal.TryAdd(snapshot.Data, hasJobs))
            && await log.ReadAsync(state, snapshot?.Index ?? state.First, stop)
                .AllAsync(entry => journal.TryAdd(entry.Data, hasJobs), stop)
            ? journal
            : null;
    }

    /// <summary>Applies a record, which has the name of its format, a zero byte, and its lines.</summary>
    public bool TryAdd(ReadOnlyMemory<byte> record, bool hasJobs)
    {
        try
        {
            foreach (var line in Encoding.UTF8.GetString(record.Span[(record.Span.IndexOf((byte)0) + 1)..])
                .Split('\n', StringSplitOptions.RemoveEmptyEntries))
            {
                using var entry = JsonDocument.Parse(line, new() { MaxDepth = 256 });
                Apply(entry.RootElement[0].GetInt64(), entry.RootElement[1], hasJobs);
            }

            return true;
        }
        catch (Exception failure)
            when (failure is JsonException or InvalidOperationException or IndexOutOfRangeException or FormatException)
        {
            return false;
        }
    }

    /// <summary>The application's settings may change the case of names.</summary>
    private static JsonElement? Find(JsonElement? owner, string name) => owner?.ValueKind == JsonValueKind.Object
        ? owner.Value.EnumerateObject()
            .Where(one => one.Name.Replace("_", "", StringComparison.Ordinal)
                .Equals(name, StringComparison.OrdinalIgnoreCase) && one.Value.ValueKind != JsonValueKind.Null)
            .Select(static one => (JsonElement?)one.Value).FirstOrDefault()
        : null;

    private static string TextOf(JsonElement? owner, string name) =>
        Find(owner, name)?.GetString() ?? throw new FormatException($"A job has no {name}.");

    private void Apply(long number, JsonElement command, bool hasJobs)
    {
        var verb = command[0].GetString();
        if (number == 0)
        {
            ApplyToNames(verb, command);
        }
        else if (hasJobs && number > 1)
        {
            ApplyToJobs(command[1]);
        }
        else if (verb is "clear" || (verb is "snapshot" && command[1].GetRawText() is "[]"))
        {
            _filled.Remove(number);
        }
        else
        {
            _filled.Add(number);
        }
    }

    private void ApplyToNames(string? verb, JsonElement command)
    {
        switch (verb)
        {
            case "set":
                _numbers[command[1].GetString()!] = command[2].GetInt64();
                break;
            case "remove":
                _numbers.Remove(command[1].GetString()!);
                break;
            case "snapshot":
                _numbers.Clear();
                foreach (var pair in command[1].EnumerateArray())
                {
                    _numbers[pair[0].GetString()!] = pair[1].GetInt64();
                }

                break;
            default:
                throw new FormatException($"The names of a journal have the unknown command '{verb}'.");
        }
    }

    private void ApplyToJobs(JsonElement change)
    {
        List<JsonElement> added = Find(change, "Schedule") is { } scheduled ? [scheduled] : [];
        if (Find(change, "Snapshot") is { } snapshot)
        {
            _jobs.Clear();
            added.AddRange(Find(snapshot, "Jobs")?.EnumerateArray().ToList() ?? []);
        }
        else if (Find(change, "Remove") is { } removed)
        {
            _jobs.Remove(TextOf(removed, "JobId"));
        }

        foreach (var job in added.Select(static entry => Find(entry, "Job")))
        {
            _jobs[TextOf(job, "Id")] = TextOf(job, "TargetGrainId");
        }
    }
}
