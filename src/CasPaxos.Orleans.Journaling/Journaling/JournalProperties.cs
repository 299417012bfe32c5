using CasPaxos.Logs;
using Orleans.Journaling;

namespace CasPaxos.Orleans.Journaling;

/// <summary>A journal's metadata in that of its log. Appends do not change its ETag.</summary>
internal static class JournalProperties
{
    /// <summary>Orleans leaves the names that begin with a dollar sign to providers.</summary>
    public const string Format = "$format";

    public static JournalMetadata Of(LogState log) => Of(log, log.Metadata.GetValueOrDefault(Format));

    public static JournalMetadata Of(LogState log, string? format) =>
        new(format, log.MetadataETag, log.Metadata.Where(pair => pair.Key != Format).ToDictionary());

    /// <summary>Copies a caller's properties, with Orleans' own checks.</summary>
    public static Dictionary<string, string> Checked(IReadOnlyDictionary<string, string>? properties) =>
        new(new JournalMetadata(null, null, properties).Properties);

    /// <returns>The log afterwards; null if it is absent, or its ETag is not the expected one.</returns>
    public static async Task<LogState?> UpdateAsync(
        Log log,
        Dictionary<string, string> set,
        IReadOnlyCollection<string> remove,
        string? expectedETag,
        CancellationToken cancellationToken)
    {
        var state = await log.GetStateAsync(cancellationToken);
        while (state is not null && (expectedETag ?? state.MetadataETag) == state.MetadataETag)
        {
            var old = state.Metadata;
            if (!remove.Any(old.ContainsKey) && set.All(pair => old.GetValueOrDefault(pair.Key) == pair.Value))
            {
                return state;
            }

            var next = old.Where(pair => !remove.Contains(pair.Key) && !set.ContainsKey(pair.Key)).Concat(set);
            var (now, applied) = await log.SetMetadataAsync(next.ToDictionary(), state.MetadataETag, cancellationToken);
            if (applied)
            {
                return now;
            }

            state = now;
        }

        return null;
    }
}
