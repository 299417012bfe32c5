using System.Runtime.CompilerServices;
using CasPaxos.Coordination;
using CasPaxos.Logs.Rules;

namespace CasPaxos.Logs.Storage;

/// <summary>
/// Watches a root, and reads what each state adds. A skipped state loses nothing: the next names it all.
/// </summary>
internal static class Follower
{
    public static async IAsyncEnumerable<LogEntry> FollowAsync(
        RootRegister register,
        EntryReader reader,
        Coordinator coordinator,
        long from,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        LogRoot? last = null;
        await foreach (var changed in coordinator.WatchAsync(register.Key, after: null, cancellationToken))
        {
            var root = register.Take(changed.State);
            if (last is not null && !WriterRules.Continues(last, root, from))
            {
                throw register.Deleted();
            }

            for (last = root; from < root?.Next;)
            {
                foreach (var entry in await TryReadAsync(reader, root, from, cancellationToken))
                {
                    yield return entry;
                    from++;
                }
            }
        }
    }

    private static async Task<IReadOnlyList<LogEntry>> TryReadAsync(
        EntryReader reader, LogRoot root, long from, CancellationToken cancellationToken)
    {
        try
        {
            var page = await reader.ReadPageAsync(root, from, int.MaxValue, Log.PageBytesDefault, cancellationToken);
            return page.Entries;
        }
        catch (LogUnavailableException)
        {
            return []; // Like its watch, a follower waits for a quorum.
        }
    }
}
