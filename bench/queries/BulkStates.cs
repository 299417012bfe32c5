using CasPaxos.Acceptors;
using CasPaxos.Records;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Shop;

namespace CasPaxos.Bench;

/// <summary>Fills the replicas with copies of one small order. It asks their acceptors, and needs no rounds.</summary>
internal static class BulkStates
{
    private const int BatchSize = 256;

    public static async Task StoreAsync(DatabaseShop shop, int from, int to)
    {
        await shop.WriteAsync($"pattern-{to}", new(new() { City = "Oslo" }));
        var epoch = shop.Registers.Configuration.Epoch;
        var reports = await Task.WhenAll(shop.Acceptors.Select(
            acceptor => acceptor.AskAsync([new(KeyOf($"pattern-{to}"), new AcceptorRequest.Read(epoch))], default)));
        var pattern = reports.Select(static one => (AcceptorReply.Report)one[0])
            .MaxBy(static one => one.AcceptedBallot)!;
        await Task.WhenAll(shop.Acceptors.Select(async acceptor =>
        {
            foreach (var batch in Enumerable.Range(from, to - from).Select(Copy).Chunk(BatchSize))
            {
                if ((await acceptor.AskAsync(batch, default)).FirstOrDefault(
                    static reply => reply is not AcceptorReply.Accepted) is { } refusal)
                {
                    throw new InvalidOperationException($"A state was not stored: {refusal}");
                }
            }
        }));

        AcceptorCall Copy(int index)
        {
            var (key, value) = (KeyOf($"{index:D7}"), pattern.Value.ToArray());
            new ValueChecksum(key).Write(value, pattern.AcceptedBallot);
            return new(key, new AcceptorRequest.Accept(epoch, pattern.AcceptedBallot, value, Ballot.Zero));
        }
    }

    private static RegisterKey KeyOf(string order) => new($"grains/default/order/{order}/order");
}
