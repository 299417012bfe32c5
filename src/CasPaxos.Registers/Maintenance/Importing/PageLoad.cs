using CasPaxos.Acceptors;
using CasPaxos.Partitions;
using CasPaxos.Proposers;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Registers.Maintenance;

/// <summary>The result of a <see cref="PageLoad"/>.</summary>
/// <param name="Created">For each register, whether it is known to be created.</param>
/// <param name="IsRefused">
/// True if a slot has refused all of them. It has restarted or erased a row, and would miss all further pages too.
/// </param>
internal readonly record struct LoadedPage(bool[] Created, bool IsRefused = false);

/// <summary>Carries the messages of a <see cref="FirstLoad"/> for one page of a file.</summary>
internal sealed class PageLoad : IReplyTarget
{
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _answered = new(Surroundings.AsynchronousContinuations);
    private readonly Dictionary<int, int> _refusals = []; // By slot.
    private readonly SlotSet[] _accepted;

    /// <summary>They are awaited beyond the quorum. Otherwise the slowest slot would keep falling behind.</summary>
    private readonly SlotSet _well;

    private int _awaited;

    private PageLoad(SlotSet well, int rows, int awaited) =>
        (_well, _accepted, _awaited) = (well, new SlotSet[rows], awaited);

    /// <summary>Sends the requests before it returns. So pages may overlap, but must begin in their order.</summary>
    /// <param name="registers">The cluster.</param>
    /// <param name="load">Makes the requests.</param>
    /// <param name="page">The registers; a null value for one that needs an ordinary change.</param>
    public static async Task<LoadedPage> RunAsync(
        RegisterClient registers, FirstLoad load, List<(RegisterKey Key, ReadOnlyMemory<byte>? Value)> page)
    {
        var requests =
            page.ConvertAll(row => row.Value is { } value ? load.Offer(row.Key, value, Surroundings.NewGuid()) : null);
        var well = registers.Configurations.Stripes[0].Queues.Where(static queue => queue.Health.IsWell)
            .Aggregate(default(SlotSet), static (slots, queue) => slots.With(queue.Slot));
        var slots =
            page.Select((row, i) => requests[i] is null ? default : load.Configuration.For(row.Key).All).ToList();
        var offered = slots.SelectMany(static set => set.ToList()).CountBy(static slot => slot).ToDictionary();
        var awaited = offered.Where(one => well.Contains(one.Key)).Sum(static one => one.Value);
        var host = new PageLoad(well, page.Count, awaited);
        using (BatchScope.Begin())
        {
            foreach (var (index, request) in requests.Index().Where(static one => one.Item is not null))
            {
                foreach (var slot in slots[index])
                {
                    var send = new Effect.Send(slot, Attempt: index, request!, load.Configuration);
                    registers.StripeOf(page[index].Key).Send(page[index].Key, send, host);
                }
            }
        }

        if (awaited > 0)
        {
            await host._answered.Task.WaitAsync(registers.Options.Timeout, registers.Time)
                .ConfigureAwait(Surroundings.AnyOutcome);
        }

        lock (host._gate)
        {
            return new(
                [.. page.Zip(host._accepted, (row, accepted) => load.IsCreated(row.Key, accepted))],
                host._refusals.Any(one => one.Value == offered[one.Key]));
        }
    }

    public void Receive(int slot, long attempt, AcceptorReply reply)
    {
        lock (_gate)
        {
            _accepted[attempt] = reply is AcceptorReply.Accepted ? _accepted[attempt].With(slot) : _accepted[attempt];
            if (reply is AcceptorReply.Refused or AcceptorReply.Fenced)
            {
                _refusals[slot] = _refusals.GetValueOrDefault(slot) + 1;
            }

            if (_well.Contains(slot) && --_awaited == 0)
            {
                _answered.SetResult();
            }
        }
    }
}
