using System.Globalization;
using Microsoft.Extensions.Options;
using Orleans.Journaling;
using static CasPaxos.Orleans.OrleansInternals.Jobs;

namespace CasPaxos.Orleans.Jobs;

/// <summary>
/// Orleans subtracts a buffer from the start of a shard. If no such time exists, it throws, and its search ends there.
/// </summary>
internal sealed class ShardTimes(IOptions<DurableJobsOptions> options)
{
    private DateTimeOffset StartMin => new(
        Math.Clamp(options.Value.ShardActivationBufferPeriod.Ticks, 0, DateTime.MaxValue.Ticks), TimeSpan.Zero);

    /// <summary>Throws if Orleans would pass over a shard with these properties without a word.</summary>
    public static void RequireReadable(IReadOnlyDictionary<string, string> shard)
    {
        string[] times = [StartProperty, EndProperty];
        if ((shard.ContainsKey(MembershipVersionProperty) || times.Any(shard.ContainsKey))
            && times.FirstOrDefault(name => TimeOf(shard, name) is null) is { } invalid)
        {
            throw new FormatException($"Its property {invalid} is '{shard.GetValueOrDefault(invalid)}', not a time.");
        }
    }

    /// <summary>Throws for a new shard that Orleans could not start.</summary>
    public void RequireStartable(IReadOnlyDictionary<string, string>? shard)
    {
        if (shard is not null && TimeOf(shard, StartProperty) is { } start && start < StartMin)
        {
            throw new ArgumentOutOfRangeException(
                paramName: null,
                $"The job was not scheduled. It is due in the period from {start:O}, and Orleans can run none that " +
                $"begins before {StartMin:O}. Is its due time unset? To run a job at once, pass the current time.");
        }
    }

    /// <summary>Shows a stored shard with a start that Orleans can use. Its jobs are overdue either way.</summary>
    public IJournalMetadata Show(IJournalMetadata shard) => TimeOf(shard.Properties, StartProperty) < StartMin
        ? new JournalMetadata(shard.FormatKey, shard.ETag, new Dictionary<string, string>(shard.Properties)
        {
            [StartProperty] = StartMin.ToString("O", CultureInfo.InvariantCulture),
        })
        : shard;

    private static DateTimeOffset? TimeOf(IReadOnlyDictionary<string, string> shard, string name) =>
        DateTimeOffset.TryParse(shard.GetValueOrDefault(name), CultureInfo.InvariantCulture, out var time)
            ? time
            : null;
}
