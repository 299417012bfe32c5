using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Databases;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Membership;

/// <summary>
/// Looks for a new question of a <see cref="RollCall"/> in one store of a cluster, another one each time. A read by a
/// quorum would cost an idle cluster more, and a commit in each grain storage.
/// </summary>
/// <param name="hasRejoins">
/// True to look in two stores. A silo that takes a copy for a replica cannot write its question to that replica, so
/// the silos that must object would otherwise lose a turn there (rule R1).
/// </param>
internal sealed class RollCallWatch(bool hasRejoins)
{
    private static readonly TimeSpan PeekMax = TimeSpan.FromMilliseconds(500);

    /// <summary>The ballot of the question that each store had when it was last read.</summary>
    private readonly Dictionary<Guid, Ballot> _seen = [];

    private int _turn;

    /// <summary>Takes one turn, and calls the function if there is a reason to read the register.</summary>
    public async Task PeekAsync(
        long epoch, IReadOnlyList<OpenedSlot> stores, Func<Task> answerAsync, CancellationToken stop)
    {
        _turn = (_turn + 1) & int.MaxValue;
        AcceptorCall[] read = [new(RollCallQuestion.Key, new AcceptorRequest.Read(epoch))];
        var left = hasRejoins ? 2 : 1;
        for (var i = 0; i < stores.Count && left > 0; i++)
        {
            var store = stores[((_turn % stores.Count) + i) % stores.Count];
            var seen = _seen.GetValueOrDefault(store.Incarnation);
            switch (await TryAskAsync(store, read, stop))
            {
                case AcceptorReply.Report report when report.AcceptedBallot != seen:
                    await answerAsync();
                    _seen[store.Incarnation] = report.AcceptedBallot;
                    return;
                case AcceptorReply.Report:
                    left--;
                    break;
                case AcceptorReply.Fenced:
                    await answerAsync(); // Its read finds the newer configuration.
                    return;
            }
        }
    }

    private static async Task<AcceptorReply?> TryAskAsync(OpenedSlot store, AcceptorCall[] read, CancellationToken stop)
    {
        try
        {
            // Not cancelled, because a connection that is made late can serve the next request.
            var replies = store.Acceptor.AskAsync(read, stop);
            replies.IgnoreFailure();
            return (await replies.WaitAsync(PeekMax, Surroundings.Clock, stop))[0];
        }
        catch (Exception failure) when (failure is AcceptorUnavailableException or TimeoutException)
        {
            return null;
        }
    }
}
