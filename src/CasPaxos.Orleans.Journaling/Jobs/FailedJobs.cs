using System.Collections.Concurrent;
using CasPaxos.Logs;
using Orleans.DurableJobs;

namespace CasPaxos.Orleans.Jobs;

/// <summary>
/// The jobs of one shard that have used up their retries on this silo. Orleans leaves such a job in its shard, but
/// does not run it again until the shard has another owner. Not safe for concurrent use.
/// </summary>
internal sealed class FailedJobs
{
    private readonly ConcurrentDictionary<string, IJobRunContext> _jobs = [];
    private bool _isReported;

    public bool IsEmpty => _jobs.IsEmpty;

    public void Add(IJobRunContext attempt) => _jobs[attempt.Job.Id] = attempt;

    /// <summary>Keeps the count in the metadata up to date, and retries the jobs if it was removed.</summary>
    /// <param name="shard">A shard that this silo owns.</param>
    /// <param name="log">Its log.</param>
    /// <param name="copy">The shard in Orleans' memory; null if Orleans has dropped it.</param>
    /// <param name="stop">Stops waiting.</param>
    /// <returns>The shard afterwards; null if it is gone.</returns>
    public async Task<StoredShard?> ReportAsync(StoredShard shard, Log log, IJobShard? copy, CancellationToken stop)
    {
        var isResumed = _isReported && shard.FailedJobs == 0;
        await Task.WhenAll(_jobs.ToArray().Select(async job =>
        {
            if (copy is null || !await RemainsAsync(copy, job.Value, isResumed, stop))
            {
                _jobs.TryRemove(job);
            }
        }));

        _isReported = shard.FailedJobs > 0;
        var count = _jobs.Count;
        if (count == shard.FailedJobs)
        {
            return shard;
        }

        // The condition protects a change of the owner, and an operator's request.
        var (now, applied) = await log.SetMetadataAsync(shard.WithFailedJobs(count), shard.Log.MetadataETag, stop);
        if (applied)
        {
            _isReported = count > 0;
        }

        return now is null ? null : new(now);
    }

    private static async Task<bool> RemainsAsync(
        IJobShard copy, IJobRunContext attempt, bool isResumed, CancellationToken stop)
    {
        try
        {
            // In spite of its name, TryStartAttemptAsync only looks whether the job was cancelled.
            return isResumed
                ? await copy.RescheduleJobAsync(attempt, attempt.Job.DueTime, stop)
                    == DurableJobMutationResult.OwnershipLost
                : await copy.TryStartAttemptAsync(attempt, stop) != DurableJobMutationResult.JobNotFound;
        }
        catch (ObjectDisposedException)
        {
            return false; // Whoever opens the shard next runs the job.
        }
    }
}
