using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Testing;

namespace CasPaxos.Bench;

/// <summary>
/// Measures what a batch of accepts costs a PostgreSQL server: with the function for the usual accepts, and with the
/// general one. The next ballot of the calls decides which function runs.
/// </summary>
internal static class StatementBench
{
    private const int Turns = 4;

    public static async Task RunAsync(TimeSpan duration, Report report)
    {
        await using var cluster = await PostgresTestCluster.StartAsync();
        var processes = new Dictionary<string, string[]> { ["server"] = [cluster.Servers[0].DataFolder] };
        var (proposer, counter) = (new ProposerId(Guid.NewGuid()), 0L);

        async Task AcceptAsync(int rows, int step, Random random)
        {
            counter += 2;
            var accept = new AcceptorRequest.Accept(
                1, new Ballot(counter, proposer), Operations.Value(random), new Ballot(counter + step, proposer));
            var keys = Enumerable.Range(random.Next(Operations.Keys - rows), rows).Select(Operations.Key);
            var replies = await cluster.Cluster.Acceptors[0].AskAsync(
                [.. keys.Select(key => new AcceptorCall(key, accept))], default);
            if (replies.FirstOrDefault(reply => reply is not AcceptorReply.Accepted) is { } refusal)
            {
                throw new InvalidOperationException($"The server answered {refusal}.");
            }
        }

        foreach (var rows in (int[])[2, 10, 50])
        {
            var (usual, general) = (new Measurement(processes), new Measurement(processes));
            for (var turn = 0; turn < Turns; turn++)
            {
                await usual.RunAsync(1, duration / Turns, (_, random) => AcceptAsync(rows, step: 1, random));
                await general.RunAsync(1, duration / Turns, (_, random) => AcceptAsync(rows, step: 2, random));
            }

            report.Add($"batch of {rows} accepts", 1, "accept_many", usual, ("write", general));
        }
    }
}
