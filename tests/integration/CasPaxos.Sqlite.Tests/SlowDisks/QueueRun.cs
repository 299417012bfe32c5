using CasPaxos.Acceptors;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Tests.SlowDisks;

/// <summary>Adds, releases and takes jobs in a random order, and checks each group (rule D1).</summary>
internal static class QueueRun
{
    public static (string? Violation, int Passed) Run(long seed)
    {
        var (random, waiting, passed) = (new Random((int)seed), new List<StoreJob>(), 0);
        var queue = new JobQueue(waitingMax: 1000, new StoreMemory(1 << 30));
        for (var step = 0; step < 100; step++)
        {
            foreach (var job in waiting.Where(job => job.IsHeld && random.Next(3) == 0))
            {
                queue.Release(job);
            }

            // The job without keys is always ready, so that even a broken queue does not block.
            foreach (var keys in (int[])[2, 1, 0])
            {
                var request = new AcceptorRequest.Erase(1, default, 0);
                waiting.Add(new BatchJob([.. Enumerable.Range(0, keys).Select(
                    _ => new Registers.Acceptors.AcceptorCall(new($"{random.Next(12)}"), request))]));
                waiting[^1].IsHeld = keys > 0 && random.Next(2) == 0;
                queue.Add(waiting[^1]);
            }

            var group = new List<StoreJob>();
            queue.Take(group);
            foreach (var job in group)
            {
                if (!IsReady(job))
                {
                    return ($"Step {step} has taken a job that is held, or follows another one of its key.", passed);
                }

                passed += job == waiting[0] ? 0 : 1;
                waiting.Remove(job);
            }

            if (waiting.Exists(IsReady))
            {
                return ($"Step {step} has left a job that is ready.", passed);
            }
        }

        return (null, passed);

        bool IsReady(StoreJob job) =>
            !job.IsHeld && !waiting.TakeWhile(other => other != job).Any(other => other.Keys.Intersect(job.Keys).Any());
    }
}
