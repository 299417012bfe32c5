using System.Globalization;
using CasPaxos.Logs;
using static CasPaxos.Orleans.OrleansInternals.Jobs;

namespace CasPaxos.Orleans.Jobs;

/// <summary>A shard of durable jobs, as the metadata of its log describes it.</summary>
internal sealed record StoredShard(LogState Log)
{
    /// <summary>
    /// "COUNT OWNER": so many jobs have used up their retries on this owner. Any other owner runs them again, so it
    /// need not know the property. The owner retries them when an operator removes it.
    /// </summary>
    public const string FailedProperty = "CasPaxosFailedJobs";

    /// <summary>Orleans' id of the shard.</summary>
    public string Id => Uri.UnescapeDataString(Log.Name[(Log.Name.LastIndexOf('/') + 1)..]);

    public string? Owner => Get(OwnerProperty) is { Length: > 0 } owner ? owner : null;

    public bool IsPoisoned => bool.TryParse(Get(PoisonedProperty), out var isPoisoned) && isPoisoned;

    /// <summary>How many owners in a row have died.</summary>
    public int Adoptions => NumberOf(Get(AdoptedCountProperty));

    public int FailedJobs =>
        Get(FailedProperty)?.Split(' ', 2) is [var count, var owner] && owner == Owner ? NumberOf(count) : 0;

    public bool HasGivenUp => IsPoisoned || FailedJobs > 0;

    public DateTimeOffset? Start => TimeOf(StartProperty);

    public DateTimeOffset? End => TimeOf(EndProperty);

    /// <summary>Returns the metadata with which the owner reports its failed jobs.</summary>
    public Dictionary<string, string> WithFailedJobs(int count)
    {
        var metadata = Without(FailedProperty);
        if (count > 0)
        {
            metadata[FailedProperty] = string.Create(CultureInfo.InvariantCulture, $"{count} {Owner}");
        }

        return metadata;
    }

    /// <summary>Returns the metadata with which the jobs run again. Only a poisoned shard loses its owner.</summary>
    public Dictionary<string, string> Resumed() => IsPoisoned
        ? Without(FailedProperty, PoisonedProperty, OwnerProperty, AdoptedCountProperty, AdoptedTimeProperty)
        : Without(FailedProperty);

    private static int NumberOf(string? text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;

    private string? Get(string property) => Log.Metadata.GetValueOrDefault(property);

    private DateTimeOffset? TimeOf(string property) =>
        DateTimeOffset.TryParse(Get(property), CultureInfo.InvariantCulture, out var time) ? time : null;

    private Dictionary<string, string> Without(params string[] properties) =>
        Log.Metadata.ExceptBy(properties, static pair => pair.Key).ToDictionary();
}
