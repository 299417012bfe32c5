using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Sqlite.Storage;

namespace CasPaxos.Sqlite.Reading;

/// <summary>Answers reads from the recent rows and the table, without the writer.</summary>
internal static class BatchReader
{
    /// <summary>Answers a batch of reads. Each answer was true at some moment during the call.</summary>
    public static async Task<IReadOnlyList<AcceptorReply>> ReadAsync(Store store, IReadOnlyList<AcceptorCall> batch)
    {
        if (store.Prefetcher.IsNeeded)
        {
            await store.Prefetcher.FetchAsync(store.Recent.FindOthers(batch.Select(static call => call.Key)));
        }

        while (true)
        {
            store.Health.Check();
            var recent = store.Recent.View(batch);
            if (batch.All(call => recent.Rows.ContainsKey(call.Key)))
            {
                return Read(recent, table: null, batch);
            }

            var replies = await store.ReadAsync(session => Read(recent, session.Registers, batch));
            if (store.Recent.IsCurrent(recent))
            {
                return replies;
            }
        }
    }

    private static AcceptorReply[] Read(RecentView recent, RegisterTable? table, IReadOnlyList<AcceptorCall> batch)
    {
        var replies = new AcceptorReply[batch.Count];
        for (var i = 0; i < replies.Length; i++)
        {
            var (key, request) = batch[i];
            var row = recent.Rows.TryGetValue(key, out var found) ? found : table!.Read(key);
            replies[i] = Acceptor.Decide(recent.State.For(key, row), request).Reply;
        }

        return replies;
    }
}
