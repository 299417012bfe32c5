using CasPaxos.Acceptors;
using CasPaxos.Proposers;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Maintenance;

/// <summary>Carries the messages of a <see cref="FirstLoad"/> for one page of a file. It makes no decisions.</summary>
internal sealed class PageLoad : IReplyTarget
{
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource<bool[]> _end = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly FirstLoad _load;
    private readonly (SlotSet Answered, SlotSet Accepted, bool IsOver)[] _rows;

    /// <summary>They are awaited beyond the quorum. Otherwise the slowest slot would keep falling behind.</summary>
    private readonly SlotSet _well;

    private int _open;

    private PageLoad(FirstLoad load, SlotSet well, int count) =>
        (_load, _well, _rows, _open) = (load, well, new (SlotSet, SlotSet, bool)[count], count);

    /// <summary>Sends the requests before it returns. So pages may overlap, but must begin in their order.</summary>
    /// <param name="registers">The cluster.</param>
    /// <param name="load">Makes the requests.</param>
    /// <param name="page">The registers; a null value for one that needs an ordinary change.</param>
    /// <returns>For each register, whether it is known to be created.</returns>
    public static Task<bool[]> RunAsync(
        RegisterClient registers, FirstLoad load, IReadOnlyList<(RegisterKey Key, ReadOnlyMemory<byte>? Value)> page)
    {
        var well = registers.Configurations.Shards[0].Queues.Where(static queue => queue.Health.IsWell)
            .Aggregate(default(SlotSet), static (slots, queue) => slots.With(queue.Slot));
        var host = new PageLoad(load, well.Intersect(load.Configuration.All), page.Count);
        using var together = BatchScope.Begin();
        foreach (var (index, (key, value)) in page.Index())
        {
            var request = value is { } payload ? load.Offer(key, payload, Guid.NewGuid()) : null;
            foreach (var slot in load.Configuration.All)
            {
                if (request is null)
                {
                    host.Count(slot, index, isAccepted: false);
                }
                else
                {
                    registers.ShardOf(key).Send(key, new Effect.Send(slot, index, request, load.Configuration), host);
                }
            }
        }

        return page.Count == 0 ? Task.FromResult<bool[]>([]) : host._end.Task;
    }

    public void Receive(int slot, long attempt, AcceptorReply reply) =>
        Count(slot, (int)attempt, reply is AcceptorReply.Accepted);

    private void Count(int slot, int index, bool isAccepted)
    {
        lock (_gate)
        {
            ref var row = ref _rows[index];
            row.Answered = row.Answered.With(slot);
            row.Accepted = isAccepted ? row.Accepted.With(slot) : row.Accepted;
            var awaited = _load.IsCreated(row.Accepted) ? _well : _load.Configuration.All;
            if (!row.IsOver && awaited.Except(row.Answered).Count == 0)
            {
                row.IsOver = true;
                _ = --_open == 0 && _end.TrySetResult(Array.ConvertAll(_rows, one => _load.IsCreated(one.Accepted)));
            }
        }
    }
}
