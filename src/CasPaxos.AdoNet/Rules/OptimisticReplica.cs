using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.AdoNet;

/// <summary>
/// The rules of a replica in an ADO.NET database: read without a lock, decide here, and commit on condition that what
/// was read has not changed (rules 2, 3 and 31). Its only I/O is through the tables, so a simulation runs it unchanged.
/// Safe for concurrent use.
/// </summary>
/// <param name="time">Ends the wait for a backup. Safety does not depend on it.</param>
/// <param name="newGeneration">Returns a random number.</param>
internal sealed class OptimisticReplica(TimeProvider time, Func<long> newGeneration)
{
    /// <summary>SQL Server takes 2,100 parameters in a command, and a row has four.</summary>
    public const int CallsMax = 256;

    /// <summary>
    /// After so many conflicts, a batch is halved, so that one contended register holds no others up.
    /// </summary>
    private const int ConflictsMax = 3;

    private const int ConflictsOfOneMax = 30;

    private static readonly TimeSpan HoldPoll = TimeSpan.FromMilliseconds(4);

    private static readonly AcceptorReply Contended = new AcceptorReply.Failed(
        MayHaveTakenEffect: false, "Other processes changed the register's row during each attempt to write it.");

    public DurableRows Durable { get; } = new();

    /// <summary>Answers calls of one lane, at most <see cref="CallsMax"/>.</summary>
    public async Task<AcceptorReply[]> AskAsync(IReplicaTables tables, AcceptorCall[] calls)
    {
        if (Durable.Guess(calls) is { } guess
            && BatchPlan.Of(guess, calls, time.GetUtcNow()) is { DoesEachCallChange: true } guessed
            && await CommitAsync(tables, guess.Head, guessed))
        {
            return guessed.Replies;
        }

        var keys = calls.Select(static call => call.Key).ToHashSet();
        for (var conflicts = 0; conflicts < (calls.Length == 1 ? ConflictsOfOneMax : ConflictsMax);)
        {
            var read = await tables.ReadAsync(keys);
            var plan = BatchPlan.Of(read, calls, time.GetUtcNow());
            if (!plan.Changes)
            {
                await ConfirmAsync(tables, read);
                return plan.Replies;
            }

            if (read.Head.State.Hold is not null)
            {
                await OutwaitAsync(tables, read.Head);
            }
            else if (await CommitAsync(tables, read.Head, plan))
            {
                return plan.Replies;
            }
            else
            {
                conflicts++;
            }
        }

        var half = calls.Length / 2;
        return half == 0
            ? [Contended]
            : [.. await AskAsync(tables, calls[..half]), .. await AskAsync(tables, calls[half..])];
    }

    /// <summary>Returns when what was read is on disk. Otherwise a crash could undo what an answer has shown.</summary>
    /// <param name="tables">The connection of the read.</param>
    /// <param name="read">What it has returned.</param>
    /// <param name="remembers">False for a listing, whose rows would push those in use out of the memory.</param>
    public async Task ConfirmAsync(IReplicaTables tables, TableRows read, bool remembers = true)
    {
        if (!Durable.Cover(read))
        {
            await tables.FlushAsync();
            Durable.Add(read.Head, remembers ? read.Rows : []);
        }
    }

    /// <summary>Changes the state of the head, as soon as no backup holds the replica.</summary>
    /// <param name="tables">The connection.</param>
    /// <param name="change">Returns the new state, or the same object for no change. It may run several times.</param>
    /// <returns>The head before and after. Both are on disk.</returns>
    public async Task<(Head Before, Head After)> ChangeAsync(IReplicaTables tables, Func<Head, HeadState> change)
    {
        while (true)
        {
            var read = await tables.ReadAsync([]);
            var state = change(read.Head);
            if (ReferenceEquals(state, read.Head.State))
            {
                await ConfirmAsync(tables, read);
                return (read.Head, read.Head);
            }

            if (read.Head.State.Hold is not null)
            {
                await OutwaitAsync(tables, read.Head);
            }
            else if (await ReplaceAsync(tables, read.Head, state) is { } next)
            {
                return (read.Head, next);
            }
        }
    }

    /// <summary>Ends a hold for the backup that began it.</summary>
    /// <returns>True if the replica has stood still until now: any writer would have changed the generation.</returns>
    public async Task<bool> ReleaseAsync(IReplicaTables tables, Head held)
    {
        while (true)
        {
            var head = (await tables.ReadAsync([])).Head;
            if (head.Generation != held.Generation)
            {
                return false;
            }

            if (await ReplaceAsync(tables, head, head.State with { Hold = null }) is not null)
            {
                return true;
            }
        }
    }

    /// <summary>Replaces the state of the head, unless the head has changed.</summary>
    /// <returns>The new head; null after a conflict.</returns>
    public Task<Head?> ReplaceAsync(IReplicaTables tables, Head head, HeadState state) =>
        ReplaceAsync(tables, head, state, erased: []);

    private async Task<Head?> ReplaceAsync(IReplicaTables tables, Head head, HeadState state, List<StoredRow> erased)
    {
        var next = head with { Generation = newGeneration(), State = state };
        if (!await tables.ReplaceHeadAsync(head, next, erased))
        {
            return null;
        }

        Durable.Add(next, []);
        return next;
    }

    private async Task<bool> CommitAsync(IReplicaTables tables, Head head, BatchPlan plan)
    {
        if (plan.Erased.Count > 0)
        {
            // If a row has changed, the floors may rise although it stays. That only promises more.
            return await ReplaceAsync(tables, head, head.State.With(plan.Floors), plan.Erased) is not null;
        }

        if (!await tables.WriteAsync(head, plan.Writes))
        {
            return false;
        }

        Durable.Add(head, plan.Writes.Select(static write => write.Stored));
        return true;
    }

    /// <summary>Waits until a hold has ended, and ends it after its time. Its backup then tries again.</summary>
    private async Task OutwaitAsync(IReplicaTables tables, Head held)
    {
        var began = time.GetTimestamp();
        while (time.GetElapsedTime(began) < held.State.Hold)
        {
            await Task.Delay(HoldPoll, time);
            if ((await tables.ReadAsync([])).Head.Generation != held.Generation)
            {
                return;
            }
        }

        await ReleaseAsync(tables, held);
    }
}
